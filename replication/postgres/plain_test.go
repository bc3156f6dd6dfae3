package postgres

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication"
)

// The store works on a server whose WAL functions fail, as on some managed services.
func TestServerThatHidesItsLog(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	check(t, err)
	t.Cleanup(func() { check(t, log.Close()) })
	p := startServer(t, planet.PostgresConfig{NoFsync: true, Output: log})
	name := newDatabase(t, p)
	admin := connect(t, p, name)
	for _, f := range []string{"pg_current_wal_insert_lsn", "pg_last_wal_receive_lsn", "pg_last_wal_replay_lsn",
		"pg_last_xact_replay_timestamp", "pg_current_wal_lsn"} {
		exec(t, admin, "REVOKE EXECUTE ON FUNCTION "+f+" FROM PUBLIC")
	}
	s := openStore(t, Config{Write: p.DSN(owner, name)})
	if _, err := Inspect(deadline(t), p.DSN(owner, name)); err != nil {
		t.Errorf("inspect: %v", err)
	}
	exec(t, admin, "DO $$ BEGIN RAISE LOG 'opened'; END $$")
	w := &witness{}
	f := replication.NewFeed(s, w, replication.FeedConfig{})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- f.Run(ctx) }()
	for i := range 3 {
		_, token := commitAll(t, s, put("a", "A"), length("a", i))
		check(t, f.Wait(deadline(t), token))
	}
	check(t, f.Latest(deadline(t), long))
	stop()
	check(t, <-done)
	if w.revs["a"] != 3 {
		t.Errorf("the queue has come to rev %d, want 3", w.revs["a"])
	}
	_, _ = s.Await(deadline(t), 0, 0) // these two fail without querying the server
	_, _ = s.Lag(deadline(t))
	check(t, p.StopFast())
	said, err := os.ReadFile(log.Name())
	check(t, err)
	if _, since, ok := strings.Cut(string(said), "opened"); !ok || strings.Contains(since, "permission denied") {
		t.Errorf("it goes on to ask for the log, %d times", strings.Count(since, "permission denied"))
	}
}
