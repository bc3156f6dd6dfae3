package edge

import (
	"context"
	"encoding/binary"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/memory"
	"github.com/shortline/shortline/replication"
)

// detailsCache caches the names and addresses of stores, encoded as in responses. A store's slot points to its entry.
// An entry carries its row's rev and is used only while the record is not newer, so it is never stale. The cache is
// bounded in bytes. When full, it evicts stores that were not requested recently.
type detailsCache struct {
	catalog *Catalog
	loader  *replication.Loader
	max     int64

	hits, misses, degraded prometheus.Counter
}

func newDetailsCache(
	catalog *Catalog, source replication.Details, maxBytes int, r prometheus.Registerer,
) *detailsCache {
	d := &detailsCache{
		catalog: catalog, loader: replication.NewLoader(source, replication.LoaderConfig{Registerer: r}),
		max: int64(maxBytes),
		hits: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_details_cache_hits_total", Help: "Store details found in the node's memory.",
		}),
		misses: prometheus.NewCounter(prometheus.CounterOpts{Name: "shortline_details_cache_misses_total",
			Help: "Store details that had to be read from the database."}),
		degraded: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_nearby_degraded_total",
			Help: "Nearby answers that lacked names and addresses because the database could not be read."}),
	}
	r.MustRegister(d.hits, d.misses, d.degraded, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "shortline_details_cache_bytes", Help: "Memory of store details."}, func() float64 {
		if st := catalog.current.Load(); st != nil {
			return float64(st.details.bytes.Load())
		}
		return 0
	}))
	return d
}

// load loads the details of stores into their slots. Callers then read the slots again.
func (d *detailsCache) load(ctx context.Context, ids []shortline.StoreID) error {
	return d.loader.Load(ctx, ids, func(rows []replication.Row) {
		st := d.catalog.current.Load()
		for i := range rows {
			st.keepDetails(&rows[i], d.max)
		}
	})
}

// fetchDetails loads the missing details of the stores found. If the database cannot be read, the response goes out
// without them. It still has the locations and queues.
func (s *Server) fetchDetails(ctx context.Context, st *state, sc *scratch) {
	sc.missing = sc.missing[:0]
	for i := range sc.found {
		f := &sc.found[i]
		memory.Prefetch(unsafe.Pointer(f.record.attrs.schedule))
		if f.details = st.detailsFor(f.slot, f.record); f.details == "" {
			sc.missing = append(sc.missing, f.record.id)
		}
		if f.slot.asked.Load() == 0 { // writing every time would invalidate the cache line on other CPUs
			f.slot.asked.Store(1)
		}
	}
	s.details.hits.Add(float64(len(sc.found) - len(sc.missing)))
	if len(sc.missing) == 0 {
		return
	}
	s.details.misses.Add(float64(len(sc.missing)))
	if err := s.details.load(ctx, sc.missing); err != nil && ctx.Err() == nil {
		s.details.degraded.Inc()
		s.log.Warn("nearby answered without names and addresses", "stores", len(sc.missing), "err", err)
	}
	for i := range sc.found {
		f := &sc.found[i]
		f.details = st.detailsFor(f.slot, f.record)
	}
}

// coverDetails raises the token to cover names and addresses that are newer than memory. If that fails, it drops them.
func (s *Server) coverDetails(ctx context.Context, pos *position, sc *scratch) {
	var err error
	covered := false
	for i := range sc.found {
		f := &sc.found[i]
		if f.details == "" || detailsRevOf(f.details) == f.record.rev {
			continue
		}
		if !covered {
			ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
			err, covered = s.coverAhead(ctx, pos), true
			cancel()
		}
		if err != nil {
			f.details = ""
		}
	}
}

// detailsFor returns the slot's encoded details, or "" if they are missing or older than the record.
func (s *state) detailsFor(sl *slot, rec *record) string {
	d := s.details.text(sl)
	if d == "" || detailsRevOf(d) < rec.rev {
		return ""
	}
	return d
}

// detailsRevOf is the rev of the row that the details were read from.
func detailsRevOf(d string) uint64 {
	return binary.LittleEndian.Uint64([]byte(d[detailsRev:detailsRef]))
}

// keepDetails caches a row read from the database, unless the store's record is already newer.
func (s *state) keepDetails(row *replication.Row, bound int64) {
	ref, ok := s.lookup(row.Store.ID)
	if !ok {
		return
	}
	sl := s.slot(ref)
	if rec := sl.record.Load(); rec.attrs == nil || row.Rev < rec.rev {
		return
	}
	if text := encodeDetails(make([]byte, 0, 512), &row.Store, row.Rev, ref); text != nil {
		s.details.keep(sl, text, bound, s.slot)
	}
}

// preloadDetails caches a row of a snapshot, so the first requests need no database. It stops when the cache is full.
func (s *state) preloadDetails(ref geo.Ref, row *replication.Row) {
	text := encodeDetails(make([]byte, 0, 512), &row.Store, row.Rev, ref)
	if text != nil && !s.details.keepIfRoom(s.slot(ref), text, s.preload) {
		s.preload = 0
	}
}

// Encoded details are a header and a text. The text is a store's JSON in a nearby response with all default fields,
// split where the distance goes:
//
//	{"id":…,"name":…,"lat":…,"lng":…,"distance_m":
//	,"address":…,"open":
//
// The header holds the total length (2 bytes), the rev (8) and the slot's ref (4). Then come the end offsets of the
// name, the two coordinates and the first part (2 each).
const (
	detailsRev  = 2
	detailsRef  = detailsRev + 8
	detailsEnds = detailsRef + 4
	detailsHead = detailsEnds + 4*2
	textName    = `","name":`
	textLat     = `,"lat":`
	textLng     = `,"lng":`
	textMiddle  = `,"distance_m":`
	textAddress = `,"address":`
	textOpen    = `,"open":`
	// maxDetails is the largest length that fits in two bytes. The limits on store fields keep the text far shorter.
	maxDetails = 1<<16 - 1
)

// detailsPart is a part of encoded details. The header holds its end offset.
type detailsPart int

const (
	partName detailsPart = iota
	partLat
	partLng
	partFirst // everything before the distance
)

// detailsEnd is where a part of encoded details ends.
func detailsEnd(d string, part detailsPart) int {
	at := detailsEnds + 2*part
	return int(d[at]) | int(d[at+1])<<8
}

// encodeDetails returns the encoded form, in buffer if it fits. It returns nil if the form would be too long.
func encodeDetails(buffer []byte, store *shortline.Store, rev uint64, ref geo.Ref) []byte {
	b := append(buffer[:0], make([]byte, detailsHead)...)
	end := func(part detailsPart) { binary.LittleEndian.PutUint16(b[detailsEnds+2*part:], uint16(len(b))) }
	b = append(b, `{"id":"`...)
	b = append(b, store.ID...) // ids need no escaping
	b = appendString(append(b, textName...), store.Name)
	end(partName)
	b = appendCoordinate(append(b, textLat...), store.Lat)
	end(partLat)
	b = appendCoordinate(append(b, textLng...), store.Lng)
	end(partLng)
	b = append(b, textMiddle...)
	end(partFirst)
	b = appendAddress(append(b, textAddress...), store.Address)
	b = append(b, textOpen...)
	if len(b) > maxDetails {
		return nil
	}
	binary.LittleEndian.PutUint16(b, uint16(len(b)))
	binary.LittleEndian.PutUint64(b[detailsRev:], rev)
	binary.LittleEndian.PutUint32(b[detailsRef:], uint32(ref))
	return b
}

// detailsView holds the JSON values in encoded details.
type detailsView struct{ name, lat, lng, address string }

// viewDetails finds the values in a record's encoded details; without them, name and address are null.
func viewDetails(rec *record, d string) detailsView {
	if d == "" {
		return detailsView{"null", string(appendJSON(nil, rec.lat)), string(appendJSON(nil, rec.lng)), "null"}
	}
	name, lat, lng := detailsEnd(d, partName), detailsEnd(d, partLat), detailsEnd(d, partLng)
	return detailsView{
		name:    d[detailsHead+len(`{"id":"`)+len(rec.id)+len(textName) : name],
		lat:     d[name+len(textLat) : lat],
		lng:     d[lat+len(textLng) : lng],
		address: d[detailsEnd(d, partFirst)+len(textAddress) : len(d)-len(textOpen)],
	}
}
