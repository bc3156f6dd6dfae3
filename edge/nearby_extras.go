package edge

import (
	"context"
	"slices"
	"sync/atomic"
)

// extraNames are the members that a nearby answer has only if fields= names them, in the order of their bits.
var extraNames = [...]string{"brand", "tags", "hours", "phone"}

// extras has those members of one store as JSON. It is valid while the store has this record.
type extras struct {
	record *record
	values [len(extraNames)]string
}

// extrasCache keeps extras apart from details, so that plain answers do not pay for them. A store's place is its ref
// modulo the length, and it evicts the store that was there.
type extrasCache [1 << 15]atomic.Pointer[extras]

func (c *extrasCache) place(f *found) *atomic.Pointer[extras] { return &c[int(f.ref)%len(c)] }

// fetchExtras sets sc.extras, one for each store found. Those that cannot be read stay nil.
func (s *Server) fetchExtras(ctx context.Context, pos *position, sc *scratch) {
	cache := &pos.state.extras
	sc.extras, sc.missing = sc.extras[:0], sc.missing[:0]
	for i := range sc.found {
		f := &sc.found[i]
		x := cache.place(f).Load()
		if x == nil || x.record != f.record {
			x, sc.missing = nil, append(sc.missing, f.record.id)
		}
		sc.extras = append(sc.extras, x)
	}
	if len(sc.missing) == 0 {
		return
	}
	if err := s.loadExtras(ctx, pos, sc); err != nil && ctx.Err() == nil {
		s.log.Warn("nearby answered without brands, tags, hours and phones", "stores", len(sc.missing), "err", err)
	}
}

// loadExtras reads the extras of the stores in sc.missing. If a row is newer than its record, loadExtras raises the
// token to cover it and does not cache it.
func (s *Server) loadExtras(ctx context.Context, pos *position, sc *scratch) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
	defer cancel()
	rows, err := s.store.Rows(ctx, sc.missing)
	if err != nil {
		return err
	}
	covered := false
	for _, row := range rows {
		i := slices.IndexFunc(sc.found, func(f found) bool { return f.record.id == row.Store.ID })
		f, store := &sc.found[i], &row.Store
		x := &extras{record: f.record}
		for k, value := range [...]any{store.Brand, append([]string{}, store.Tags...), store.Hours, store.Phone} {
			x.values[k] = string(appendJSON(nil, value))
		}
		switch {
		case row.Rev < f.record.rev:
			continue
		case row.Rev == f.record.rev:
			pos.state.extras.place(f).Store(x)
		case !covered:
			if err := s.coverAhead(ctx, pos); err != nil {
				return err
			}
			covered = true
		}
		sc.extras[i] = x
	}
	return nil
}

// appendExtras adds members to the JSON object that b ends with. They are null if x is nil.
func appendExtras(b []byte, x *extras, fields fieldMask) []byte {
	b = b[:len(b)-1]
	for i, name := range extraNames {
		if fields&(firstExtra<<i) == 0 {
			continue
		}
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		value := "null"
		if x != nil {
			value = x.values[i]
		}
		b = append(append(append(append(b, '"'), name...), `":`...), value...)
	}
	return append(b, '}')
}
