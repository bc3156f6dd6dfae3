package almanac

import (
	_ "embed"
	"regexp"
	"strings"
	"sync"

	"github.com/shortline/shortline"
)

// zonesText has one line for each zone of a real place: the country, then the zone. It is the table zone.tab of the
// IANA time zone database, release 2025b, without coordinates and comments. It is in the public domain.
//
//go:embed zones.txt
var zonesText string

// oldZonesText has the other names of places in that database, such as US/Eastern.
//
//go:embed zones_old.txt
var oldZonesText string

// windowsText maps each Windows zone name to the zone in the country that it is named after. It comes from the Unicode
// CLDR 48 (see NOTICE).
//
//go:embed zones_windows.txt
var windowsText string

// zoneCountries has the country of each zone of a real place.
var zoneCountries = sync.OnceValue(func() map[string]string {
	all := make(map[string]string, 512)
	for line := range strings.Lines(zonesText) {
		country, zone, _ := strings.Cut(strings.TrimSpace(line), " ")
		all[zone] = country
	}
	return all
})

// ZoneOf returns a store's IANA time zone. derived is true if the zone comes from the store's coordinates.
//
// The zone of a real place is taken as given: "Europe/Berlin", "US/Eastern". The coordinates decide if the store gives
// no zone, or only an offset, an abbreviation or a Windows name: "+02:00", "EST", "CET", "Eastern Standard Time". These
// say little about daylight saving or the country. The same goes for "UTC": programs fill it in as a default, and if it
// really is the local time, the derived zone agrees. If the coordinates have no zone, such names are taken literally.
//
// It takes less than a microsecond if the store names its zone, and otherwise as long as Zone.
func ZoneOf(s *shortline.Store) (zone string, derived bool) {
	if _, ok := zoneCountries()[s.Timezone]; ok {
		return s.Timezone, false
	}
	own := readZone(s.Timezone)
	if own.real {
		return own.name, false
	}
	if zone = Zone(s.Lat, s.Lng); zone != "" {
		return zone, true
	}
	if _, err := shortline.LoadTimezone(s.Timezone); err == nil {
		return s.Timezone, false
	}
	return own.name, false
}

// ZoneNamed returns the IANA time zone that a text means: "(UTC+01:00) Europe/Berlin", "america/new york", "GMT
// Standard Time", "PST", "+02:00". ok is false if the text is not a zone. zone is "" for an offset without a zone of
// its own, such as "+05:30". Then the coordinates must decide.
//
// Prefer ZoneOf if the place is known: "MST" means different times in Phoenix and Denver.
func ZoneNamed(text string) (zone string, ok bool) {
	z := readZone(text)
	return z.name, z.known
}

// zoneText is the result of parsing a zone's name.
type zoneText struct {
	name  string
	known bool // the text is a zone, perhaps one without a name
	real  bool // it is the zone of a real place
}

// offsetText finds an offset, alone or before a name: "UTC+2", "(GMT-05:00) Eastern Time", "+0200".
var offsetText = regexp.MustCompile(`(?i)^\(?(?:(?:GMT|UTC|Z)\s*([+-]\s?\d[\d:]*)?|([+-]\d[\d:]*))\)?(?:\s+(\S.*))?$`)

func readZone(text string) zoneText {
	text = strings.TrimSpace(strings.ReplaceAll(text, "\u2212", "-"))
	if text == "" {
		return zoneText{}
	}
	if strings.HasPrefix(text, "Etc/") { // Etc/GMT+5
		if _, err := shortline.LoadTimezone(text); err == nil {
			return zoneText{name: text, known: true}
		}
	}
	if z := namedZone(text); z.known {
		return z
	}
	if m := offsetText.FindStringSubmatch(text); m != nil {
		if z := namedZone(m[3]); z.known {
			return z
		}
		return zoneText{name: offsetZone(strings.ReplaceAll(m[1]+m[2], " ", "")), known: true}
	}
	return zoneText{}
}

// namedZone looks up a name, first as it is and then without a suffix such as "Standard Time".
func namedZone(name string) zoneText {
	key := fold(name)
	if key == "" {
		return zoneText{}
	}
	if zone, ok := zoneNames()[key]; ok {
		return zone
	}
	for _, end := range []string{"standardtime", "daylighttime", "summertime", "time", "timeusandcanada"} {
		if short, ok := strings.CutSuffix(key, end); ok {
			if zone, ok := zoneNames()[short]; ok {
				return zone
			}
		}
	}
	return zoneText{}
}

// offsetZone returns the zone of an offset in whole hours. Its name has the opposite sign: "+02:00" is Etc/GMT-2.
func offsetZone(offset string) string {
	if offset == "" {
		return "Etc/UTC"
	}
	digits := strings.ReplaceAll(offset[1:], ":", "")
	if len(digits)%2 == 1 {
		digits = "0" + digits
	}
	hours := strings.TrimPrefix(digits[:2], "0")
	if strings.Trim(digits[2:], "0") != "" {
		return ""
	}
	if hours == "0" {
		return "Etc/UTC"
	}
	name := "Etc/GMT-" + hours
	if offset[0] == '-' {
		name = "Etc/GMT+" + hours
	}
	if _, err := shortline.LoadTimezone(name); err != nil {
		return ""
	}
	return name
}

// clocks lists abbreviations by the zone that they mean if the place is unknown.
var clocks = map[string]string{
	"UTC": "UTC UCT Zulu Universal Z", "GMT": "GMT GMT0 Greenwich",
	"EST": "EST", "MST": "MST", "HST": "HST HDT",
	"EST5EDT": "EDT ET EST5EDT EST/EDT", "CST6CDT": "CST CDT CT CST6CDT CST/CDT",
	"MST7MDT": "MDT MT MST7MDT MST/MDT", "PST8PDT": "PST PDT PT PST8PDT PST/PDT",
	"CET": "CET CEST CET/CEST MEZ MESZ", "EET": "EET EEST EET/EEST OEZ OESZ", "WET": "WET WEST WET/WEST WEZ WESZ",
	"MET":           "MET MEST",
	"Europe/London": "BST GMT/BST", "America/Anchorage": "AKST AKDT Alaska", "America/Halifax": "AST ADT",
	"America/St_Johns": "NST NDT", "Pacific/Honolulu": "Hawaii", "Australia/Sydney": "AEST AEDT",
	"Australia/Adelaide": "ACST ACDT", "Australia/Perth": "AWST", "Pacific/Auckland": "NZST NZDT", "Asia/Tokyo": "JST",
	"Asia/Seoul": "KST", "Asia/Hong_Kong": "HKT", "Asia/Singapore": "SGT", "Europe/Moscow": "MSK",
}

// wrongNames occur in store files but not in the zone database: cities without a zone, and truncated names.
var wrongNames = map[string]string{
	"Asia/Beijing": "Asia/Shanghai", "Asia/New_Delhi": "Asia/Kolkata", "Asia/Mumbai": "Asia/Kolkata",
	"America/Argentina/Bu": "America/Argentina/Buenos_Aires", "America/Oranjestad": "America/Aruba",
	"America/Willemstad": "America/Curacao", "America/Dawson_Cree": "America/Dawson_Creek",
	"America/Port_of_Spa": "America/Port_of_Spain",
}

// zoneNames maps folded names to zones.
var zoneNames = sync.OnceValue(func() map[string]zoneText {
	all := make(map[string]zoneText, 1200)
	for line := range strings.Lines(windowsText) {
		zone, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		z := zoneText{name: zone, known: true}
		all[fold(name)] = z
		all[fold(strings.TrimSuffix(name, " Standard Time"))] = z
	}
	for zone, names := range clocks {
		for name := range strings.FieldsSeq(names) {
			all[fold(name)] = zoneText{name: zone, known: true}
		}
	}
	for wrong, zone := range wrongNames {
		all[fold(wrong)] = zoneText{name: zone, known: true, real: true}
	}
	// These come after the Windows names, in which "US Eastern Standard Time" means Indiana.
	for zone := range strings.FieldsSeq(oldZonesText) {
		all[fold(zone)] = zoneText{name: zone, known: true, real: true}
	}
	for zone := range zoneCountries() {
		z := zoneText{name: zone, known: true, real: true}
		all[fold(zone)] = z
		if city := fold(zone[strings.LastIndexByte(zone, '/')+1:]); all[city] == (zoneText{}) {
			all[city] = z
		}
	}
	return all
})
