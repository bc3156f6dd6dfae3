package house

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// scripts/setup installs what is missing or too old, with the machine's package manager. It fails if that does not
// help, and make run then starts one node. The test covers only Redis, because an installed PostgreSQL would be found
// regardless of PATH.
func TestSetup(t *testing.T) {
	const old, recent = "Redis server v=6.2.14 sha=00000000:0 malloc=libc bits=64", "Redis server v=7.0.15 " +
		"sha=00000000:0 malloc=libc bits=64"
	for _, test := range []struct {
		name, has string // what redis-server says; "": there is none
		by        string // the program that installs
		brings    string // what redis-server says afterwards
		fails     bool
		says      []string
	}{
		{name: "there", has: recent, by: "apt-get"},
		{name: "missing", by: "apt-get", brings: recent, says: []string{"installing redis-server"}},
		{name: "missing, with Homebrew", by: "brew", brings: recent,
			says: []string{"installing redis\n", "brew install redis\n"}},
		{name: "too old", has: old, by: "brew", brings: recent, says: []string{"too old: ", "redis-server (6.2.14)"}},
		{name: "too old for good", has: old, by: "apt-get", brings: old, fails: true,
			says: []string{"still missing after installing it (too old: ", "7 or newer"}},
		{name: "missing, and nothing installs", fails: true,
			says: []string{"missing: a Redis server, 7 or newer", "brew install redis"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			bin := t.TempDir()
			for _, tool := range []string{"sh", "dirname", "sed", "awk", "env", "cp"} {
				path, err := exec.LookPath(tool)
				if err != nil {
					t.Fatal(err)
				}
				if err := os.Symlink(path, filepath.Join(bin, tool)); err != nil {
					t.Fatal(err)
				}
			}
			program := func(name, text string) {
				if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+text+"\n"), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			program("id", "echo 0")
			program("apt-cache", ":")
			program("next", "echo '"+test.brings+"'")
			if test.has != "" {
				program("redis-server", "echo '"+test.has+"'")
			}
			if test.by != "" {
				program(test.by, "echo "+test.by+` "$@"; cp "$(dirname "$0")/next" "$(dirname "$0")/redis-server"`)
			}
			cmd := exec.Command("../../scripts/setup", "redis")
			cmd.Env = []string{"PATH=" + bin}
			said, err := cmd.CombinedOutput()
			if (err != nil) != test.fails || len(test.says) == 0 && len(said) > 0 {
				t.Errorf("%v: %s", err, said)
			}
			for _, want := range test.says {
				if !strings.Contains(string(said), want) {
					t.Errorf("it says %q, want %q", said, want)
				}
			}
		})
	}
}
