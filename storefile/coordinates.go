package storefile

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/shortline/shortline"
)

// axis is one of the two coordinates.
type axis struct {
	name     string
	most     float64
	positive string // the letters of the hemispheres
	negative string
}

var (
	latitude  = axis{name: "latitude", most: 90, positive: "N", negative: "S"}
	longitude = axis{name: "longitude", most: 180, positive: "E", negative: "W"}
)

// plainSigns normalises the symbols that people and spreadsheets use in numbers.
var plainSigns = strings.NewReplacer(
	"−", "-", "–", "-", "—", "-", "‐", "-", "‑", "-", "﹣", "-", "－", "-", "＋", "+", "．", ".", "，", ",",
	"º", "°", "˚", "°", "′", "'", "’", "'", "‘", "'", "´", "'", "`", "'", "″", `"`, "”", `"`, "“", `"`,
	"\u00a0", " ", "\u202f", " ", "\u2009", " ", "\u2007", " ", "\u200b", "", "\ufeff", "",
)

// plainNumber writes the digits and signs of a number in ASCII.
func plainNumber(s string) string {
	for i := range len(s) {
		if s[i] >= 0x80 || s[i] == '\'' || s[i] == '`' {
			return strings.TrimSpace(strings.Map(func(r rune) rune {
				if r >= '０' && r <= '９' {
					return r - '０' + '0'
				}
				return r
			}, strings.ReplaceAll(plainSigns.Replace(s), "''", `"`)))
		}
	}
	return s
}

// parseDecimal reads a number as programs write it.
func parseDecimal(s string) (float64, bool) {
	n, err := strconv.ParseFloat(s, 64)
	return n, err == nil && strings.Trim(s, "0123456789+-.eE") == "" // not NaN, Inf or hexadecimal
}

var (
	sexagesim = regexp.MustCompile(`^([+-]?)\s*([0-9]+)\s*[°dD: ]\s*([0-9]+(?:[.,][0-9]+)?)` +
		`(?:\s*(?:$|'$|[': ]\s*([0-9]+(?:[.,][0-9]+)?)\s*"?))?$`)
	bracketed = regexp.MustCompile(`^\(([0-9.,]+)\)$`)
	grouped   = regexp.MustCompile(`^[+-]?[0-9]{1,3}([.,' ][0-9]{3}){2,}([.,][0-9]+)?$`)
)

// degrees reads one coordinate as people write it: 47.3769, 47,3769, 47.3769° N, N 47°22'36.8", 47 22.61, -71.08,
// (71.08). A comma is always a decimal comma, because no coordinate reaches a thousand. On failure, detail gives the
// reason. A value out of range is returned unchanged.
func (a axis) degrees(text string) (n float64, detail string) {
	if n, ok := parseDecimal(text); ok {
		return n, ""
	}
	s := strings.TrimPrefix(plainNumber(text), "'")
	if n, ok := parseDecimal(strings.Replace(s, ",", ".", 1)); ok {
		return n, ""
	}
	if m := bracketed.FindStringSubmatch(s); m != nil {
		s = "-" + m[1]
	} else if len(s) > 1 && s[len(s)-1] == '-' {
		s = "-" + s[:len(s)-1]
	}
	if n, ok := parseDecimal(strings.Replace(s, ",", ".", 1)); ok {
		return n, ""
	}
	if grouped.MatchString(s) {
		return 0, fmt.Sprintf("%q has thousands, so it is no %s in degrees: either a spreadsheet has taken the "+
			"decimal "+
			"point for a thousands sign, or the place is in metres of a map projection; save it as degrees such as "+
			"48.8566",
			cut(text, 40), a.name)
	}
	none := fmt.Sprintf("%q is not a decimal number such as 48.8566", cut(text, 40))
	side, s := hemisphere(s)
	switch {
	case side == "O":
		return 0, fmt.Sprintf("%q: O is east in German and west in French, Spanish and Italian; write E or W, or a "+
			"sign",
			cut(text, 40))
	case side != "" && !strings.Contains(a.positive+a.negative, side):
		return 0, fmt.Sprintf("%q is no %s; are latitude and longitude in each other's columns?", cut(text, 40), a.name)
	}
	n, ok := sixtieths(s)
	if !ok || side != "" && math.Signbit(n) {
		return 0, none
	}
	if side == a.negative && side != "" {
		n = -n
	}
	return n, ""
}

// hemisphere splits off the letter before or after a coordinate.
func hemisphere(s string) (letter, rest string) {
	if s == "" {
		return "", s
	}
	for _, at := range []int{0, len(s) - 1} {
		if c := strings.ToUpper(s[at : at+1]); strings.Contains("NSEWO", c) {
			return c, strings.TrimSpace(s[:at] + s[at+1:])
		}
	}
	return "", s
}

// sixtieths reads degrees with or without minutes and seconds.
func sixtieths(s string) (float64, bool) {
	if n, ok := parseDecimal(strings.Replace(strings.TrimSpace(strings.TrimSuffix(s, "°")), ",", ".", 1)); ok {
		return n, true
	}
	m := sexagesim.FindStringSubmatch(s)
	if m == nil {
		return 0, false
	}
	var part [3]float64
	for i, p := range m[2:] {
		if p != "" {
			part[i], _ = strconv.ParseFloat(strings.Replace(p, ",", ".", 1), 64)
		}
	}
	if part[1] >= 60 || part[2] >= 60 || m[4] != "" && part[1] != math.Trunc(part[1]) {
		return 0, false
	}
	n := part[0] + part[1]/60 + part[2]/3600
	if m[1] == "-" {
		n = -n
	}
	return math.Round(n*1e7) / 1e7, true
}

var (
	wktPoint = regexp.MustCompile(`(?i)^(?:SRID=(\d+);)?\s*POINT\s*Z?M?\s*` +
		`\(\s*([-+0-9.eE]+)\s+([-+0-9.eE]+)[-+0-9.eE\s]*\)$`)
	mapPin    = regexp.MustCompile(`!3d(-?[0-9.]+)!4d(-?[0-9.]+)`)
	mapCentre = regexp.MustCompile(`(?:@|geo:|(?:[?&](?:q|query|ll|center|destination|daddr|mlat)=(?:loc:)?))` +
		`(-?[0-9]+\.[0-9]+)(?:,|%2C|&mlon=)\s*(-?[0-9]+\.[0-9]+)`)
	comma2   = regexp.MustCompile(`^([^,;|/]*[^,;|/\s])\s*[,;|/]\s*([^,;|/]+)$`)
	comma4   = regexp.MustCompile(`^([+-]?[0-9]+,[0-9]+)(?:\s*[,;|/]\s*|\s+)([+-]?[0-9]+,[0-9]+)$`)
	blank2   = regexp.MustCompile(`^([+-]?[0-9]+\.[0-9]+)\s+([+-]?[0-9]+\.[0-9]+)$`)
	lettered = regexp.MustCompile(`(?i)^(.*[0-9°'"]\s*[NSEW])\s*[,;]?\s*([0-9].*[NSEW])$|` +
		`^([NSEW]\s*[0-9].*?)\s*[,;]?\s*([NSEW]\s*[0-9].*)$`)
)

// readPair reads both coordinates from one text: "47.3769, 8.5417", "POINT(8.5417 47.3769)" or a map URL. Latitude
// comes first, except in POINT or when hemisphere letters say otherwise.
func readPair(text string) (p point, detail string) {
	s := plainNumber(text)
	none := fmt.Sprintf("%q is not a place such as 48.8566, 2.3522", cut(text, 60))
	if m := wktPoint.FindStringSubmatch(s); m != nil {
		if m[1] != "" && m[1] != "4326" {
			return p, fmt.Sprintf("%q is in the coordinate system EPSG:%s; export the file in WGS 84 (EPSG:4326)",
				cut(text, 60), m[1])
		}
		return pairOf(m[3], m[2], none)
	}
	for _, re := range []*regexp.Regexp{mapPin, mapCentre} {
		if m := re.FindStringSubmatch(text); m != nil {
			return pairOf(m[1], m[2], none)
		}
	}
	if n := len(s); n > 1 && (s[0] == '(' && s[n-1] == ')') {
		s = strings.TrimSpace(s[1 : n-1])
	}
	if m := lettered.FindStringSubmatch(s); m != nil {
		first, second := m[1]+m[3], m[2]+m[4]
		if strings.ContainsAny(strings.ToUpper(first), "EW") {
			first, second = second, first
		}
		return pairOf(first, second, none)
	}
	for _, re := range []*regexp.Regexp{comma4, comma2, blank2} {
		if m := re.FindStringSubmatch(s); m != nil {
			return pairOf(m[1], m[2], none)
		}
	}
	return p, none
}

func pairOf(lat, lng, none string) (p point, detail string) {
	var d1, d2 string
	p.lat, d1 = latitude.degrees(lat)
	p.lng, d2 = longitude.degrees(lng)
	if d1 != "" || d2 != "" {
		return point{}, none
	}
	return p, ""
}

// projected names the map projection of coordinates that are far too large to be degrees, or returns "".
func projected(lat, lng float64) string {
	within := func(x, y, x0, x1, y0, y1 float64) bool { return x >= x0 && x <= x1 && y >= y0 && y <= y1 }
	if max(math.Abs(lat), math.Abs(lng)) < 10_000 {
		return ""
	}
	for _, p := range [][2]float64{{lng, lat}, {lat, lng}} { // east and north, in either order
		x, y := p[0], p[1]
		switch {
		case within(x, y, 2_450_000, 2_850_000, 1_050_000, 1_320_000):
			return "Swiss coordinates (LV95, EPSG:2056)"
		case within(x, y, 450_000, 850_000, 50_000, 320_000):
			return "Swiss (LV03, EPSG:21781) or British coordinates (EPSG:27700)"
		case within(x, y, 0, 700_000, 0, 1_300_000):
			return "British coordinates (EPSG:27700)"
		}
	}
	if math.Abs(lat) <= 20_100_000 && math.Abs(lng) <= 20_100_000 {
		return "metres of a map projection such as web Mercator (EPSG:3857) or UTM"
	}
	return ""
}

// checkPlace explains why coordinates cannot be degrees, or returns nil.
func checkPlace(p point) []shortline.FieldError {
	if p.lat >= -90 && p.lat <= 90 && p.lng >= -180 && p.lng <= 180 {
		return nil
	}
	if system := projected(p.lat, p.lng); system != "" {
		detail := fmt.Sprintf("%s, %s are no degrees but look like %s; export the file in WGS 84 (EPSG:4326)",
			strconv.FormatFloat(p.lat, 'f', -1, 64), strconv.FormatFloat(p.lng, 'f', -1, 64), system)
		return []shortline.FieldError{{Field: fields[fieldLat].path, Detail: detail}}
	}
	f, n := fieldLat, p.lat
	if math.Abs(n) <= 360 {
		f, n = fieldLng, p.lng
	}
	if math.Abs(n) <= 360 {
		return nil // Validate reports it
	}
	detail := fmt.Sprintf("%v is far beyond any place; has a spreadsheet moved its decimal point?", n)
	return []shortline.FieldError{{Field: fields[f].path, Detail: detail}}
}
