package postgres

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication"
)

// copyDatabase copies a database by pg_dump to another name on a server.
func copyDatabase(t *testing.T, from host, name string, to host) (copied string) {
	t.Helper()
	tools, err := launch.FindPostgres("")
	check(t, err)
	copied = newDatabase(t, to)
	var said [2]bytes.Buffer
	dump, restore := tools.Command("pg_dump", "--no-owner", from.DSN(owner, name)),
		tools.Command("psql", "-qX", "-v", "ON_ERROR_STOP=1", to.DSN(owner, copied))
	dump.Stderr, restore.Stderr = &said[0], &said[1]
	if restore.Stdin, err = dump.StdoutPipe(); err != nil {
		t.Fatal(err)
	}
	check(t, restore.Start())
	if err := errors.Join(dump.Run(), restore.Wait()); err != nil {
		t.Fatalf("%v\n%s%s", err, &said[0], &said[1])
	}
	return copied
}

// A feed can follow a pg_dump copy at once, on the same server or on one with smaller xids. The copy is a new
// deployment. Tokens of the old one count as lost, and are not confused with later writes.
func TestCopyOfAnotherServer(t *testing.T) {
	p := sharedServer(t)
	name := newDatabase(t, p)
	s := openStore(t, Config{Write: p.DSN(owner, name)})
	commitAll(t, s, put("a", "A"), length("a", 1))
	conn := connect(t, p, name)
	exec(t, conn, "DO $$ BEGIN FOR i IN 1..3000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$")
	_, last := commitAll(t, s, length("a", 2))
	old, err := s.Deployment(deadline(t))
	check(t, err)
	for _, c := range []struct {
		kind   string
		change func()
	}{
		{"with changes", func() {}},
		{"pruned", func() {
			after := time.Now().Add(time.Hour)
			check(t, s.Prune(deadline(t), after, after))
		}},
		{"of a schema that did not note it", func() { exec(t, conn, "UPDATE shortline.control SET origin = NULL") }},
	} {
		kind := c.kind
		c.change()
		for where, to := range map[string]host{
			"elsewhere": startServer(t, planet.PostgresConfig{NoFsync: true}), "beside": p,
		} {
			t.Run(kind+" "+where, func(t *testing.T) {
				if where == "beside" && kind == "of a schema that did not note it" {
					t.Skip("nothing tells it, and its numbers are good")
				}
				dsn := to.DSN(owner, copyDatabase(t, p, name, to))
				for range 2 { // the second time, the origin is already recorded
					copied, err := Open(deadline(t), Config{Write: dsn})
					check(t, err)
					w := &witness{}
					f := replication.NewFeed(copied, w, replication.FeedConfig{ForkOf: func(uint64) (uint64, bool) {
						return 0, true
					}}) // as a node without a control plane
					life, stop := context.WithCancel(t.Context())
					done := make(chan error, 1)
					go func() { done <- f.Run(life) }()
					_, token := commitAll(t, copied, delta("a", 1))
					check(t, f.Wait(deadline(t), token))
					if err := f.Settle(deadline(t), last, long); !errors.Is(err, replication.ErrTokenLost) {
						t.Errorf("a token of the old server: %v", err)
					}
					id, err := copied.Deployment(deadline(t))
					check(t, err)
					if h := head(t, copied); id == old || h.Epoch != 2 {
						t.Errorf("the deployment is %s, that of the old server %s; the epoch is %d", id, old, h.Epoch)
					}
					stop()
					check(t, <-done)
					check(t, copied.Close())
				}
			})
		}
	}
}
