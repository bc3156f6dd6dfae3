package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/shortline/shortline/internal/planet"
)

// oddStores are stores in the API's form, with texts that cause trouble in files.
const oddStores = `{"id":"-1","name":"=1+1","lat":-33.87,"lng":151.21,"phone":"+49 30 123","tags":["a, b","c;d","wifi"]}
{"id":"007","name":"'s-Hertogenbosch \"Markt\"","lat":51.69,"lng":5.3,"address":{"street":"Markt 1, links",` +
	`"postcode":"0123","country":"NL"},"hours":"Mo-Fr 08:00-18:00; PH off"}
{"id":"1E5","name":"'-","brand":"@home","lat":0.1,"lng":-0.000001,"timezone":"Etc/GMT+5","hours":"24/7",` +
	`"service_s":33.25}
{"id":"b.c_d","name":"Bäckerei; Zürich 🥐","lat":47.37,"lng":8.54,"timezone":"Europe/Zurich","tags":["[x]"]}
`

// TestExportComesBackUnchanged exports stores from a node on either database, and imports them into a node on the
// other.
func TestExportComesBackUnchanged(t *testing.T) {
	nodes := []*process{start(t, filepath.Join(t.TempDir(), "data"))}
	if planet.Available() == nil {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		server, err := planet.StartPostgres(ctx,
			planet.PostgresConfig{Name: "primary", NoFsync: true, Roles: []string{"shortline"}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Stop() })
		if err := server.Exec(ctx, "postgres", "CREATE DATABASE shortline OWNER shortline"); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes,
			start(t, filepath.Join(t.TempDir(), "data"), "--postgres", server.DSN("shortline", "shortline")))
	} else {
		nodes = append(nodes, start(t, filepath.Join(t.TempDir(), "data")))
	}
	t.Chdir(t.TempDir())
	var envs []map[string]string
	for _, p := range nodes {
		envs = append(envs, map[string]string{"SHORTLINE_SERVER": p.api, "SHORTLINE_KEY": p.key})
	}
	write(t, "odd.ndjson", oddStores)
	if got := shell(t, envs[0], "", "import", "odd.ndjson"); !strings.HasPrefix(got.stdout,
		"imported 4, unchanged 0, rejected 0 ") {
		t.Fatalf("%+v", got)
	}
	for i, name := range []string{"a.csv", "b.tsv", "c.geojson", "d.ndjson", "e.csv.gz"} {
		from, to := envs[i%2], envs[1-i%2]
		if got := shell(t, from, "", "export", name); got.code != 0 ||
			got.stdout != fmt.Sprintf("exported 4 stores to %s\n", name) {
			t.Fatalf("%+v", got)
		}
		into := "imported 0, unchanged 4, rejected 0 "
		if i == 0 {
			into = "imported 4, unchanged 0, rejected 0 "
		}
		if got := shell(t, to, "", "import", name); !strings.HasPrefix(got.stdout, into) {
			t.Errorf("%s into the other node: %+v", name, got)
		}
		if got := shell(t, from, "", "import", name); !strings.HasPrefix(got.stdout,
			"imported 0, unchanged 4, rejected 0 ") {
			t.Errorf("%s back again: %+v", name, got)
		}
	}
	if a, b := shell(t, envs[0], "", "export"), shell(t, envs[1], "", "export"); a.stdout != b.stdout ||
		strings.Count(a.stdout, "\n") != 5 {
		t.Errorf("one node has\n%s\nthe other one\n%s", a.stdout, b.stdout)
	}
	if got := shell(t, envs[0], "", "export", "--format", "ndjson", "--brand", "@home", "--bbox", "-1,-1,1,1",
		"--changed-since", "24h"); strings.Count(got.stdout, "\n") != 1 ||
		!strings.Contains(got.stdout, `"id":"1E5"`) {
		t.Errorf("with filters: %+v", got)
	}
}

// TestExportKeepsTheOldFile interrupts exports. An existing file of that name is kept, and no other file is left
// behind.
func TestExportKeepsTheOldFile(t *testing.T) {
	t.Chdir(t.TempDir())
	api := newFakeAPI(t)
	env := map[string]string{"SHORTLINE_SERVER": api.URL}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var pages atomic.Int32
	interrupt := false
	api.answer = func(w http.ResponseWriter, r *http.Request, _ []byte) bool {
		switch {
		case pages.Add(1) == 1:
			reply(w, 200, `{"stores":[{"id":"a","name":"A","lat":1,"lng":2}],"next_cursor":"x"}`)
		case interrupt:
			cancel()
			<-r.Context().Done()
		default:
			reply(w, 500, `{"detail":"the disk is full"}`)
		}
		return true
	}
	write(t, "stores.csv", "old")
	untouched := func(what string) {
		t.Helper()
		text, err := os.ReadFile("stores.csv")
		files, _ := os.ReadDir(".")
		if err != nil || string(text) != "old" || len(files) != 1 {
			t.Errorf("%s: the file has %q, %v, and there are %v", what, text, err, files)
		}
	}
	if got := shell(t, env, "", "export", "stores.csv"); got.code != 1 || got.stdout != "" ||
		got.stderr != "shortline: export: the disk is full (500 Internal Server Error)\n" {
		t.Errorf("a server that fails: %+v", got)
	}
	untouched("a server that fails")
	pages.Store(0)
	interrupt = true
	if got := shellContext(t, ctx, env, "", "export", "stores.csv"); got.code != 1 ||
		got.stderr != "shortline: export: interrupted\n" {
		t.Errorf("interrupted: %+v", got)
	}
	untouched("interrupted")
	if _, err := os.Stat("/dev/full"); err == nil {
		api.answer = func(w http.ResponseWriter, _ *http.Request, _ []byte) bool {
			reply(w, 200, `{"stores":[{"id":"a","name":"A","lat":1,"lng":2}]}`)
			return true
		}
		if got := shell(t, env, "", "export", "/dev/full", "--format", "csv"); got.code != 1 ||
			got.stderr != "shortline: export: write /dev/full: no space left on device\n" {
			t.Errorf("a full disk: %+v", got)
		}
	}
}

func TestExportUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"x.xlsx": "write a .csv", "x": "x does not tell its format", "x.csv --format docx": `--format "docx" is not`,
		"--changed-since soon": "how long ago",
		"a.csv b.csv":          "accepts at most 1 arg",
	} {
		if got := shell(t, nil, "", append([]string{"export"}, strings.Fields(args)...)...); got.code != 2 ||
			!strings.Contains(got.stderr, want) {
			t.Errorf("%s: %+v", args, got)
		}
	}
}
