package edge

import (
	"encoding/base64"
	"encoding/binary"
	"hash/fnv"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// Bounds and defaults of a nearby query.
const (
	defaultRadius geo.Metres = 5_000
	maxRadius     geo.Metres = 21_000_000 // more than half the circumference: the whole Earth
	defaultLimit             = 5
	maxLimit                 = 100
	maxTagFilters            = 8
)

// given records which of an endpoint's parameters were sent.
type given struct {
	known []string
	bits  uint32
}

func (g given) has(name string) bool { return g.bits&(1<<slices.Index(g.known, name)) != 0 }

// require rejects a query that lacks the parameter. what describes the parameter.
func (g given) require(name, what string) error {
	if g.has(name) {
		return nil
	}
	return malformed(name, "is required: %s", what)
}

// place requires lat and lng, and checks the point that they were read into.
func (g given) place(p geo.Point) error {
	return joinFaults(g.require("lat", "the latitude in degrees, such as lat=40.7580"),
		g.require("lng", "the longitude in degrees, such as lng=-73.9855"),
		shortline.CheckCoordinates("lat", p.Lat, "lng", p.Lng))
}

// parameters calls set with each decoded parameter of a raw query, in order. It rejects unknown and repeated
// parameters. Only the one named by many may repeat. It continues after a fault, so the error lists all faults.
func parameters(raw string, known []string, many string, set func(name, value string) error) (given, error) {
	g := given{known: known}
	err := eachParameter(raw, func(name, value string) error {
		i := slices.Index(known, name)
		switch {
		case i < 0 && len(known) == 0:
			return malformed(clip(name), "is not a parameter of this call; it has none")
		case i < 0:
			return malformed(clip(name), "is not a parameter of this call; there are: %s", strings.Join(known, ", "))
		case g.bits&(1<<i) != 0 && name != many:
			return malformed(name, "is given more than once")
		}
		g.bits |= 1 << i
		return set(name, value)
	})
	return g, err
}

// eachParameter is like parameters but accepts any name. It avoids the map that net/url would build, because nearby
// gets more requests than all other routes together.
func eachParameter(raw string, set func(name, value string) error) error {
	var faults []error
	for raw != "" && len(faults) < maxFaults {
		var pair string
		if pair, raw, _ = strings.Cut(raw, "&"); pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		name, badName := unescape(name)
		value, err := unescape(value)
		switch {
		case badName != nil:
			err = malformed("query", "%q is not properly encoded; encode special characters as %%XX", clip(pair))
		case err != nil:
			err = malformed(clip(name), "the value is not properly encoded; encode special characters as %%XX")
		case !utf8.ValidString(name):
			err = malformed("query", "%q is not valid UTF-8", clip(pair))
		case !utf8.ValidString(value):
			err = malformed(clip(name), "the value is not valid UTF-8")
		default:
			err = set(name, value)
		}
		if err != nil {
			faults = append(faults, err)
		}
	}
	return joinFaults(faults...)
}

func unescape(s string) (string, error) {
	if strings.IndexByte(s, '%') < 0 && strings.IndexByte(s, '+') < 0 {
		return s, nil
	}
	return url.QueryUnescape(s)
}

// clip shortens client input so that a response can quote it.
func clip(s string) string {
	if len(s) > 40 {
		return strings.ToValidUTF8(s[:40], "") + "…"
	}
	return strings.ToValidUTF8(s, "?")
}

// onlyConsistency refuses every parameter but consistency, which it returns.
func onlyConsistency(raw string) (consistency, error) {
	var level consistency
	_, err := parameters(raw, []string{"consistency"}, "", func(_, value string) (err error) {
		level, err = parseConsistency(value)
		return err
	})
	return level, err
}

// noParameters refuses every parameter.
func noParameters(raw string) error {
	_, err := parameters(raw, nil, "", nil)
	return err
}

// bare is the middleware for routes without parameters.
func bare(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		if err := noParameters(c.Request().URL.RawQuery); err != nil {
			return err
		}
		return next(c)
	}
}

// wholeNumber reads 7, 7.0 and 7e0 alike, as JSON Schema does.
func wholeNumber(text string) (int, bool) {
	if n, err := strconv.Atoi(text); err == nil {
		return n, true
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil || notDecimal(text) || v != math.Trunc(v) || math.Abs(v) > 1<<53 {
		return 0, false
	}
	return int(v), true
}

// parseWhole reads a whole number between low and high.
func parseWhole(name, value string, low, high int) (int, error) {
	n, whole := wholeNumber(value)
	switch {
	case !whole:
		return 0, malformed(name, "%q is not a whole number", clip(value))
	case n < low || n > high:
		return 0, invalid(name, "%d is not between %d and %d", n, low, high)
	}
	return n, nil
}

// ranking is the sort order of nearby.
type ranking uint8

const (
	byDistance ranking = iota
	byWait             // expected wait
	byFastest          // travel time plus expected wait
)

var rankingNames = map[string]ranking{"distance": byDistance, "wait": byWait, "fastest": byFastest}

const (
	// defaultSpeed is walking speed, in metres per second.
	defaultSpeed = 1.4
	minSpeed     = 0.1
	maxSpeed     = 100
	// farthestAt is how far in the future the parameter at may be.
	farthestAt = 14 * 24 * time.Hour
)

// nearbyParameters are the parameters of GET /v1/nearby.
var nearbyParameters = []string{"lat", "lng", "radius", "limit", "sort", "open_now", "closed", "max_wait", "tag",
	"brand", "cursor", "fields", "consistency", "at", "speed"}

// nearbyQuery is the parsed query of GET /v1/nearby.
type nearbyQuery struct {
	at        geo.Point
	radius    geo.Metres
	limit     int
	openNow   bool // only stores known to be open
	notClosed bool // only stores that are open or whose state is unknown
	maxWait   int  // seconds; -1: any
	tags      []string
	brand     string // in lower case; empty: any
	cursor    cursor
	after     bool // whether cursor is set
	fields    fieldMask
	level     consistency
	rank      ranking
	speed     float64   // metres a second
	future    time.Time // the time asked about; zero: now
}

// parseNearby reads and checks a raw query. The error names every parameter at fault.
func parseNearby(raw string, now time.Time) (nearbyQuery, error) {
	q := nearbyQuery{radius: defaultRadius, limit: defaultLimit, maxWait: -1, fields: allFields, speed: defaultSpeed}
	sortKnown := true
	sent, err := parameters(raw, nearbyParameters, "tag", func(name, value string) (err error) {
		switch name {
		case "lat":
			q.at.Lat, err = parseNumber(name, value)
		case "lng":
			q.at.Lng, err = parseNumber(name, value)
		case "radius":
			q.radius, err = parseRadius(value)
		case "limit":
			q.limit, err = parseWhole(name, value, 1, maxLimit)
		case "sort":
			if q.rank, sortKnown = rankingNames[value]; !sortKnown {
				return malformed(name, "%q is not one of distance, wait, fastest", clip(value))
			}
		case "open_now":
			q.openNow, err = parseBool(name, value)
		case "closed":
			q.notClosed, err = parseBool(name, value)
			q.notClosed = !q.notClosed
		case "max_wait":
			var whole bool
			if q.maxWait, whole = wholeNumber(value); !whole {
				return malformed(name, "%q is not a whole number of seconds", clip(value))
			}
			if q.maxWait < 0 {
				return invalid(name, "%d seconds is less than nothing", q.maxWait)
			}
		case "tag":
			if value == "" || len(value) > shortline.MaxTagBytes {
				return invalid(name, "must have 1 to %d bytes", shortline.MaxTagBytes)
			}
			if q.tags = append(q.tags, value); len(q.tags) > maxTagFilters {
				return malformed(name, "is given more than %d times", maxTagFilters)
			}
		case "brand":
			if value == "" || len(value) > shortline.MaxTextBytes {
				return invalid(name, "must have 1 to %d bytes", shortline.MaxTextBytes)
			}
			q.brand = strings.ToLower(value)
		case "cursor":
			q.after = true
			q.cursor, err = parseCursor(value)
		case "fields":
			q.fields, err = parseFields(value)
		case "consistency":
			q.level, err = parseConsistency(value)
		case "at":
			q.future, err = parseFuture(value, now)
		case "speed":
			q.speed, err = parseSpeed(value)
		}
		return err
	})
	err = joinFaults(err, sent.place(q.at))
	if sortKnown && q.rank != byFastest && sent.has("speed") {
		err = joinFaults(err, invalid("speed", "is for sort=fastest alone"))
	}
	if err == nil && q.after && q.cursor.query != q.fingerprint() {
		err = malformed("cursor",
			"is of another query; send it with the same lat, lng, radius and filters as the page before")
	}
	return q, err
}

func parseNumber(name, value string) (float64, error) {
	v, err := strconv.ParseFloat(value, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) || notDecimal(value) {
		return 0, malformed(name, "%q is not a number of degrees, such as 40.7580", clip(value))
	}
	return v + 0, nil
}

// notDecimal reports whether a number that strconv accepts uses Go-only syntax, such as 0x1p-2 or 1_000.
func notDecimal(s string) bool {
	for i := range len(s) {
		if c := s[i] | 0x20; c == 'x' || c == 'p' || s[i] == '_' {
			return true
		}
	}
	return false
}

func parseBool(name, value string) (bool, error) {
	switch strings.ToLower(value) {
	case "true", "1":
		return true, nil
	case "false", "0":
		return false, nil
	}
	return false, malformed(name, "%q is neither true nor false", clip(value))
}

// parseRadius reads metres, or a number with the unit m, km or mi.
func parseRadius(value string) (geo.Metres, error) {
	number, unit := value, geo.Metres(1)
	for _, u := range []struct {
		suffix string
		metres geo.Metres
	}{{"km", 1000}, {"mi", 1609.344}, {"m", 1}} {
		if rest, ok := strings.CutSuffix(value, u.suffix); ok {
			number, unit = rest, u.metres
			break
		}
	}
	v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || math.IsNaN(v) || notDecimal(number) {
		return 0, malformed("radius",
			"%q is not a distance: write metres, or a number with m, km or mi, such as 800, 1.5km or 2mi", clip(value))
	}
	if r := geo.Metres(v) * unit; r > 0 && r <= maxRadius {
		return r, nil
	}
	return 0, invalid("radius", "%s is not more than 0 and at most %.0f km, which is the whole Earth",
		clip(value), float64(maxRadius/1000))
}

// fieldMask says which members the stores of a nearby answer have.
type fieldMask uint16

// The members of a store in a nearby answer, in their order.
const (
	fieldID fieldMask = 1 << iota
	fieldName
	fieldLat
	fieldLng
	fieldDistance
	fieldAddress
	fieldOpen
	fieldOpensAt
	fieldClosesAt
	fieldQueue
	fieldLast
	firstExtra                  // and the other extraNames
	allFields  = firstExtra - 1 // the default without fields=
)

var fieldNames = append([]string{"id", "name", "lat", "lng", "distance_m", "address", "open", "opens_at", "closes_at",
	"queue", "last_report"}, extraNames[:]...)

func parseFields(value string) (fieldMask, error) {
	var mask fieldMask
	for name := range strings.SplitSeq(value, ",") {
		i := slices.Index(fieldNames, strings.TrimSpace(name))
		if i < 0 {
			return 0, malformed("fields", "%q is not a field; there are: %s",
				clip(name), strings.Join(fieldNames, ", "))
		}
		mask |= 1 << i
	}
	return mask, nil
}

// fingerprint distinguishes queries that differ in order or filters. limit, fields and consistency may change between
// pages.
func (q *nearbyQuery) fingerprint() uint64 {
	h := fnv.New64a()
	var b [8]byte
	for _, v := range []uint64{math.Float64bits(q.at.Lat), math.Float64bits(q.at.Lng),
		math.Float64bits(float64(q.radius)), uint64(int64(q.maxWait)),
		uint64(q.rank), math.Float64bits(q.speed), uint64(q.future.Unix())} {
		binary.LittleEndian.PutUint64(b[:], v)
		_, _ = h.Write(b[:])
	}
	_, _ = h.Write([]byte(strconv.FormatBool(q.openNow) + "\x00" + q.brand))
	for _, t := range q.tags {
		_, _ = h.Write([]byte("\x00" + t))
	}
	if q.notClosed { // only if set, so that other cursors match those of nodes without this filter
		_, _ = h.Write([]byte("\x00\x00"))
	}
	return h.Sum64()
}

// cursor marks where the next page of nearby begins. It holds the last hit's sort key, exact distance and id.
type cursor struct {
	query uint64 // the fingerprint of the query that it belongs to
	key   float64
	mark  geo.Mark
	id    shortline.StoreID
}

const (
	cursorVersion = 2
	cursorHead    = 1 + 3*8
)

func (c cursor) String() string { return string(c.appendTo(nil)) }

func (c cursor) appendTo(to []byte) []byte {
	var room [cursorHead + 64]byte
	b := append(room[:0], cursorVersion)
	b = binary.LittleEndian.AppendUint64(b, c.query)
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(c.key))
	b = binary.LittleEndian.AppendUint64(b, uint64(c.mark))
	return base64.RawURLEncoding.AppendEncode(to, append(b, c.id...))
}

func parseCursor(s string) (cursor, error) {
	bad := malformed("cursor", "is not a cursor; send next_cursor of the page before just as it was received")
	if len(s) > 130 || strings.ContainsAny(s, "\r\n") { // base64 would ignore line breaks
		return cursor{}, bad
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(b) <= cursorHead || b[0] != cursorVersion {
		return cursor{}, bad
	}
	id, err := shortline.ParseStoreID(string(b[cursorHead:]))
	key := math.Float64frombits(binary.LittleEndian.Uint64(b[9:]))
	if err != nil || !(key >= 0) {
		return cursor{}, bad
	}
	return cursor{query: binary.LittleEndian.Uint64(b[1:]), key: key,
		mark: geo.Mark(binary.LittleEndian.Uint64(b[17:])), id: id}, nil
}

// parseFuture reads the parameter at.
func parseFuture(value string, now time.Time) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, value)
	if err != nil {
		return at, malformed("at", "%q is not a time in RFC 3339, such as 2026-11-23T09:00:00Z", clip(value))
	}
	if at.Before(now.Add(-time.Minute)) || at.After(now.Add(farthestAt)) {
		return at, invalid("at", "%s is not within the next %d days; leave it out to ask for now",
			at.UTC().Format(time.RFC3339), int(farthestAt.Hours()/24))
	}
	return at.UTC(), nil
}

// parseSpeed reads the parameter speed.
func parseSpeed(value string) (float64, error) {
	v, err := strconv.ParseFloat(value, 64)
	if err != nil || math.IsNaN(v) {
		return 0, malformed("speed", "%q is not a number of metres a second, such as 1.4", clip(value))
	}
	if v < minSpeed || v > maxSpeed {
		return 0, invalid("speed", "%s is not between %v and %v metres a second",
			clip(value), minSpeed, float64(maxSpeed))
	}
	return v, nil
}
