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
	NextCursor *string       `json:"next_cursor" nullable:"true" doc:"Send it as cursor to get the next page; null on the last one"`
}

// NearbyStore is one store in a NearbyAnswer. fields= selects its members.
type NearbyStore struct {
	ID        shortline.StoreID  `json:"id" doc:"The store's id"`
	Name      *string            `json:"name" nullable:"true" doc:"The store's name; null only while the database cannot be read"`
	Lat       float64            `json:"lat" doc:"Latitude in degrees"`
	Lng       float64            `json:"lng" doc:"Longitude in degrees"`
	DistanceM float64            `json:"distance_m" minimum:"0" doc:"Great-circle distance in metres, to the millimetre"`
	Address   *shortline.Address `json:"address" doc:"Empty where the store has none; null only while the database cannot be read"`
	Open      *bool              `json:"open" nullable:"true" doc:"Whether it is open now; null where its hours are not known, or whether today is a holiday on which they depend"`
	OpensAt   *time.Time         `json:"opens_at" nullable:"true" doc:"When it opens next, on its own clock; null while it is open, and where that is not within two weeks or not known"`
	ClosesAt  *time.Time         `json:"closes_at" nullable:"true" doc:"When it closes, on its own clock; null while it is closed, and where that is not within two weeks or not known"`
	Queue     *NearbyQueue       `json:"queue" doc:"null where nothing can be said of the line now: while the store is closed, where it never reported, or so long ago that it tells nothing"`
	Last      *LastReport        `json:"last_report,omitempty" doc:"Only where queue is null and there is a report"`
	Expected  *ExpectedQueue     `json:"expected,omitempty" doc:"Only with at=: the line then; null where nothing can be said, and where the store is closed then"`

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
	Basis     string `json:"basis" enum:"report,report_and_usual,usual" doc:"What that rests on: the last report, what is left of it beside what is usual at this hour, or the usual alone"`
	Late      bool   `json:"closes_first,omitempty" doc:"The store closes before somebody who joins would be served; absent otherwise"`
}

// NearbyQueue is the line of a NearbyStore: the last report and the expected wait now.
type NearbyQueue struct {
	Length        int  `json:"length" minimum:"0" maximum:"1000000" doc:"People waiting, as last reported"`
	ReportedWaitS *int `json:"reported_wait_s,omitempty" doc:"The wait that was reported, where that and no length was; the length is then worked out from it"`
	ExpectedWait
	UsualLength *float64  `json:"usual_length" nullable:"true" doc:"What is usual for this hour; null until it is known"`
	UpdatedAt   time.Time `json:"updated_at" doc:"When the length was observed"`
	AgeS        int64     `json:"age_s" minimum:"0" doc:"Seconds since then"`
}

// LastReport is the last report of a store whose current line is unknown.
type LastReport struct {
	Length    int       `json:"length" minimum:"0" maximum:"1000000" doc:"People waiting then"`
	UpdatedAt time.Time `json:"updated_at" doc:"When the length was observed"`
	AgeS      int64     `json:"age_s" minimum:"0" doc:"Seconds since then"`
}
