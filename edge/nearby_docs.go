package edge

import (
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline"
)

// The types below provide the schema of the nearby response, which is encoded by hand.

// NearbyAnswer is the answer to GET /v1/nearby.
type NearbyAnswer struct {
	Stores     []NearbyStore `json:"stores" doc:"In the order asked for, ties by distance, then id"`
	Region     string        `json:"region" doc:"The region that answered"`
	AsOf       time.Time     `json:"as_of" doc:"The answer holds all that was committed up to then"`
	LagS       float64       `json:"lag_s" minimum:"0" doc:"How far the answer may be behind the primary, in seconds"`
	NextCursor *string       `json:"next_cursor" nullable:"true" doc:"The cursor of the next page; null on the last"`
}

// NearbyStore is one store in a NearbyAnswer. fields= selects its members.
type NearbyStore struct {
	ID        shortline.StoreID  `json:"id" doc:"The store's id"`
	Name      *string            `json:"name" nullable:"true" doc:"null only while the database cannot be read"`
	Lat       float64            `json:"lat" doc:"Latitude in degrees"`
	Lng       float64            `json:"lng" doc:"Longitude in degrees"`
	DistanceM float64            `json:"distance_m" minimum:"0" doc:"Great-circle distance in metres, to 1 mm"`
	Address   *shortline.Address `json:"address" doc:"May be empty; null only while the database cannot be read"`
	Open      *bool              `json:"open" nullable:"true" doc:"Whether it is open now; null if its hours are unknown, or depend on a holiday that is unknown"`
	OpensAt   *time.Time         `json:"opens_at" nullable:"true" doc:"Next opening, in the store's time zone; null if open, unknown or over two weeks away"`
	ClosesAt  *time.Time         `json:"closes_at" nullable:"true" doc:"Next closing, in the store's time zone; null if closed, unknown or over two weeks away"`
	Queue     *NearbyQueue       `json:"queue" doc:"The line now; null if the store is closed, has never reported, or its report is too old"`
	Last      *LastReport        `json:"last_report,omitempty" doc:"Only where queue is null and there is a report"`
	Expected  *ExpectedQueue     `json:"expected,omitempty" doc:"The line at the time in at=, if given; null if unknown or the store is closed then"`

	Brand *string  `json:"brand,omitempty" nullable:"true" example:"Bean" doc:"Only if fields names it. May be empty; null while the database cannot be read"`
	Tags  []string `json:"tags,omitempty" nullable:"true" example:"[\"wifi\"]" doc:"Only if fields names it. May be empty; null while the database cannot be read"`
	Hours *string  `json:"hours,omitempty" nullable:"true" example:"Mo-Fr 07:00-19:00" doc:"In OpenStreetMap's opening_hours syntax. Only if fields names it. May be empty; null while the database cannot be read"`
	Phone *string  `json:"phone,omitempty" nullable:"true" example:"+49 30 23125000" doc:"Only if fields names it. May be empty; null while the database cannot be read"`
}

// TransformSchema adds what tags cannot say: some members are an object or null.
func (NearbyStore) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	s.Description = "A store near the place. A request that picks members with `fields` gets only those, " +
		"even where this schema requires others."
	orNull(s, "address", "queue", "expected")
	return s
}

// ExpectedQueue is the expected line at the requested time.
type ExpectedQueue struct {
	Length float64 `json:"length" minimum:"0" doc:"Expected mean length"`
	ExpectedWait
}

// ExpectedWait is the expected wait of somebody who joins a line.
type ExpectedWait struct {
	WaitS     int    `json:"wait_s" minimum:"0" doc:"Expected seconds until somebody who joins is served"`
	WaitLowS  int    `json:"wait_low_s" minimum:"0" doc:"One of ten waits is shorter"`
	WaitHighS int    `json:"wait_high_s" minimum:"0" doc:"Nine of ten waits are shorter"`
	Basis     string `json:"basis" enum:"report,report_and_usual,usual" doc:"The source of the waits: the last report, an old report blended with the usual line, or the usual line for this hour"`
	Late      bool   `json:"closes_first,omitempty" doc:"Set only if the store closes before the wait ends"`
}

// NearbyQueue is the line of a NearbyStore: the last report and the expected wait now.
type NearbyQueue struct {
	Length        int  `json:"length" minimum:"0" maximum:"1000000" doc:"People waiting, as last reported"`
	ReportedWaitS *int `json:"reported_wait_s,omitempty" doc:"The wait, if reported. length is derived from it"`
	ExpectedWait
	UsualLength *float64  `json:"usual_length" nullable:"true" doc:"Usual length at this hour; null if unknown"`
	UpdatedAt   time.Time `json:"updated_at" doc:"When the length was observed"`
	AgeS        int64     `json:"age_s" minimum:"0" doc:"Seconds since then"`
}

// LastReport is the last report of a store whose current line is unknown.
type LastReport struct {
	Length    int       `json:"length" minimum:"0" maximum:"1000000" doc:"People waiting then"`
	UpdatedAt time.Time `json:"updated_at" doc:"When the length was observed"`
	AgeS      int64     `json:"age_s" minimum:"0" doc:"Seconds since then"`
}
