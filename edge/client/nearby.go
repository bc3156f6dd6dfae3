package client

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/shortline/shortline"
)

// NearbyQuery asks for the stores around a place. Zero fields are left to the server's defaults.
type NearbyQuery struct {
	Lat, Lng float64 // WGS 84 degrees
	Radius   string  // metres, or with a unit: "800m", "1km", "2mi"
	Limit    int
	Sort     string // "distance", "wait" or "fastest"
	OpenNow  bool
	MaxWait  *time.Duration // whole seconds; nil: any
	Tags     []string       // a store must have every one
	Brand    string
	Cursor   string // from the previous response
	ReadOptions

	NotClosed bool      // leaves out the stores that are known to be closed
	At        time.Time // a time within two weeks; each store then has Expected
	Speed     float64   // metres a second, for the Sort "fastest"
	// Fields selects each store's fields by their API names: "id", "queue". The others stay zero. "brand", "tags",
	// "hours" and "phone" are sent only if they are named.
	Fields []string
}

func (q NearbyQuery) values() url.Values {
	v := nonEmpty(map[string]string{"lat": decimal(q.Lat), "lng": decimal(q.Lng), "radius": q.Radius,
		"limit": unlessZero(q.Limit), "sort": q.Sort, "speed": unlessZero(q.Speed), "brand": q.Brand,
		"fields": strings.Join(q.Fields, ","), "cursor": q.Cursor})
	if !q.At.IsZero() {
		v.Set("at", q.At.UTC().Format(time.RFC3339))
	}
	if q.NotClosed {
		v.Set("closed", "false")
	}
	if q.OpenNow {
		v.Set("open_now", "true")
	}
	if q.MaxWait != nil {
		v.Set("max_wait", strconv.FormatInt(int64(*q.MaxWait/time.Second), 10))
	}
	if len(q.Tags) > 0 {
		v["tag"] = q.Tags
	}
	return v
}

// NearbyAnswer is a page of stores in the order asked for.
type NearbyAnswer struct {
	Answer     `json:"-"`
	Stores     []NearbyStore `json:"stores"`
	Region     string        `json:"region"`
	AsOf       time.Time     `json:"as_of"`
	LagS       float64       `json:"lag_s"` // how far the region may be behind the primary
	NextCursor *string       `json:"next_cursor"`
}

// NearbyStore is one store of a NearbyAnswer.
type NearbyStore struct {
	ID        shortline.StoreID  `json:"id"`
	Name      string             `json:"name"`
	Brand     string             `json:"brand,omitempty"`
	Lat       float64            `json:"lat"`
	Lng       float64            `json:"lng"`
	DistanceM float64            `json:"distance_m"`
	Address   *shortline.Address `json:"address,omitempty"`
	Open      *bool              `json:"open"`      // nil: not known
	OpensAt   *time.Time         `json:"opens_at"`  // in the store's zone; nil if open or unknown
	ClosesAt  *time.Time         `json:"closes_at"` // in the store's zone; nil if closed or unknown
	Queue     *NearbyQueue       `json:"queue"`     // nil: unknown or closed, which is not the same as empty

	LastReport *LastReport `json:"last_report,omitempty"` // only if Queue is nil; nil: no report
	Expected   *Expected   `json:"expected,omitempty"`    // at NearbyQuery.At; nil: closed then, or not known

	// These and Brand come only if NearbyQuery.Fields names them.
	Tags  Tags   `json:"tags,omitzero"`
	Hours string `json:"hours,omitempty"` // in OpenStreetMap's opening_hours syntax
	Phone string `json:"phone,omitempty"`
}

// Tags are the tags of a store. They are not a slice, so that a NearbyStore can be compared with ==.
type Tags struct{ joined string }

const tagSeparator = "\xff" // no UTF-8 text has it

// List returns the tags.
func (t Tags) List() []string {
	if t.joined == "" {
		return nil
	}
	return strings.Split(t.joined, tagSeparator)
}

// String implements fmt.Stringer.
func (t Tags) String() string { return strings.Join(t.List(), ", ") }

// MarshalJSON implements json.Marshaler.
func (t Tags) MarshalJSON() ([]byte, error) { return json.Marshal(t.List()) }

// UnmarshalJSON implements json.Unmarshaler.
func (t *Tags) UnmarshalJSON(text []byte) error {
	var list []string
	err := json.Unmarshal(text, &list)
	t.joined = strings.Join(list, tagSeparator)
	return err
}

// Expected is what is expected of a line at a later time.
type Expected struct {
	Length      float64 `json:"length"`
	WaitS       int     `json:"wait_s"`
	WaitLowS    int     `json:"wait_low_s"`
	WaitHighS   int     `json:"wait_high_s"`
	Basis       Basis   `json:"basis"`
	ClosesFirst bool    `json:"closes_first,omitempty"`
}

// NearbyQueue is the line of a NearbyStore: the last report, and what to expect now. Both are always known.
type NearbyQueue struct {
	Length      int       `json:"length"` // people waiting at UpdatedAt
	WaitS       int       `json:"wait_s"`
	WaitHighS   int       `json:"wait_high_s"`
	UsualLength *float64  `json:"usual_length"` // nil until known
	UpdatedAt   time.Time `json:"updated_at"`
	AgeS        float64   `json:"age_s"`

	WaitLowS      int   `json:"wait_low_s"`
	Basis         Basis `json:"basis"`
	ClosesFirst   bool  `json:"closes_first,omitempty"`
	ReportedWaitS int   `json:"reported_wait_s,omitempty"`
}

// LastReport is the last report of a line that has no current estimate.
type LastReport struct {
	Length        int       `json:"length"`
	UpdatedAt     time.Time `json:"updated_at"`
	AgeS          float64   `json:"age_s"`
	ReportedWaitS int       `json:"reported_wait_s,omitempty"`
}

// Nearby returns the stores around a place.
func (c *Client) Nearby(ctx context.Context, q NearbyQuery) (*NearbyAnswer, error) {
	return ask[NearbyAnswer](ctx, c, q.get("/v1/nearby", q.values()))
}
