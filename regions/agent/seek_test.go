package agent

import (
	"os"
	"testing"

	"github.com/shortline/shortline/regions"
)

// A region that has lost its disk copies the current primary, whatever its original flags say.
func TestEmptyRegion(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	ctx := deadline(t)
	lose := func(id regions.ID) {
		w.stop(id)
		check(t, os.RemoveAll(w.cfg[id].Dir))
	}
	ofB := func(s regions.DatabaseStatus) bool { return streams(s) && s.Upstream == b }
	_, err := w.all[b].Detach(ctx, w.order(2, 1))
	check(t, err)
	lose(a)
	_, err = w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	check(t, w.tryAs(b, "shortline_writer", "INSERT INTO public.t VALUES (1)"))

	lose(c) // its flags say to copy a
	w.start(c)
	w.await(c, "streaming from b", ofB)
	w.start(a) // its flags say to create a database
	w.await(a, "streaming from b", ofB)

	// Only the data folder is lost.
	w.stop(a)
	check(t, os.RemoveAll(w.cfg[a].Dir+"/data"))
	w.start(a)
	w.await(a, "streaming from b", ofB)

	// No peer answers for a while.
	w.stop(b)
	w.stop(c)
	lose(a)
	w.start(a)
	w.await(a, "primary", isPrimary)
	w.start(c)
	w.await(a, "waiting for a primary", func(s regions.DatabaseStatus) bool { return s.Role == regions.RoleRejoin })
	w.start(b)
	w.await(a, "streaming from b", ofB)
	eventually(t, "a has what counts", func() bool {
		return w.query(a, "SELECT string_agg(i::text, ',') FROM public.t") == "1"
	})
}

// An agent still starts after its source region and its initial SQL file were removed. Its server no longer keeps WAL
// for that region.
func TestRemovedRegion(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	w.startAll()
	a, b, c := w.ids[0], w.ids[1], w.ids[2]
	slots := func() string {
		return w.query(b, "SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots")
	}
	eventually(t, "b keeps log for both", func() bool { return slots() == "a_region c_region" })
	ctx := deadline(t)
	_, err := w.all[b].Detach(ctx, w.order(2, 1))
	check(t, err)
	w.stop(a)
	_, err = w.all[b].Promote(ctx, w.order(2, 1), 2)
	check(t, err)
	w.stop(b)
	w.start(b, func(cfg *Config) {
		cfg.Peers = map[regions.ID]string{c: w.addr[c]}
		cfg.Init = Init{From: a, SQLErr: os.ErrNotExist}
	})
	w.await(b, "there", func(s regions.DatabaseStatus) bool { return s.Role == regions.RolePrimary })
	eventually(t, "b keeps log for c alone", func() bool { return slots() == "c_region" })
}
