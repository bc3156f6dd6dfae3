// Package almanac finds the time zone, the country and the public holidays of a place.
//
// It answers from memory. Every process of the same version gives the same answer for the same place. Everything is
// safe for concurrent use.
package almanac

// Zone returns the IANA time zone of a place, or "" at sea. The first call loads the zone map, which takes a few tenths
// of a second. The map then stays in memory.
func Zone(lat, lng float64) string {
	m := theMap()
	if i := m.at(lat, lng); i >= 0 {
		return m.zones[i]
	}
	return ""
}
