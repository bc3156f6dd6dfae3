package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// fixed are the settings that cannot be changed remotely. The agent sets them itself, or Shortline's promises depend on
// them.
var fixed = []string{conninfo, slotName, syncNames, readOnly, "listen_addresses", "port", "unix_socket_directories",
	"unix_socket_permissions", "cluster_name", "data_directory", "config_file", "hba_file", "ident_file",
	"external_pid_file", "hot_standby", "wal_level", "wal_log_hints", "synchronous_commit", "fsync",
	"full_page_writes", "logging_collector", "log_destination", "lc_messages", "password_encryption"}

// runs are settings that name programs and libraries: an admin key must not be enough to run something on the machine.
var runs = regexp.MustCompile(`_command$|librar|^jit_provider$|^extension_control_path$|^log_(directory|filename)$`)

var settingName = regexp.MustCompile(`^[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)?$`)

// Settings implements regions.Configurer. It writes the file that ALTER SYSTEM uses. Every copy and rewind includes
// that file, and it can be repaired while the server fails to start.
func (a *Agent) Settings(
	ctx context.Context, o regions.Order, change map[string]string,
) (all []regions.Setting, err error) {
	if a.mem() == nil {
		return nil, errors.New("the agent is starting")
	}
	if len(change) > 0 {
		err = a.carryOut(ctx, "settings", o, func(ctx context.Context) error { return a.configure(ctx, change) })
	}
	if err != nil {
		return nil, err
	}
	return a.tellSettings(ctx, slices.Collect(maps.Keys(change)))
}

// configure changes settings, unless the server would refuse one of them.
func (a *Agent) configure(ctx context.Context, change map[string]string) error {
	args, given := []string{"-D", a.cfg.Data, "-C", "port"}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(change)) {
		value := change[name]
		switch {
		case !settingName.MatchString(name):
			return fmt.Errorf("%q is no name of a setting: write it in small letters, such as work_mem", name)
		case slices.Contains(fixed, name) || strings.HasPrefix(name, "recovery_"):
			return fmt.Errorf("%s is left as it is: the agent sets it itself, or promises rest on it", name)
		case runs.MatchString(name):
			return fmt.Errorf("%s says what runs on the machine: set it there, by --db-setting of its agent", name)
		case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' }):
			return fmt.Errorf("the value of %s has more than one line", name)
		case value != "":
			given[name] = value
			args = append(args, "-c", name+"="+value)
		}
	}
	if _, err := a.tools.run(ctx, a.fitting().Command("postgres", args...), nil); err != nil {
		if _, why, ok := strings.Cut(err.Error(), "FATAL:"); ok {
			err = errors.New(strings.TrimSpace(why))
		}
		return fmt.Errorf("PostgreSQL refuses it: %w", err)
	}
	old, err := os.ReadFile(filepath.Join(a.cfg.Data, autoConf))
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	return a.writeData(autoConf, withoutSettings(string(old), change)+launch.Lines(given))
}

// reloaded returns a session whose settings match the files. An earlier agent or an operator may have written them
// without a reload.
func (a *Agent) reloaded(ctx context.Context) (*session, error) {
	info, err := os.Stat(filepath.Join(a.cfg.Data, autoConf))
	if err != nil {
		return nil, err
	}
	conn, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	var old bool
	err = conn.QueryRow(ctx, "SELECT pg_conf_load_time() <= $1", info.ModTime()).Scan(&old)
	if err == nil && !old {
		return conn, nil
	}
	if err == nil {
		_, err = conn.Exec(ctx, "SELECT pg_reload_conf()")
	}
	conn.end()
	if err == nil {
		err = a.knock(ctx) // the server reloads before it accepts another connection
	}
	if err != nil {
		return nil, err
	}
	return a.begin(ctx)
}

// tellSettings returns the settings changed here or by ALTER SYSTEM, those that a standby needs, and those named in
// more.
func (a *Agent) tellSettings(ctx context.Context, more []string) ([]regions.Setting, error) {
	text, err := os.ReadFile(filepath.Join(a.cfg.Data, autoConf))
	if err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	given := settingsIn(string(text))
	maps.DeleteFunc(given, func(name, _ string) bool { return slices.Contains(fixed, name) })
	names := slices.Concat(slices.Collect(maps.Keys(given)), slices.Collect(maps.Values(needed)), more)
	slices.Sort(names)
	all := make([]regions.Setting, 0, len(names))
	for _, name := range slices.Compact(names) {
		all = append(all, regions.Setting{Name: name, Given: given[name]})
	}
	if !a.server.Load().running() {
		return all, nil
	}
	conn, err := a.reloaded(ctx)
	if err != nil && ctx.Err() == nil {
		return all, nil // it is starting or does not answer, which the status reports
	}
	if err != nil {
		return nil, err
	}
	defer conn.end()
	for i := range all {
		var now string
		var pending, enlarged bool // enlarged: a standby was started with a higher value that it needs
		err := conn.QueryRow(ctx, "SELECT setting, current_setting(name), pending_restart, source = 'command line' "+
			"FROM pg_settings WHERE lower(name) = $1", all[i].Name).
			Scan(&now, &all[i].Value, &pending, &enlarged)
		if err != nil || !pending && !enlarged { // the name may belong to an extension
			continue
		}
		next, err := a.byFile(ctx, all[i].Name)
		if err != nil {
			return nil, err
		}
		if next != now {
			all[i].Next = cmp.Or(all[i].Given, next)
		}
	}
	return all, nil
}

// byFile returns the value that the server would read from its files at a start, without a unit.
func (a *Agent) byFile(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	out, err := a.tools.run(ctx, a.fitting().Command("postgres", "-D", a.cfg.Data, "-C", name), nil)
	if err != nil {
		return "", fmt.Errorf("read the setting %s: %w", name, err)
	}
	return strings.TrimSpace(out), nil
}

// settingsIn reads a file of settings that the agent or ALTER SYSTEM has written.
func settingsIn(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(line, "=")
		if name = strings.ToLower(strings.TrimSpace(name)); !ok || !settingName.MatchString(name) {
			continue
		}
		if value = strings.TrimSpace(value); len(value) >= 2 && value[0] == '\'' { // see launch.QuoteSetting
			value = strings.NewReplacer("''", "'", `\\`, `\`).Replace(value[1 : len(value)-1])
		}
		all[name] = value
	}
	return all
}

// Restart implements regions.Configurer. A primary is fenced until it is confirmed again.
func (a *Agent) Restart(ctx context.Context, o regions.Order) error {
	var p *process
	err := a.carryOut(ctx, "restart", o, func(context.Context) error {
		p = a.server.Load()
		a.outdated.Store(p)
		return nil
	})
	if err != nil || !p.running() {
		return err // keep will start it
	}
	select {
	case <-p.Exited:
	case <-ctx.Done():
	case <-time.After(2 * time.Second): // it is stopping, which the status reports
	}
	return nil
}
