package almanac

import (
	_ "embed"
	"math"
	"slices"
	"strings"
	"sync"
)

// countriesText has one line for each country. An indented line continues the previous one. A line has the two-letter
// and three-letter codes, then the names in English, in the country's own languages, and in those of Western Europe.
// The names come from the Unicode CLDR (see NOTICE), plus some in common use.
//
//go:embed countries.txt
var countriesText string

// countryNames maps folded codes and names to the country's code.
var countryNames = sync.OnceValue(func() map[string]string {
	all := map[string]string{"uk": "GB", "el": "GR"} // the EU's codes
	country := ""
	for line := range strings.Lines(countriesText) {
		names := strings.TrimSpace(line)
		if line[0] != ' ' {
			country = line[:2]
			all[fold(country)], all[fold(line[3:6])] = country, country
			names = line[7:]
		}
		for name := range strings.SplitSeq(names, ";") {
			if name = fold(name); name != "" {
				all[name] = country
			}
		}
	}
	return all
})

// CountryNamed returns the ISO 3166 code of a country, or "" if the name is unknown. It accepts a code, or a name in
// English, the country's own language or a language of Western Europe. Kosovo is XK.
func CountryNamed(name string) string {
	return countryNames()[fold(name)]
}

// Country returns the ISO 3166 code (two capitals) of the country at a place, or "" at sea. Borders are accurate to
// about 100 m, so close to one it may return the neighbour. Kosovo counts as RS.
func Country(lat, lng float64) string { return countryIn(Zone(lat, lng), lat, lng) }

// countryIn returns the country of a place in a zone. Each zone lies in one country, except that northern Vietnam uses
// Bangkok's zone. Laos lies between the two.
func countryIn(zone string, lat, lng float64) string {
	if zone == "Asia/Bangkok" && (lat > 19 && lng > 101.7 || lat > 16.5 && lng > 104.9) {
		return "VN"
	}
	return zoneCountries()[zone]
}

// nearBorder is how far a place may lie beyond a border before it counts as abroad. Many coordinates only locate the
// town.
const nearBorder = 5000.0 // metres

// InCountry reports whether a place lies in a country, up to 5 km beyond its border, or in a territory that the country
// owns or controls. A false result is worth a warning.
func InCountry(lat, lng float64, country string) bool {
	if holds(country, lat, lng) {
		return true
	}
	for _, metres := range []float64{nearBorder / 2, nearBorder} {
		for i := range 8 {
			sin, cos := math.Sincos(float64(i) * math.Pi / 4)
			north := metres / 111_195 * cos
			east := metres / 111_195 * sin / max(0.01, math.Cos(lat*math.Pi/180))
			if holds(country, lat+north, math.Remainder(lng+east, 360)) {
				return true
			}
		}
	}
	return false
}

// territories have their own codes, but addresses there may name the country that owns or controls them.
var territories = map[string]string{
	"AU": "CC CX HM NF", "CN": "HK MO TW", "DK": "FO GL", "FI": "AX", "FR": "BL GF GP MF MQ NC PF PM RE TF WF YT",
	"GB": "AI BM FK GG GI GS IM IO JE KY MS PN SH TC VG", "IL": "PS", "MA": "EH", "NL": "AW BQ CW SX", "NO": "BV SJ",
	"NZ": "CK NU TK", "RU": "Europe/Simferopol", "TR": "Asia/Famagusta", "US": "AS GU MP PR UM VI", "XK": "RS",
}

func holds(country string, lat, lng float64) bool {
	zone := Zone(lat, lng)
	at := countryIn(zone, lat, lng)
	if at == "" || at == country {
		return at != ""
	}
	more := strings.Fields(territories[country])
	return slices.Contains(more, at) || slices.Contains(more, zone)
}
