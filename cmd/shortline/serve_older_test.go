package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/node"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
)

// Nodes of an earlier release keep working while a newer release migrates their database and writes data that they do
// not know. They follow the feed and take reports. Forwarding works in both directions. SHORTLINE_TEST_OLD names the
// program of the earlier release.
func TestServeBesideARelease(t *testing.T) {
	old := os.Getenv("SHORTLINE_TEST_OLD")
	if old == "" {
		t.Skip("SHORTLINE_TEST_OLD names no program of a release")
	}
	primary, standby := startDatabase(t)
	dsn := primary.DSN("shortline", "shortline")
	t.Setenv("SHORTLINE_POSTGRES", dsn)
	t.Setenv("SHORTLINE_CLUSTER_KEY", "a secret of the test's own")
	cluster := freeAddr(t)
	hereData, data := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "data")
	here := startProgram(t, old, hereData, "--region", "here", "--cluster-listen", cluster)
	here.stores(8)
	if err := errors.Join(os.Mkdir(data, 0o700),
		os.WriteFile(filepath.Join(data, node.AdminKeyFile), []byte(here.key+"\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	there := startProgram(t, old, data, "--region", "there", "--postgres-replica",
		standby.DSN("shortline", "shortline"), "--forward-to", cluster)
	for i := range 4 {
		here.report(fmt.Sprint("s", i), `{"length":5}`)
	}

	next, err := postgres.Open(t.Context(), postgres.Config{Write: dsn})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = next.Close() }()
	commit := func(items ...replication.Item) replication.Token {
		t.Helper()
		_, token, err := next.Commit(t.Context(), []replication.Write{{Items: items}})
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	of := func(u shortline.QueueUpdate) replication.Item { return replication.Item{Queue: &u} }
	until := time.Now().Add(time.Hour)
	for i := range 20 { // mix new kinds of writes with reports to the old nodes
		commit(of(shortline.QueueUpdate{ID: "s0", WaitS: new(60 * (i + 1))}),
			of(shortline.QueueUpdate{ID: "s1", ClosedUntil: &until}))
		here.report("s1", fmt.Sprintf(`{"length":%d}`, i))
		commit(of(shortline.QueueUpdate{ID: "s2", Withdraw: true}),
			of(shortline.QueueUpdate{ID: "s4", ClosedUntil: &until}))
		there.report("s3", `{"delta":1}`)
		commit(replication.Item{
			Usual: &shortline.UsualUpdate{ID: "s3", Usual: []byte("usual"), At: until.Add(time.Duration(i))},
		})
	}
	commit(of(shortline.QueueUpdate{ID: "s5", ClosedUntil: &until}))
	here.do("DELETE", "/v1/stores/s5", "", "") // an old node does not delete the notes
	token := commit(replication.Item{Put: &shortline.Store{ID: "s5", Name: "Store 5 again", Lat: 52, Lng: 13.4}})

	for _, p := range []*process{here, there} {
		for id, want := range map[string]string{
			"s0": "20", "s1": "19", "s2": fmt.Sprint(shortline.Withdrawn), "s3": "25", "s4": "null", "s5": "null",
		} {
			status, body, _ := p.ask("GET", "/v1/stores/"+id+"/queue", "", token.String())
			var q struct{ Length json.RawMessage }
			if err := json.Unmarshal([]byte(body), &q); err != nil || status != 200 || string(q.Length) != want {
				t.Errorf("the queue of %s is %d %s, want a length of %s", id, status, body, want)
			}
		}
	}
	rows, err := next.Rows(t.Context(), []shortline.StoreID{"s1", "s3", "s5"})
	if err != nil || len(rows) != 3 {
		t.Fatal(rows, err)
	}
	for _, row := range rows {
		n := row.Notes
		if n == nil || n.ClosedUntil.IsZero() != (row.Store.ID != "s1") ||
			(string(n.Usual) == "usual") != (row.Store.ID == "s3") {
			t.Errorf("the notes of %s are %+v", row.Store.ID, n)
		}
	}

	// Start a newer node in another region. The old primary takes its reports, but not the new kinds of writes.
	third := startBeside(t, here, "--region", "third", "--postgres-replica", standby.DSN("shortline", "shortline"),
		"--forward-to", cluster)
	third.report("s3", `{"delta":1}`)
	for _, body := range []string{`{"wait_s":60}`, `{"length":null}`, `{"closed_until":"today"}`} {
		if status, answer, _ := third.ask("POST", "/v1/stores/s3/queue", body, ""); status != 503 ||
			!strings.Contains(answer, "othing was written") {
			t.Errorf("%s through an old primary: %d %s", body, status, answer)
		}
	}
	conditional := func(want int, says string) {
		t.Helper()
		for method, body := range map[string]string{"PUT": `{"name":"x","lat":1,"lng":1}`, "DELETE": ""} {
			status, answer, _ := third.ask(method, "/v1/stores/s3", body, "", `If-Match: "99-u"`)
			if status != want || !strings.Contains(answer, says) {
				t.Errorf("a conditional %s: %d %s, want %d", method, status, answer, want)
			}
		}
	}
	conditional(503, "needs an upgrade")

	// The primary region is upgraded first. The old node keeps running in the other region.
	here.stop()
	upgraded := start(t, hereData, "--region", "here", "--cluster-listen", cluster)
	wrote := there.report("s3", `{"length":31}`)
	if status, body, _ := upgraded.ask("GET", "/v1/stores/s3/queue", "", wrote); status != 200 ||
		!strings.Contains(body, `"length":31`) {
		t.Errorf("a report through an old node makes %d %s", status, body)
	}
	wrote = third.report("s4", `{"wait_s":600}`)
	if status, body, _ := there.ask("GET", "/v1/stores/s4/queue", "", wrote); status != 200 ||
		!strings.Contains(body, `"length":10`) {
		t.Errorf("an old node takes a reported wait for %d %s", status, body)
	}
	conditional(412, "If-Match")
	third.stop()
	upgraded.stop()
	there.stop()
	for _, p := range []*process{here, there} {
		if log := p.stderr.String(); strings.Contains(log, "level=ERROR") {
			t.Errorf("an old node complains:\n%s", log)
		}
	}

	// Each version starts from the other's local snapshot while the database is down.
	primary.Kill()
	standby.Kill()
	for _, p := range []*process{startProgram(t, old, hereData), start(t, data)} {
		if n := p.length("s3"); n != 31 {
			t.Errorf("from a local snapshot of another version: a length of %d\n%s", n, p.stderr)
		}
		p.stop()
	}
}

// report reports a line and returns the response's token. It fails the test if the report is refused.
func (p *process) report(id, body string) string {
	p.t.Helper()
	status, answer, token := p.ask("POST", "/v1/stores/"+id+"/queue", body, "")
	if status != 200 {
		p.t.Fatalf("a report of %s: %d %s\n%s", id, status, answer, p.stderr)
	}
	return token
}
