package edge

import (
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
)

const (
	defaultPastDays = 7
	maxPastDays     = int(insightPast / (24 * time.Hour))
)

// DaysAnswer is the answer to GET /v1/stores/{id}/days.
type DaysAnswer struct {
	ID       shortline.StoreID `json:"id" doc:"The store's id"`
	Timezone string            `json:"timezone" doc:"The store's time zone"`
	Hours    []PastHour        `json:"hours" doc:"Every hour in order; the last is the current one"`
}

// PastHour sums up the reports of one hour.
type PastHour struct {
	At         time.Time `json:"at" doc:"Beginning of the hour"`
	Reports    int       `json:"reports" minimum:"0" doc:"How many reports came in this hour"`
	MeanWaitS  *int      `json:"mean_wait_s" nullable:"true" doc:"The mean wait in seconds; null without reports"`
	MaxWaitS   *int      `json:"max_wait_s" nullable:"true" doc:"The longest wait in seconds; null without reports"`
	UsualWaitS *int      `json:"usual_wait_s" nullable:"true" doc:"The usual wait at this hour; null if not known"`
}

// getDays answers GET /v1/stores/{id}/days.
func (s *Server) getDays(c echo.Context) error {
	r := c.Request()
	days, level := defaultPastDays, consistencyDefault
	_, err := parameters(r.URL.RawQuery, []string{"days", "consistency"}, "", func(name, value string) (err error) {
		if name == "days" {
			days, err = parseWhole(name, value, 1, maxPastDays)
		} else {
			level, err = parseConsistency(value)
		}
		return err
	})
	if err != nil {
		return err
	}
	if _, err := s.allow(r, shortline.ScopeStoresWrite); err != nil {
		return err
	}
	p, err := s.readPast(c, level)
	if err != nil {
		return err
	}
	return s.answer(c, http.StatusOK, p.pos.token, p.lastDays(days, s.now()))
}

func (p *past) lastDays(days int, now time.Time) *DaysAnswer {
	loc, zone := p.store.clock()
	service, habit := p.queue.serviceS(p.store), p.slot.usual()
	hours := make([]PastHour, 24*days)
	first := now.UTC().Truncate(time.Hour).Add(-time.Duration(len(hours)-1) * time.Hour)
	for i := range hours {
		at := first.Add(time.Duration(i) * time.Hour)
		e := habit.Expect(nil, at.Add(time.Hour/2), loc)
		hours[i] = PastHour{At: at, UsualWaitS: ptrIf(e.Seen, seconds(e.Usual*service))}
	}
	for _, r := range p.rollups {
		if i := int(r.Hour.Sub(first) / time.Hour); i >= 0 && i < len(hours) {
			hours[i].Reports = r.Samples
			hours[i].MeanWaitS = ptr(seconds(float64(r.Sum) / float64(r.Samples) * service))
			hours[i].MaxWaitS = ptr(seconds(float64(r.Max) * service))
		}
	}
	return &DaysAnswer{ID: p.id, Timezone: zone, Hours: hours}
}
