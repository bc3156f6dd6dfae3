package main

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

// readKeyFile returns the rows of a finished file of till keys, without the header.
func readKeyFile(t *testing.T, path string) [][]string {
	t.Helper()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("the file is not of mode 0600: %v, %v", info, err)
	}
	text, _ := os.ReadFile(path)
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil || strings.Join(rows[0], ",") != "\uFEFFid,name,key_id,key,till_link,door_link" {
		t.Fatalf("%.200s: %v", text, err)
	}
	return rows[1:]
}

// tillKeys returns the store of each till key that the node knows.
func (p *process) tillKeys() map[string]string {
	p.t.Helper()
	p.newestLength("s0") // waits until memory has caught up
	var all struct{ Keys []shortline.Key }
	if status, body := p.do("GET", "/admin/v1/keys", "", ""); json.Unmarshal(body, &all) != nil || status != 200 {
		p.t.Fatalf("list the keys: %d %.200s", status, body)
	}
	stores := map[string]string{}
	for _, key := range all.Keys {
		if key.Till() != "" {
			stores[string(key.ID)] = string(key.Till())
		}
	}
	return stores
}

// wantKeysWork checks that the node has every key of the file, and reports with the first and the last.
func (p *process) wantKeysWork(rows [][]string, stores int) {
	p.t.Helper()
	known := p.tillKeys()
	if len(rows) != stores || slices.ContainsFunc(rows, func(row []string) bool { return known[row[2]] != row[0] }) {
		p.t.Fatalf("%d rows for %d stores, or the node lacks one of their keys", len(rows), stores)
	}
	for _, row := range [][]string{rows[0], rows[len(rows)-1]} {
		if got := shell(p.t, nil, "", "queue", "set", row[0], "3", "--server", p.api, "--key", row[3]); got.code != 0 {
			p.t.Errorf("report with the key of %s: %s", row[0], got.stderr)
		}
	}
}

func TestEachStore(t *testing.T) {
	stores := 1100 // more than one request
	if os.Getenv("SHORTLINE_TEST_LONG") == "1" {
		stores = 10_000
	}
	create := func(t *testing.T, p *process) [][]string {
		p.stores(stores)
		file, began := filepath.Join(t.TempDir(), "keys.csv"), time.Now()
		got := shell(t, nil, "", "keys", "create", "--each-store", "--out", file, "--server", p.api, "--key", p.key)
		if got.code != 0 || strings.Contains(got.stdout+got.stderr, "sl_") {
			t.Fatalf("%+v", got)
		}
		t.Logf("%d keys in %v", stores, time.Since(began))
		return readKeyFile(t, file)
	}
	t.Run("SQLite, after a restart", func(t *testing.T) {
		data := filepath.Join(t.TempDir(), "data")
		p := start(t, data)
		rows := create(t, p)
		p.stop()
		start(t, data).wantKeysWork(rows, stores)
	})
	t.Run("PostgreSQL, through another region", func(t *testing.T) {
		primary, standby := startDatabase(t)
		t.Setenv("SHORTLINE_POSTGRES", primary.DSN("shortline", "shortline"))
		t.Setenv("SHORTLINE_CLUSTER_KEY", "a secret of the test's own")
		cluster := freeAddr(t)
		here := start(t, filepath.Join(t.TempDir(), "data"), "--region", "here", "--cluster-listen", cluster)
		there := startBeside(t, here, "--region", "there", "--forward-to", cluster,
			"--postgres-replica", standby.DSN("shortline", "shortline"))
		soon(t, "the admin key in the other region", func() bool {
			status, _ := there.do("GET", "/admin/v1/keys", "", "")
			return status == 200
		})
		here.wantKeysWork(create(t, there), stores)
	})
}

// The command is killed after the node has made keys, while the response is in flight.
func TestEachStoreLosesNoSecret(t *testing.T) {
	const stores = 20
	p := start(t, filepath.Join(t.TempDir(), "data"))
	p.stores(stores)
	lostSecrets := func(dropSeed bool) int {
		before, file := len(p.tillKeys()), filepath.Join(t.TempDir(), "keys.csv")
		made := make(chan struct{})
		var posts atomic.Int64
		way := wayTo(t, p.api, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if r.Method == "POST" && dropSeed {
				body, _ := io.ReadAll(r.Body)
				body = regexp.MustCompile(`,"seed":"\w+"`).ReplaceAll(body, nil)
				r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
			}
			if r.Method == "POST" {
				switch posts.Add(1) {
				case 1:
					defer func() { close(made); <-r.Context().Done() }()
					loseAnswer(r, node)
				case 2: // the second run loses an answer too, and retries
					loseAnswer(r, node)
				}
			}
			node.ServeHTTP(w, r)
		})
		args := []string{"keys", "create", "--each-store", "--out", file, "--server", way, "--key", p.key}
		first := command(t, args...)
		kill := keepRunning(t, first)
		select {
		case <-made:
		case <-time.After(time.Minute):
			t.Fatal("no keys were asked for")
		}
		kill()
		if got := shell(t, nil, "", args...); got.code != 0 {
			t.Fatal(got.stderr)
		}
		p.wantKeysWork(readKeyFile(t, file), stores)
		return len(p.tillKeys()) - before - stores
	}
	if lost := lostSecrets(false); lost != 0 {
		t.Errorf("%d keys exist whose secrets are not in the file", lost)
	}
	if lostSecrets(true) == 0 {
		t.Error("the mutant without a seed loses nothing")
	}
}

func TestEachStoreFile(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	t.Chdir(t.TempDir())
	want := func(args string, code int, stderr string) {
		t.Helper()
		env := map[string]string{"SHORTLINE_SERVER": p.api, "SHORTLINE_ADMIN_SERVER": p.api, "SHORTLINE_KEY": p.key}
		got := shell(t, env, "", strings.Fields("keys create "+args)...)
		if got.code != code || !strings.Contains(got.stderr, stderr) {
			t.Errorf("%s: %+v, want %d with %q", args, got, code, stderr)
		}
	}
	want("--each-store", 1, "no stores yet")
	p.stores(2)
	p.do("PUT", "/v1/stores/-1", "application/json", `{"name":"=1+1, \"<script>\"","lat":1,"lng":1}`)
	want("--each-store --store s0,nowhere", 1, `no store "nowhere"`)
	want("--each-store --scope admin", 2, "queue:write alone")
	want("--each-store --link-base example.org", 2, "--link-base")
	want("--each-store --out -", 2, "must name a file")
	want("--each-store --json", 2, "json")
	want("--each-store --out .", 1, "not an ordinary file")
	want("--each-store --out missing/keys.csv", 1, "no such file")
	want("--each-store --store=-1 --expires 90d --link-base https://example.org/queues/", 0, "")
	want("--each-store", 1, "till-keys.csv: exists")

	rows := readKeyFile(t, "till-keys.csv")
	id, key := rows[0][2], rows[0][3]
	row := []string{"'-1", `'=1+1, "<script>"`, id, key,
		"https://example.org/queues/till#store=-1&key=" + key, "https://example.org/queues/s/-1"}
	if keys := p.tillKeys(); len(rows) != 1 || !slices.Equal(rows[0], row) || len(keys) != 1 {
		t.Errorf("the file has %q, the node %v", rows, keys)
	}
	if _, body := p.do("GET", "/v1/till-keys?store=-1", "", ""); !bytes.Contains(body, []byte("expires_at")) {
		t.Errorf("the key never ends: %s", body)
	}
}
