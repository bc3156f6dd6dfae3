package almanac

import (
	"math"
	"time"

	"github.com/shortline/shortline"
)

// WithSun adds a place's sun times to a calendar, which may be nil. Use it for stores whose hours depend on the sun
// (see shortline.Hours.AsksSun). clock is the place's zone. Times are accurate to about two minutes, on flat land and
// away from the poles.
func WithSun(calendar shortline.Almanac, lat, lng float64, clock *time.Location) shortline.Almanac {
	return &sun{calendar: calendar, lat: lat, lng: lng, clock: clock}
}

type sun struct {
	calendar shortline.Almanac
	lat, lng float64
	clock    *time.Location
}

func (s *sun) Holiday(year int, month time.Month, day int) (holiday, known bool) {
	if s.calendar == nil {
		return false, false
	}
	return s.calendar.Holiday(year, month, day)
}

// SunTimes implements shortline.Sun. If the sun does not set, it is up for the 24 hours around noon. If it does not
// rise, sunrise and sunset are both at noon.
func (s *sun) SunTimes(year int, month time.Month, day int) (minutes [4]int, known bool) {
	const (
		twilight = -6     // degrees above the horizon at dawn and dusk
		edge     = -0.833 // the same when the sun's upper edge appears, with refraction
		tilt     = 23.44  // of the earth's axis
	)
	noon := time.Date(year, month, day, 12, 0, 0, 0, time.UTC)
	epoch := time.Date(2000, 1, 1, 12, 0, 0, 0, time.UTC)
	days := noon.Sub(epoch).Hours()/24 - s.lng/360 // until mean solar noon
	anomaly := 357.529 + 0.9856003*days
	longitude := anomaly + 282.937 + 1.915*sin(anomaly) + 0.02*sin(2*anomaly) // of the sun, seen from the earth
	days += 0.0053*sin(anomaly) - 0.0069*sin(2*longitude)                     // until true solar noon
	height := sin(longitude) * sin(tilt)                                      // the sine of its declination

	highest := epoch.Add(time.Duration(days * 24 * float64(time.Hour))).In(s.clock)
	atNoon := highest.Hour()*60 + highest.Minute()
	half := func(altitude float64) int { // minutes from that height until noon
		x := (sin(altitude) - sin(s.lat)*height) / (math.Cos(s.lat*math.Pi/180) * math.Sqrt(1-height*height))
		return int(math.Round(math.Acos(max(-1, min(1, x))) / math.Pi * 12 * 60))
	}
	light, up := half(twilight), half(edge)
	return [4]int{atNoon - light, atNoon - up, atNoon + up, atNoon + light}, true
}

// sin is the sine of an angle in degrees.
func sin(degrees float64) float64 { return math.Sin(degrees * math.Pi / 180) }
