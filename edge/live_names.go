package edge

import (
	"context"
	"slices"

	"github.com/shortline/shortline"
)

// Snapshots take names from the details cache. They are written under a shard's lock, so names are loaded before.

// unnamed returns those of the stores whose names are not in memory.
func (h *liveHub) unnamed(ids []shortline.StoreID) (missing []shortline.StoreID) {
	st := h.catalog.current.Load()
	for _, id := range ids {
		if sl, rec, ok := st.find(id); ok && st.detailsFor(sl, rec) == "" {
			missing = append(missing, id)
		}
	}
	return missing
}

// loadNames brings names into memory. It may wait for the database, until the loader's timeout.
func (h *liveHub) loadNames(ids []shortline.StoreID) {
	if missing := h.unnamed(ids); len(missing) > 0 {
		if err := h.details.load(context.Background(), missing); err != nil {
			h.log.Debug("a live snapshot lacks names", "stores", len(missing), "err", err)
		}
	}
}

// appendName ends a store of a snapshot with its name, which is null if it is not in memory.
func (h *liveHub) appendName(b []byte, id shortline.StoreID) []byte {
	st, name := h.catalog.current.Load(), "null"
	if sl, rec, ok := st.find(id); ok {
		name = viewDetails(rec, st.detailsFor(sl, rec)).name
	}
	return append(append(append(b, `,"name":`...), name...), '}')
}

// awaitsNamesLocked tells whether the next snapshot of an area must wait for names. It loads them in the background,
// once for each set of members, and then has the area refreshed.
func (s *liveShard) awaitsNamesLocked(c *liveConn, members []areaMember) bool {
	a, ids := c.extra.area, memberIDs(members)
	if a.loading {
		return true
	}
	if slices.Equal(ids, a.loaded) || len(s.hub.unnamed(ids)) == 0 {
		a.loaded = nil
		return false
	}
	a.loading = true
	s.hub.talks.Go(func() {
		s.hub.loadNames(ids)
		s.mu.Lock()
		defer s.mu.Unlock()
		a.loading, a.loaded, a.dirty = false, ids, true
		s.enqueueLocked(c)
	})
	return true
}

func memberIDs(members []areaMember) []shortline.StoreID {
	ids := make([]shortline.StoreID, len(members))
	for i, m := range members {
		ids[i] = m.id
	}
	return ids
}
