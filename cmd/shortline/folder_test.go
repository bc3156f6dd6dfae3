package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/node"
)

// A running node is backed up, and a node in another folder continues from the copy.
func TestBackup(t *testing.T) {
	dir := t.TempDir()
	data, file := filepath.Join(dir, "data"), filepath.Join(dir, "copy.db")
	n := start(t, data)
	n.stores(3)
	n.do("POST", "/v1/stores/s1/queue", "application/json", `{"length":7}`)
	if r := shell(t, nil, "", "backup", "--data", data, file); r.code != 0 {
		t.Fatalf("backup: %+v", r)
	}
	if r := shell(t, nil, "", "backup", "--data", data, file); r.code != 1 ||
		!strings.Contains(r.stderr, "name a new file") {
		t.Errorf("over a backup that is there: %+v", r)
	}
	if r := shell(t, nil, "", "backup", "--data", dir, file+"2"); r.code != 1 ||
		!strings.Contains(r.stderr, "has no database") {
		t.Errorf("a folder without a database: %+v", r)
	}
	n.do("POST", "/v1/stores/s1/queue", "application/json", `{"length":8}`)
	restored := filepath.Join(dir, "restored")
	if err := os.Mkdir(restored, 0o700); err != nil {
		t.Fatal(err)
	}
	for from, to := range map[string]string{
		file: "shortline.db", filepath.Join(data, node.AdminKeyFile): node.AdminKeyFile,
	} {
		if err := os.Rename(from, filepath.Join(restored, to)); err != nil {
			t.Fatal(err)
		}
	}
	if got := start(t, restored).length("s1"); got != 7 {
		t.Errorf("the copy has %d in line, want 7", got)
	}
}

// Migrating from a data folder to PostgreSQL keeps stores, lines, history, keys, and the stored responses for retried
// requests.
func TestMigrate(t *testing.T) {
	primary, _ := startDatabase(t)
	dsn := primary.DSN("shortline", "shortline")
	data := filepath.Join(t.TempDir(), "data")
	n := start(t, data)
	n.stores(1500)
	report := []string{"POST", "/v1/stores/s1/queue", "application/json", `{"delta":7}`, "Idempotency-Key", "once"}
	ask := func(p *process, r []string) string {
		status, body := p.do(r[0], r[1], r[2], r[3], r[4:]...)
		if status >= 300 {
			t.Fatalf("%v: %d %s", r, status, body)
		}
		return string(body)
	}
	first := ask(n, report)
	ask(n, []string{"DELETE", "/v1/stores/s2", "", ""})
	store := ask(n, []string{"GET", "/v1/stores/s1", "", ""})
	if r := shell(t, nil, "", "migrate", "--data", data, "--postgres", dsn); r.code != 1 ||
		!strings.Contains(r.stderr, "in use") {
		t.Errorf("while the node runs: %+v", r)
	}
	n.stop()
	warned := start(t, data, "--postgres", primary.DSN("shortline", "shortline")+"&search_path=x")
	warned.stop()
	if !strings.Contains(warned.stderr.String(), "shortline migrate") {
		t.Errorf("serve does not say what it leaves behind:\n%s", warned.stderr)
	}
	if r := shell(t, nil, "", "migrate", "--data", data, "--postgres", dsn); r.code != 1 ||
		!strings.Contains(r.stderr, "has stores or keys already") {
		t.Errorf("into a database that is used: %+v", r)
	}
	if err := primary.Exec(t.Context(), "postgres", "DROP DATABASE shortline"); err != nil {
		t.Fatal(err)
	}
	if err := primary.Exec(t.Context(), "postgres", "CREATE DATABASE shortline OWNER shortline"); err != nil {
		t.Fatal(err)
	}
	r := shell(t, map[string]string{"SHORTLINE_POSTGRES": dsn}, "", "migrate", "--data", data)
	if r.code != 0 || !strings.Contains(r.stdout, "1499 stores, 1 with a line") {
		t.Fatalf("migrate: %+v", r)
	}
	n = start(t, data, "--postgres", dsn)
	if got := ask(n, report); got != first {
		t.Errorf("the same request is answered with\n%s, before with\n%s", got, first)
	}
	if got := ask(n, []string{"GET", "/v1/stores/s1", "", ""}); got != store {
		t.Errorf("the store is\n%s, before\n%s", got, store)
	}
	if status, _ := n.do("GET", "/v1/stores/s2", "", ""); status != 404 {
		t.Errorf("a deleted store: %d", status)
	}
	if stats := ask(n, []string{"GET", "/v1/stores/s1/stats", "", ""}); !strings.Contains(stats, `"samples":1`) {
		t.Errorf("the history is %s", stats)
	}
	if said := n.stderr.String(); strings.Contains(said, "shortline migrate") ||
		strings.Contains(said, "first admin key") {
		t.Errorf("after it, serve says:\n%s", n.stderr)
	}
}
