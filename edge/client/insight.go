package client

import (
	"context"
	"time"

	"github.com/shortline/shortline"
)

// StatsAnswer tells what a store's line is usually like.
type StatsAnswer struct {
	Answer         `json:"-"`
	ID             shortline.StoreID `json:"id"`
	Timezone       string            `json:"timezone"`  // of the days and hours
	From           time.Time         `json:"from"`      // the start of the period covered
	ServiceS       float64           `json:"service_s"` // mean seconds to serve one person
	ServiceLearned bool              `json:"service_learned"`
	Busiest        []WeekHour        `json:"busiest"` // up to ten, the longest line first
	Hours          []WeekHour        `json:"hours"`   // all 168, from Monday 00:00
	Usual                            // over the whole week
}

// Usual sums up reports. Without Samples, the other fields are nil.
type Usual struct {
	Samples    int      `json:"samples"`
	MeanLength *float64 `json:"mean_length"`
	MeanWaitS  *int     `json:"mean_wait_s"`
	P90WaitS   *int     `json:"p90_wait_s"` // nine waits in ten are shorter
}

// WeekHour is one hour of the week, on the store's clock.
type WeekHour struct {
	Day   string `json:"day"` // "Mo" to "Su"
	Hour  int    `json:"hour"`
	Weeks int    `json:"weeks"` // the number of weeks with reports
	Open  *bool  `json:"open"`  // nil: not known
	Usual
}

// Stats returns what is usual at a store in each hour of the week. An unknown id is shortline.ErrNotFound.
func (c *Client) Stats(ctx context.Context, id shortline.StoreID, o ReadOptions) (*StatsAnswer, error) {
	path, err := storePath(id, "/stats")
	if err != nil {
		return nil, err
	}
	return ask[StatsAnswer](ctx, c, o.get(path, nil))
}

// ForecastQuery says how far to look ahead.
type ForecastQuery struct {
	Hours int // zero is 12
	ReadOptions
}

// ForecastAnswer has the hours after the current one.
type ForecastAnswer struct {
	Answer        `json:"-"`
	ID            shortline.StoreID `json:"id"`
	Timezone      string            `json:"timezone"`
	ObservedHours int               `json:"observed_hours"` // past hours with reports; without any, Hours is empty
	Hours         []ForecastHour    `json:"hours"`
}

// ForecastHour is what is expected of one hour. Four hours in five fall between low and high.
type ForecastHour struct {
	At         time.Time `json:"at"` // its beginning
	Length     float64   `json:"length"`
	LengthLow  float64   `json:"length_low"`
	LengthHigh float64   `json:"length_high"`
	WaitS      int       `json:"wait_s"`
	WaitLowS   int       `json:"wait_low_s"`
	WaitHighS  int       `json:"wait_high_s"`
	SeenWeeks  int       `json:"seen_weeks"` // 0: the forecast is based on other hours
	Open       *bool     `json:"open"`       // nil: not known; a closed store has no line, whatever is expected
}

// Forecast returns what is expected at a store in the next hours. An unknown id is shortline.ErrNotFound.
func (c *Client) Forecast(ctx context.Context, id shortline.StoreID, q ForecastQuery) (*ForecastAnswer, error) {
	path, err := storePath(id, "/forecast")
	if err != nil {
		return nil, err
	}
	return ask[ForecastAnswer](ctx, c, q.get(path, nonEmpty(map[string]string{"hours": unlessZero(q.Hours)})))
}
