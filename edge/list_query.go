package edge

import (
	"encoding/base64"
	"encoding/binary"
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

var listParameters = []string{"brand", "tag", "bbox", "changed_since", "limit", "cursor", "consistency"}

// listQuery is the parsed query of GET /v1/stores.
type listQuery struct {
	brand  string // in lower case; empty: any
	tags   []string
	box    *box  // nil: the whole Earth
	since  int64 // changed_since, in Unix milliseconds
	change bool  // whether since is set
	limit  int
	after  shortline.StoreID
	level  consistency
}

func parseList(raw string) (listQuery, error) {
	q := listQuery{limit: defaultListed}
	cursor := ""
	sent, err := parameters(raw, listParameters, "tag", func(name, value string) error {
		if name == "cursor" {
			cursor = value
		}
		return q.set(name, value)
	})
	if err == nil && sent.has("cursor") { // it depends on the filters
		q.after, err = q.parseCursor(cursor)
	}
	return q, err
}

func (q *listQuery) set(name, value string) (err error) {
	switch name {
	case "brand":
		if value == "" || len(value) > shortline.MaxTextBytes {
			return invalid(name, "must have 1 to %d bytes", shortline.MaxTextBytes)
		}
		q.brand = strings.ToLower(value)
	case "tag":
		if value == "" || len(value) > shortline.MaxTagBytes {
			return invalid(name, "must have 1 to %d bytes", shortline.MaxTagBytes)
		}
		if q.tags = append(q.tags, value); len(q.tags) > maxTagFilters {
			return malformed(name, "is given more than %d times", maxTagFilters)
		}
	case "bbox":
		var b box
		b, err = parseBox(value)
		q.box = &b
	case "changed_since":
		t, err := time.Parse(time.RFC3339, value)
		if err != nil {
			return malformed(name, "%q is not a time in RFC 3339, such as 2026-11-23T09:00:00Z", clip(value))
		}
		q.since, q.change = t.UnixMilli(), true
	case "limit":
		q.limit, err = parseWhole(name, value, 1, maxListed)
	case "consistency":
		q.level, err = parseConsistency(value)
	}
	return err
}

// filtered reports whether the query has a filter.
func (q *listQuery) filtered() bool {
	return q.brand != "" || len(q.tags) > 0 || q.box != nil || q.change
}

// fingerprint distinguishes lists with different filters.
func (q *listQuery) fingerprint() uint32 {
	h := fnv.New32a()
	parts := append([]string{q.brand, strconv.FormatBool(q.change), strconv.FormatInt(q.since, 10)}, q.tags...)
	_, _ = h.Write([]byte(strings.Join(parts, "\x00")))
	if q.box != nil {
		for _, v := range []float64{q.box.west, q.box.south, q.box.east, q.box.north} {
			_, _ = h.Write(binary.LittleEndian.AppendUint64(nil, math.Float64bits(v)))
		}
	}
	return h.Sum32()
}

// cursor returns the position after a store. It is valid only for this list.
func (q *listQuery) cursor(id shortline.StoreID) string {
	return base64.RawURLEncoding.EncodeToString(append(binary.LittleEndian.AppendUint32(nil, q.fingerprint()), id...))
}

func (q *listQuery) parseCursor(text string) (shortline.StoreID, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < 4 || strings.ContainsAny(text, "\r\n") {
		return "", malformed("cursor", "is not a cursor; send next_cursor of the page before just as it was received")
	}
	id, err := shortline.ParseStoreID(string(b[4:]))
	if err != nil {
		return "", malformed("cursor", "is not a cursor; send next_cursor of the page before just as it was received")
	}
	if binary.LittleEndian.Uint32(b) != q.fingerprint() {
		return "", malformed("cursor", "is of another list; send it with the same filters as the page before")
	}
	return id, nil
}

// passes tells whether a store, or the tombstone of one, is in the list.
func (q *listQuery) passes(rec *record, watched int64) bool {
	if rec.rev == 0 || rec.attrs == nil && !q.change || q.change && !rec.changedSince(q.since, watched) {
		return false
	}
	a := rec.attrs
	if a == nil { // the attributes of a deleted store are unknown
		return true
	}
	if q.brand != "" && a.brand != q.brand || q.box != nil && !q.box.contains(geo.Point{Lat: rec.lat, Lng: rec.lng}) {
		return false
	}
	for _, t := range q.tags {
		if !slices.Contains(a.tags, t) {
			return false
		}
	}
	return true
}

// changedSince reports whether the store may have changed at or after since. The times of changes before the state was
// watched are unknown.
func (r *record) changedSince(since, watched int64) bool {
	if r.changed == 0 {
		return since < watched
	}
	return r.changed >= since
}

func listParams() []*huma.Param {
	text := func() *huma.Schema { return &huma.Schema{Type: huma.TypeString} }
	return []*huma.Param{
		{Name: "brand", In: "query", Description: "Only stores of this brand. Case is ignored", Schema: text()},
		{Name: "tag", In: "query",
			Description: "Only stores with this tag. Repeat it to require up to 8 tags",
			Explode:     ptr(true),
			Schema:      &huma.Schema{Type: huma.TypeArray, Items: text(), MaxItems: ptr(maxTagFilters)}},
		{Name: "bbox", In: "query",
			Description: "`west,south,east,north` in degrees. " +
				"West is greater than east if the box crosses the antimeridian",
			Schema: text()},
		{Name: "changed_since", In: "query", Schema: &huma.Schema{Type: huma.TypeString, Format: "date-time"},
			Description: "Only stores that changed at or after this time. Deleted stores are listed in `deleted`. " +
				"Queue reports do not count as changes. A node knows only the changes since it started. " +
				"For an earlier time, it lists every store. " +
				"A store that no longer matches your other filters is not listed"},
		{Name: "limit", In: "query", Description: "The maximum number of stores per page. A page may have fewer",
			Schema: &huma.Schema{
				Type: huma.TypeInteger, Minimum: ptr(1.0), Maximum: ptr(float64(maxListed)), Default: defaultListed,
			}},
		{Name: "cursor", In: "query", Description: "The previous page's `next_cursor`. Keep the filters the same",
			Schema: text()},
		consistencyParam(),
	}
}
