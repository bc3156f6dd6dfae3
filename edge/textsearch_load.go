package edge

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/textindex"
	"github.com/shortline/shortline/replication"
)

// storeWords is the text index of a state. The first search creates it, and from then on the feed puts every change
// into it. Searches that wait for it take turns to read the other stores from the database.
//
// A million stores take about 110 MB, which shortline plan does not count, and over ten seconds to load. A search that
// cannot wait that long gets 503.
type storeWords struct {
	textindex.Index
	complete atomic.Bool

	turn    chan struct{}     // holds one element while a search loads; guards the rest
	after   shortline.StoreID // the last store that was listed
	listed  bool
	checked int // pages of slots that the index is known to cover
}

// loadWords returns the complete index. If the caller leaves or time runs out, the next search goes on from there.
func (s *Server) loadWords(ctx context.Context, st *state) (*storeWords, error) {
	if st.words.Load() == nil {
		st.words.CompareAndSwap(nil, &storeWords{turn: make(chan struct{}, 1), listed: s.lister == nil})
	}
	w, late := st.words.Load(), time.After(max(s.cfg.ReadLimit, s.cfg.WriteHold))
	for !w.complete.Load() {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-late:
			return nil, &apiError{kind: kindTimeout, retryAfter: time.Second,
				detail: "this node is still reading the names of its stores; try again"}
		case w.turn <- struct{}{}:
			if err := s.loadSomeWords(ctx, st, w); err != nil {
				return nil, storeUnavailable(err)
			}
		}
	}
	return w, nil
}

// loadSomeWords takes one step and gives the turn back. It lists all stores first, which is fastest. Then it reads
// those that are still missing: a database that restarts may be behind memory for a while.
func (s *Server) loadSomeWords(ctx context.Context, st *state, w *storeWords) error {
	defer func() { <-w.turn }()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.ReadLimit) // each keystroke cancels a search
	defer cancel()
	switch {
	case !w.listed:
		rows, err := s.lister.Snapshot(ctx, w.after, pageSize)
		if err != nil {
			return err
		}
		w.putRows(st, rows)
		if w.listed = len(rows) < pageSize; !w.listed {
			w.after = rows[pageSize-1].Store.ID
		}
	case w.checked == len(*st.pages.Load()):
		w.complete.Store(true)
	default:
		if ids := w.missing(st); len(ids) > 0 {
			rows, err := s.store.Rows(ctx, ids)
			if err != nil {
				return err
			}
			if w.putRows(st, rows); len(w.missing(st)) >= len(ids) {
				return errors.New("the database lacks stores that memory has")
			}
			return nil
		}
		w.checked++
	}
	return nil
}

// putRows indexes rows of the database. One that is ahead of memory gets memory's rev, so the feed replaces it.
func (w *storeWords) putRows(st *state, rows []replication.Row) {
	for i := range rows {
		if ref, ok := st.lookup(rows[i].Store.ID); ok {
			w.Put(ref, min(rows[i].Rev, st.record(ref).rev), &rows[i].Store) // a tombstone has no words
		}
	}
}

// missing returns the stores of the first unchecked page that are absent from the index, or stale there.
func (w *storeWords) missing(st *state) (ids []shortline.StoreID) {
	for i := range pageSize {
		ref := geo.Ref(w.checked*pageSize + i)
		if rec := st.record(ref); rec != nil && rec.attrs != nil && w.Rev(ref) < rec.rev {
			ids = append(ids, rec.id)
		}
	}
	return ids
}
