package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// unitFolder is where the Debian package's units read their settings.
const unitFolder = "/etc/shortline"

// unitFiles are a unit's settings files, in the order that it reads them. unitData is what the unit sets itself.
var (
	unitFiles = map[string][]string{"serve": {"shortline.env", "secrets.env"}, "db": {"db.env", "db-secrets.env"}}
	unitData  = map[string]string{
		"serve": "SHORTLINE_DATA=/var/lib/shortline", "db": "SHORTLINE_DB_DIR=/var/lib/shortline-db",
	}
)

// readUnit takes the settings from the command's systemd unit, if the machine has one and no others are given.
func (a *app) readUnit(s *subject, dir string) (found findings) {
	if s.config != "" || len(s.flags) > 0 {
		return nil
	}
	given := false
	eachFlag(newRootCommand(a), func(f *pflag.Flag) {
		given = given || a.getenv(envName(f.Name)) != "" && !isClientSetting(f.Name)
	})
	if given {
		return nil
	}
	values := map[string]string{}
	var read []string
	for _, name := range unitFiles[s.name] {
		path := filepath.Join(dir, name)
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			found.add("settings", warn, "run it as root, or as the service's user",
				"what the unit reads is not whole: %v", err)
			continue
		}
		parseEnvFile(string(text), values)
		read = append(read, path)
	}
	if len(read) == 0 {
		return found
	}
	name, value, _ := strings.Cut(unitData[s.name], "=")
	if values[name] == "" {
		values[name] = value
	}
	found.add("settings", fine, "", "they are those of the unit: %s", strings.Join(read, ", "))
	before := a.getenv
	a.getenv = func(name string) string {
		if v, ok := values[name]; ok {
			return v
		}
		return before(name)
	}
	environ := os.Environ
	if a.environ != nil {
		environ = a.environ
	}
	a.environ = func() []string {
		all := slices.Clone(environ())
		for name, v := range values {
			all = append(all, name+"="+v)
		}
		return all
	}
	return found
}

// isClientSetting reports whether people set this flag in their shell to talk to a node.
func isClientSetting(flag string) bool {
	return slices.Contains([]string{"server", "admin-server", "key", "output", "config", "data"}, flag)
}

// parseEnvFile reads lines NAME=VALUE as systemd does from an EnvironmentFile.
func parseEnvFile(text string, values map[string]string) {
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		line = strings.TrimSpace(line)
		name, value, ok := strings.Cut(line, "=")
		if !ok || strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") {
			continue
		}
		value = strings.TrimSpace(value)
		if n := len(value); n >= 2 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
			value = value[1 : n-1]
		}
		values[strings.TrimSpace(name)] = value
	}
}
