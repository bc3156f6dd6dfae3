package launch

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFindPostgres(t *testing.T) {
	if _, err := account("postgres"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, test := range []struct{ version, fault string }{{"99.1 (Debian 99.1-1)", ""}, {"14.2", "has version 14"}} {
		install(t, dir, test.version)
		for _, bin := range []string{"", dir} {
			got, err := FindPostgres(bin)
			switch {
			case test.fault == "" && (err != nil || got.Bin != dir):
				t.Errorf("%s in %q: %s, %v", test.version, bin, got.Bin, err)
			case test.fault != "" && (got.Bin == dir || err != nil && !strings.Contains(err.Error(), test.fault)):
				t.Errorf("%s in %q: %s, %v", test.version, bin, got.Bin, err)
			}
		}
	}
	check(t, os.Remove(filepath.Join(dir, "pg_rewind")))
	if _, err := FindPostgres(dir); err == nil || !strings.Contains(err.Error(), "apt-get install") {
		t.Errorf("without pg_rewind: %v", err)
	}
}

// install fills a folder with fake programs that report the given version.
func install(t *testing.T, dir, version string) {
	t.Helper()
	for _, program := range programs {
		says := "#!/bin/sh\necho 'postgres (PostgreSQL) " + version + "'\n"
		check(t, os.WriteFile(filepath.Join(dir, program), []byte(says), 0o755))
	}
}

// A data folder gets the version that made it, even if that version is installed later.
func TestFor(t *testing.T) {
	if _, err := account("postgres"); err != nil {
		t.Skip(err)
	}
	first, second, data := t.TempDir(), t.TempDir(), t.TempDir()
	t.Setenv("PATH", first+":"+second)
	install(t, first, "99.1")
	found, err := FindPostgres("")
	check(t, err)
	if got, err := found.For(data); err != nil || got.Bin != first {
		t.Errorf("for an empty folder: %s, %v", got.Bin, err)
	}
	check(t, os.WriteFile(filepath.Join(data, "PG_VERSION"), []byte("98\n"), 0o600))
	if _, err := found.For(data); err == nil || !strings.Contains(err.Error(), "install postgresql-98") {
		t.Errorf("without its version: %v", err)
	}
	install(t, second, "98.4")
	if got, err := found.For(data); err != nil || got.Bin != second {
		t.Errorf("with its version: %s, %v", got.Bin, err)
	}
	named, err := FindPostgres(first)
	check(t, err)
	if _, err := named.For(data); err == nil || !strings.Contains(err.Error(), "is not in "+first) {
		t.Errorf("with another folder named: %v", err)
	}
}

func TestAccount(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root needs another user")
	}
	if _, err := account("nobody-has-this-name"); err == nil || !strings.Contains(err.Error(), "useradd") {
		t.Errorf("an account that is not there: %v", err)
	}
}

func TestNewestFirst(t *testing.T) {
	for path, want := range map[string]int{
		"/usr/lib/postgresql/9/bin": 9, "/usr/lib/postgresql/15/bin": 15, "/opt/x/bin": 0,
	} {
		if got := Major(path); got != want {
			t.Errorf("%s: %d", path, got)
		}
	}
}

func TestReaches(t *testing.T) {
	closed := filepath.Join(t.TempDir(), "closed")
	check(t, os.MkdirAll(filepath.Join(closed, "in"), 0o755))
	check(t, os.Chmod(closed, 0o700))
	if (Postgres{As: &syscall.Credential{Uid: 54321, Gid: 54321}}).Reaches(filepath.Join(closed, "in")) == nil {
		t.Error("somebody else reaches a closed folder")
	}
}
