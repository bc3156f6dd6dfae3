package textindex

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

const (
	// nearMetres is added to every distance, so that the better match wins among the stores of a neighbourhood.
	nearMetres = 1000
	// MaxRanked bounds the work for common words: a search ends after it has ranked about this many matches.
	MaxRanked = 50_000
)

// Query is one search.
type Query struct {
	Text  string
	Limit int        // at least 1
	Near  *geo.Point // nil: distance does not count
	// Start is where the scan begins. A store close to Near makes it faster.
	Start geo.Ref
	// ID returns the id of a store, and false if the store was deleted.
	ID func(geo.Ref) (shortline.StoreID, bool)
}

// Hit is a store that matches.
type Hit struct {
	Ref   geo.Ref
	score float32
	name  int // its length
	id    shortline.StoreID
}

func compareHits(a, b Hit) int {
	if order := cmp.Or(cmp.Compare(a.score, b.score), a.name-b.name); order != 0 {
		return order
	}
	return cmp.Compare(a.id, b.id)
}

// Search returns stores in which every word of the query begins a word. They are ordered by the penalty of the match
// times the distance, then by the length of the name, then by id. The only error is that of ctx.
func (x *Index) Search(ctx context.Context, q Query) ([]Hit, error) {
	s := search{Query: q, pattern: compile(q.Text), worst: math.MaxFloat32}
	if len(s.pattern.terms) == 0 {
		return nil, nil
	}
	if q.Near != nil {
		s.from = vectorOf(*q.Near)
	}
	x.mu.Lock()
	pages := x.pages
	x.mu.Unlock()
	for i := 0; i < len(pages) && s.ranked < MaxRanked && ctx.Err() == nil; i++ {
		step := i / 2 // outwards from Start: 0, -1, 1, -2, …
		if i%2 == 1 {
			step = len(pages) - 1 - step
		}
		n := (int(q.Start/pageSize) + step) % len(pages)
		s.scan(pages[n], geo.Ref(n*pageSize))
	}
	return s.best, ctx.Err()
}

// search is a Query under way.
type search struct {
	Query
	pattern *pattern
	from    vector
	best    []Hit   // in order
	worst   float32 // no greater score gets into best
	ranked  int     // matches since best is full
}

func (s *search) scan(p *page, first geo.Ref) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	wanted := s.pattern.signature
	for i := range p.entries {
		e := &p.entries[i]
		if !e.signature.covers(&wanted) {
			continue
		}
		distance := float32(nearMetres)
		if s.Near != nil {
			distance += s.from.distance(e.place)
		}
		if distance > s.worst {
			continue
		}
		text := p.text(e)
		if penalty := s.pattern.penalty(text); penalty > 0 {
			s.rank(Hit{Ref: first + geo.Ref(i), score: penalty * distance, name: bytes.IndexByte(text, endField)})
		}
	}
}

// rank keeps a hit if it is among the best so far.
func (s *search) rank(h Hit) {
	full := len(s.best) == s.Limit
	if full {
		s.ranked++
	}
	if h.score > s.worst {
		return
	}
	var exists bool
	if h.id, exists = s.ID(h.Ref); !exists || full && compareHits(h, s.best[s.Limit-1]) > 0 {
		return
	}
	at, _ := slices.BinarySearchFunc(s.best, h, compareHits)
	if s.best = slices.Insert(s.best, at, h); len(s.best) >= s.Limit {
		s.best = s.best[:s.Limit]
		s.worst = s.best[s.Limit-1].score
	}
}
