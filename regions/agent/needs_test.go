package agent

import (
	"testing"

	"github.com/shortline/shortline/regions"
)

// Standbys keep up when the primary raises its limits, whether they are running or start later. They can still replace
// it.
func TestStandbyAllowsWhatItsPrimaryDoes(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	w.stop(c)
	for name, value := range map[string]string{"max_connections": "60", "max_worker_processes": "11",
		"max_wal_senders": "17", "max_prepared_transactions": "3", "max_locks_per_transaction": "80"} {
		w.exec(a, "ALTER SYSTEM SET "+name+" = "+value)
	}
	w.stop(a)
	w.start(a)
	w.await(a, "started", func(s regions.DatabaseStatus) bool { return s.Role == regions.RolePrimary })
	_, err := w.all[a].ReadOnly(deadline(t), w.order(1, 1), false)
	check(t, err)
	w.exec(a, "INSERT INTO public.t VALUES (1)")
	w.start(c)
	for _, id := range []regions.ID{b, c} {
		eventually(t, string(id)+" has what the primary wrote after it was restarted", func() bool {
			s, err := w.all[id].Status(deadline(t))
			return err == nil && streams(s) && !s.Paused && w.query(id, "SELECT count(*) FROM public.t") == "1"
		})
		if got := w.query(id, "current_setting('max_connections')"); got != "60" {
			t.Errorf("%s allows %s connections", id, got)
		}
	}

	// A standby that an operator paused is left alone.
	pid := w.await(b, "streaming", streams).PID
	w.exec(b, "SELECT pg_wal_replay_pause()")
	w.exec(a, "INSERT INTO public.t VALUES (2)")
	w.await(b, "paused", func(s regions.DatabaseStatus) bool { return s.Paused })

	w.stop(a)
	_, err = w.all[b].Detach(deadline(t), w.order(2, 1))
	check(t, err)
	_, err = w.all[b].Promote(deadline(t), w.order(2, 1), 2)
	check(t, err)
	if s := w.await(b, "primary", isPrimary); s.PID != pid {
		t.Error("a standby that was paused by hand was restarted")
	}
}
