package geo

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/shortline/shortline"
)

// EarthRadius is the mean radius R1 of the Earth (IUGG). All distances are great circles on this sphere.
const EarthRadius Metres = 6_371_008.8

// MaxDistance is half the circumference: no two places are farther apart.
const MaxDistance = EarthRadius * math.Pi

// Metres is a distance along the surface.
type Metres float64

// Point is a place in WGS 84 degrees, latitude -90 to 90, longitude -180 to 180.
type Point struct{ Lat, Lng float64 }

// Valid tells whether both parts are numbers within their range.
func (p Point) Valid() bool {
	return p.Lat >= -90 && p.Lat <= 90 && p.Lng >= -180 && p.Lng <= 180
}

// ParsePoint reads "LAT,LNG". If the point is out of range, it returns both the point and an error.
func ParsePoint(s string) (p Point, err error) {
	lat, lng, ok := strings.Cut(s, ",")
	if !ok || strings.Contains(lng, ",") {
		return p, fmt.Errorf("%q is not a place; write latitude, comma, longitude such as 40.7580,-73.9855",
			strings.TrimSpace(s))
	}
	if p.Lat, err = parseDegrees(lat); err != nil {
		return Point{}, fmt.Errorf("the latitude %w", err)
	}
	if p.Lng, err = parseDegrees(lng); err != nil {
		return Point{}, fmt.Errorf("the longitude %w", err)
	}
	return p, shortline.CheckCoordinates("latitude", p.Lat, "longitude", p.Lng)
}

func parseDegrees(s string) (float64, error) {
	s = strings.TrimSpace(s)
	v, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("%q is not a number of degrees", s)
	}
	return v, nil
}

// vec is a place as a unit vector from the Earth's centre.
type vec struct{ x, y, z float64 }

func (p Point) vec() vec {
	sinLat, cosLat := math.Sincos(p.Lat * (math.Pi / 180))
	sinLng, cosLng := math.Sincos(p.Lng * (math.Pi / 180))
	return vec{cosLat * cosLng, cosLat * sinLng, sinLat}
}

// chord2 is the square of the straight line through the Earth between two unit vectors: 0 to 4.
func (v vec) chord2(o vec) float64 {
	dx, dy, dz := v.x-o.x, v.y-o.y, v.z-o.z
	return dx*dx + dy*dy + dz*dz
}

// antiChord2 is chord2 to the antipode of o.
func (v vec) antiChord2(o vec) float64 {
	dx, dy, dz := v.x+o.x, v.y+o.y, v.z+o.z
	return dx*dx + dy*dy + dz*dz
}

// sepKey orders points exactly by their distance from one point, without trigonometry. Up to a quarter of the
// circumference (c² = 2) it is the squared chord c². Beyond that it is 4/(4-c²), where 4-c² is computed as the squared
// chord to the antipode. Both branches meet at 2 and grow with distance. They keep their relative precision where it
// matters: near the point and near its antipode.
type sepKey float64

// quarter is the key of a quarter of the circumference.
const quarter = 2

func keyBetween(a, b vec) sepKey {
	if c2 := a.chord2(b); c2 <= quarter {
		return sepKey(c2)
	}
	return sepKey(4 / a.antiChord2(b)) // +Inf at the antipode itself
}

// distance is the great-circle distance that the key stands for: the haversine formula written with chords.
func (k sepKey) distance() Metres {
	if k < 1e-4 { // up to 64 km the arc sine's series is exact to the last bit, and five times as fast
		s2 := float64(k) / 4
		return EarthRadius * Metres(math.Sqrt(float64(k))*(1+s2*(1./6+s2*(3./40+s2*(15./336+s2*(105./3456))))))
	}
	if k <= quarter {
		return EarthRadius * Metres(2*math.Asin(math.Sqrt(float64(k))/2))
	}
	return EarthRadius * Metres(math.Pi-2*math.Asin(math.Sqrt(1/float64(k))))
}

// keyAt is the key of a distance.
func keyAt(d Metres) sepKey {
	angle := min(float64(d/EarthRadius), math.Pi)
	if angle <= math.Pi/2 {
		s := 2 * math.Sin(angle/2)
		return sepKey(s * s)
	}
	s := math.Sin((math.Pi - angle) / 2)
	return sepKey(1 / (s * s))
}

// Distance returns the great-circle distance between two points on a sphere of EarthRadius (haversine). It is accurate
// to a micrometre everywhere, even near the antipode.
func Distance(a, b Point) Metres { return keyBetween(a.vec(), b.vec()).distance() }
