package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestInstallsFromGit installs the program as users do, with go install and a version. A bare clone replaces the
// repository's address. Other modules come from the same source as for this test's build.
func TestInstallsFromGit(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the program")
	}
	run := func(dir string, env []string, name string, args ...string) string {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	if _, err := os.Stat("../../.git"); err != nil {
		t.Skip("no git checkout")
	}
	dir := t.TempDir()
	bare, bin := filepath.Join(dir, "shortline.git"), filepath.Join(dir, "bin")
	run(".", nil, "git", "clone", "-q", "--bare", "../..", bare)
	commit := run(".", nil, "git", "rev-parse", "HEAD")
	cache := run(".", nil, "go", "env", "GOMODCACHE")
	t.Cleanup(func() {
		for _, kept := range []string{"github.com/shortline", "cache/download/github.com/shortline"} {
			if err := os.RemoveAll(filepath.Join(cache, kept)); err != nil {
				t.Errorf("remove the module from the cache: %v", err)
			}
		}
	})
	run(dir, []string{
		"GOBIN=" + bin, "GOFLAGS=-modcacherw", "GOWORK=off", "CGO_ENABLED=1",
		"GOPRIVATE=github.com/shortline/*",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url." + bare + ".insteadOf",
		"GIT_CONFIG_VALUE_0=https://github.com/shortline/shortline",
	}, "go", "install", "github.com/shortline/shortline/cmd/shortline@"+commit)
	if version := run(dir, nil, filepath.Join(bin, "shortline"), "version"); !strings.Contains(version, commit[:12]) {
		t.Errorf("%q does not name the commit %s", version, commit)
	}
}
