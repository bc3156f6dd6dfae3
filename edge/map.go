package edge

import (
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/insight"
)

const (
	// defaultMapStores and maxMapStores bound the stores of a map.
	defaultMapStores = 30_000
	maxMapStores     = 100_000
	// mapLooks is how many stores may be scanned for each that may be returned. The scan covers a circle around the
	// box.
	mapLooks = 8
)

// MapAnswer is the response to GET /v1/map. It has the stores in columns, which suit maps and take a third of the size
// of objects.
type MapAnswer struct {
	Region   string    `json:"region" doc:"The region that answered"`
	AsOf     time.Time `json:"as_of" doc:"The answer holds all that was committed up to then"`
	Complete bool      `json:"complete" doc:"false if there are more stores than limit. Then none is listed: use a smaller bbox or /v1/heatmap"`
	IDs      []string  `json:"ids" doc:"The nth entries of all lists belong to one store. Stores are not sorted"`
	Lat      []float64 `json:"lat" doc:"Degrees, rounded to five decimals (a metre)"`
	Lng      []float64 `json:"lng" doc:"Longitudes, rounded like lat"`
	WaitS    []*int    `json:"wait_s" doc:"Expected wait now, in seconds; null if unknown or the store is closed"`
	Usual    []bool    `json:"usual" doc:"Whether the wait is just the usual one for this hour, without a report"`
	Open     []*bool   `json:"open" doc:"Whether it is open now; null where nobody can tell"`
}

func parseMap(raw string) (box, int, consistency, error) {
	return parseBoxQuery(raw, "limit", 1, maxMapStores, defaultMapStores)
}

// circle returns a circle around the box: its centre, and a radius that reaches at least the farthest point.
func (b *box) circle() (geo.Point, geo.Metres) {
	width := b.east - b.west
	if width < 0 {
		width += 360
	}
	centre := geo.Point{Lat: (b.south + b.north) / 2, Lng: wrapLongitude(b.west + width/2)}
	if width > 180 {
		return centre, maxRadius
	}
	// The farthest point is a corner. Along a parallel, the distance grows with the difference in longitude. Along a
	// meridian at most 90 degrees away, it is greatest at one end.
	east := wrapLongitude(centre.Lng + width/2)
	return centre, max(geo.Distance(centre, geo.Point{Lat: b.south, Lng: east}),
		geo.Distance(centre, geo.Point{Lat: b.north, Lng: east})) + 1
}

func wrapLongitude(lng float64) float64 {
	if lng > 180 {
		return lng - 360
	}
	return lng
}

// inBox returns the stores in the box. complete is false if there are more than limit, or too many around the box.
func (s *state) inBox(b *box, limit int) (stores []*slot, complete bool) {
	centre, radius := b.circle()
	looks := 0
	complete = true
	s.index.Nearby(centre, geo.Search{Within: radius}, func(hit geo.Hit) bool {
		sl := s.slot(hit.Ref)
		looks++
		if rec := sl.record.Load(); rec.attrs != nil && b.contains(geo.Point{Lat: rec.lat, Lng: rec.lng}) {
			stores = append(stores, sl)
		}
		complete = len(stores) <= limit && looks <= mapLooks*limit
		return complete
	})
	return stores, complete
}

// getMap answers GET /v1/map. It writes JSON by hand, because an encoder would cost more than the search.
func (s *Server) getMap(c echo.Context) error {
	r := c.Request()
	b, limit, level, err := parseMap(r.URL.RawQuery)
	if err != nil {
		return err
	}
	pos, err := s.read(r, level)
	if err != nil {
		return err
	}
	release, err := s.takeLongSearch(r.Context())
	if err != nil {
		return err
	}
	stores, complete := pos.state.inBox(&b, limit)
	release()
	if !complete {
		stores = nil
	}
	body := s.writeMap(stores, complete, pos.applied.At)
	s.cover(&pos)
	h := c.Response().Header()
	h["Content-Type"], h["Cache-Control"] = jsonHeader, noStoreHeader
	h.Set(headerToken, pos.token)
	c.Response().WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	_, err = c.Response().Write(body)
	return err
}

func (s *Server) writeMap(stores []*slot, complete bool, at time.Time) []byte {
	now := s.now()
	out := make([]byte, 0, 200+64*len(stores))
	out = append(out, `{"region":"`...)
	out = append(out, s.cfg.Region...) // like an id, a region name needs no escaping
	out = append(out, `","as_of":"`...)
	out = at.UTC().AppendFormat(out, time.RFC3339Nano)
	out = append(out, `","complete":`...)
	out = strconv.AppendBool(out, complete)
	records := make([]*record, 0, len(stores))
	waits := make([]int, 0, len(stores))
	usual := make([]bool, 0, len(stores))
	open := make([]*opening, 0, len(stores))
	for _, sl := range stores {
		rec := sl.record.Load()
		if rec.attrs == nil { // deleted meanwhile
			continue
		}
		o, wait := sl.opening(rec.attrs, now), -1
		l := sl.line(rec.attrs, sl.live(), o, now)
		if l.known() {
			wait = l.waitS
		}
		records, waits, usual, open = append(records, rec), append(waits, wait),
			append(usual, l.Basis == insight.UsualAlone), append(open, o)
	}
	column := func(name string, entry func(i int)) {
		out = append(append(append(out, `,"`...), name...), `":[`...)
		for i := range records {
			if i > 0 {
				out = append(out, ',')
			}
			entry(i)
		}
		out = append(out, ']')
	}
	column("ids", func(i int) { out = append(append(append(out, '"'), records[i].id...), '"') })
	column("lat", func(i int) { out = appendDegrees(out, records[i].lat) })
	column("lng", func(i int) { out = appendDegrees(out, records[i].lng) })
	column("wait_s", func(i int) {
		if waits[i] < 0 {
			out = append(out, "null"...)
			return
		}
		out = strconv.AppendInt(out, int64(waits[i]), 10)
	})
	column("usual", func(i int) { out = strconv.AppendBool(out, usual[i]) })
	column("open", func(i int) { out = append(out, open[i].open...) })
	return append(out, "}\n"...)
}

// appendDegrees writes a coordinate with five decimals at most.
func appendDegrees(out []byte, v float64) []byte {
	out = strconv.AppendFloat(out, v, 'f', 5, 64)
	for out[len(out)-1] == '0' {
		out = out[:len(out)-1]
	}
	if out[len(out)-1] == '.' {
		out = out[:len(out)-1]
	}
	return out
}
