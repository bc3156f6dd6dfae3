// Package textindex finds stores by the words of their names and addresses, while somebody types.
//
// It keeps 40 bytes and the folded text of each store, and scans them. It knows no database and no HTTP.
package textindex

import (
	"bytes"
	"math"
	"sync"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

const pageSize = 1024

// Index holds the words of stores. The zero value is empty. It is safe for concurrent use.
type Index struct {
	mu    sync.Mutex
	pages []*page // guarded by mu; only ever appended to
}

// page holds the stores of pageSize consecutive refs.
type page struct {
	mu      sync.RWMutex // guards the rest
	texts   []byte       // each ends with a zero byte
	garbage int          // bytes of texts that were replaced
	entries *[pageSize]entry
}

type entry struct {
	signature signature
	rev       uint64 // 0: no store
	place     vector
	text      uint32 // offset in the page's texts
}

// vector is a place in metres from the Earth's centre, good to a metre.
type vector struct{ x, y, z float32 }

func vectorOf(p geo.Point) vector {
	const r = float64(geo.EarthRadius)
	sinLat, cosLat := math.Sincos(p.Lat * math.Pi / 180)
	sinLng, cosLng := math.Sincos(p.Lng * math.Pi / 180)
	return vector{float32(r * cosLat * cosLng), float32(r * cosLat * sinLng), float32(r * sinLat)}
}

// distance is the length of the straight line to o.
func (v vector) distance(o vector) float32 {
	x, y, z := v.x-o.x, v.y-o.y, v.z-o.z
	return float32(math.Sqrt(float64(x*x + y*y + z*z)))
}

// Put adds or replaces a store, unless the index has that rev or a newer one.
func (x *Index) Put(ref geo.Ref, rev uint64, store *shortline.Store) {
	p := x.pageOf(ref)
	p.mu.Lock()
	defer p.mu.Unlock()
	e := &p.entries[ref%pageSize]
	if e.rev >= rev {
		return
	}
	if e.rev > 0 {
		p.garbage += len(p.text(e)) + 1
	}
	*e = entry{rev: rev, place: vectorOf(geo.Point{Lat: store.Lat, Lng: store.Lng}), text: uint32(len(p.texts))}
	p.texts = append(appendText(p.texts, store), 0)
	e.signature = signText(p.text(e))
	if p.garbage > len(p.texts)/4 {
		p.compact()
	}
}

// Rev returns the rev that the index has of a store, or 0.
func (x *Index) Rev(ref geo.Ref) uint64 {
	p := x.pageOf(ref)
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.entries[ref%pageSize].rev
}

func (x *Index) pageOf(ref geo.Ref) *page {
	x.mu.Lock()
	defer x.mu.Unlock()
	for int(ref/pageSize) >= len(x.pages) {
		x.pages = append(x.pages, &page{entries: new([pageSize]entry)})
	}
	return x.pages[ref/pageSize]
}

func (p *page) text(e *entry) []byte {
	rest := p.texts[e.text:]
	return rest[:bytes.IndexByte(rest, 0)]
}

// compact drops the texts that were replaced.
func (p *page) compact() {
	texts := make([]byte, 0, len(p.texts)-p.garbage)
	for i := range p.entries {
		if e := &p.entries[i]; e.rev > 0 {
			text := p.text(e)
			e.text = uint32(len(texts))
			texts = append(append(texts, text...), 0)
		}
	}
	p.texts, p.garbage = texts, 0
}
