package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// On a machine that runs the packaged unit, "config check" and "doctor" check the unit's settings, unless they are
// given others.
func TestSettingsOfTheUnit(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"shortline.env": "# a comment\nSHORTLINE_LISTEN=:8080\nSHORTLINE_REGION=\"eu west\"\n; another\n" +
			"SHORTLINE_LOG_FORMAT = json\n",
		"secrets.env": "SHORTLINE_CLUSTER_KEY='0123456789abcdef0123'\n",
		"db.env": "SHORTLINE_REGION=eu-west\nSHORTLINE_POSTGRES_LISTEN=127.0.0.1:5432\n" +
			"SHORTLINE_DB_ALONE=true\nSHORTLINE_NO_SUCH=1\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		env  map[string]string
		s    subject
		want string // a substring of the findings; "": not checked
	}{
		{nil, subject{name: "serve"}, "eu west"},
		{map[string]string{"SHORTLINE_KEY": "sl_x"}, subject{name: "serve"}, "eu west"},
		{nil, subject{name: "db"}, "SHORTLINE_NO_SUCH"},
		{map[string]string{"SHORTLINE_REGION": "us-east"}, subject{name: "serve"}, ""},
		{nil, subject{name: "serve", flags: []string{"--region", "us-east"}}, ""},
	} {
		a := &app{getenv: func(name string) string { return c.env[name] }, environ: func() []string {
			return nil
		}, units: dir}
		found := c.s.read(a)
		said := strings.Builder{}
		for _, f := range found {
			said.WriteString(f.Check + ": " + f.Detail + "\n")
		}
		read := strings.Contains(said.String(), "those of the unit")
		if read != (c.want != "") || !strings.Contains(said.String(), c.want) {
			t.Errorf("%v %+v: %s", c.env, c.s.flags, &said)
		}
		if c.want != "" && c.s.name == "serve" && c.s.serve.Data != "/var/lib/shortline" {
			t.Errorf("the data folder is %s", c.s.serve.Data)
		}
	}
}
