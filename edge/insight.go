package edge

import (
	"context"
	"math"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/insight"
)

const (
	// insightPast is how much history profiles and forecasts use.
	insightPast = 12 * 7 * 24 * time.Hour
	// defaultForecastHours is the default length of a forecast. busiestHours is how many busiest hours the stats list.
	defaultForecastHours = 12
	busiestHours         = 10
	// insightAge is how long a response about history may be cached. Shared caches keep it only if the request had no
	// key.
	insightAge = "max-age=60"
	aboutAge   = "May be cached for a minute, unless reads need a key"
	// scoreEvery is how often a node replays the history of one random store to score the forecasts.
	scoreEvery = 2 * time.Second
)

// Rollups reads the hourly sums of a store's queue. replication.Store implements it.
type Rollups interface {
	// Rollups returns the hours in [from, to) that have samples, in order of time.
	Rollups(ctx context.Context, id shortline.StoreID, from, to time.Time) ([]shortline.Rollup, error)
}

// noPast is the Rollups of a node without a database.
type noPast struct{}

// Rollups implements Rollups.
func (noPast) Rollups(context.Context, shortline.StoreID, time.Time, time.Time) ([]shortline.Rollup, error) {
	return nil, nil
}

// StatsAnswer is the answer to GET /v1/stores/{id}/stats.
type StatsAnswer struct {
	ID       shortline.StoreID `json:"id" doc:"The store's id"`
	Timezone string            `json:"timezone" doc:"The store's time zone, for all days and hours; UTC if unknown"`
	From     time.Time         `json:"from" doc:"Start of the period. A report's weight halves every four weeks"`
	ServiceS float64           `json:"service_s" doc:"Mean seconds to serve one person. The waits use it"`
	Learned  bool              `json:"service_learned" doc:"Whether service_s is learned from reports. If not, it is the given value, or 60"`
	Samples  int               `json:"samples" minimum:"0" doc:"The number of reports used"`
	// These cover all known hours of the week, with equal weight.
	MeanLength *float64   `json:"mean_length" nullable:"true" doc:"Mean length over the known hours; null if none"`
	MeanWaitS  *int       `json:"mean_wait_s" nullable:"true" doc:"Mean wait over those hours, in seconds"`
	P90WaitS   *int       `json:"p90_wait_s" nullable:"true" doc:"Nine of ten waits are shorter"`
	Busiest    []WeekHour `json:"busiest" doc:"Up to ten hours of the week, the longest queue first"`
	Hours      []WeekHour `json:"hours" doc:"All 168 hours of the week, Monday from 00:00 on"`
}

// WeekHour is one hour of the week.
type WeekHour struct {
	Day        string   `json:"day" enum:"Mo,Tu,We,Th,Fr,Sa,Su" doc:"The day of the week"`
	Hour       int      `json:"hour" minimum:"0" maximum:"23" doc:"The hour of the day, on the store's clock"`
	Samples    int      `json:"samples" minimum:"0" doc:"Reports in this hour of the week; 0: it is not known"`
	Weeks      int      `json:"weeks" minimum:"0" doc:"The number of weeks with reports in this hour"`
	MeanLength *float64 `json:"mean_length" nullable:"true" doc:"Mean number of people waiting; null if not known"`
	MeanWaitS  *int     `json:"mean_wait_s" nullable:"true" doc:"Expected wait in this hour, in seconds"`
	P90WaitS   *int     `json:"p90_wait_s" nullable:"true" doc:"Nine of ten waits are shorter"`
	Open       *bool    `json:"open" nullable:"true" doc:"Whether the store is usually open in the middle of this hour; null if unknown. A closed store has no line, whatever it reports"`
}

var dayNames = [7]string{"Mo", "Tu", "We", "Th", "Fr", "Sa", "Su"}

func weekHour(p *insight.Profile, slot insight.Slot, serviceS float64, open *bool) WeekHour {
	h := WeekHour{Day: dayNames[slot.Day()], Hour: slot.Hour(), Open: open}
	if u, ok := p.At(slot); ok {
		mean, p90 := u.Wait(serviceS)
		h.Samples, h.Weeks = u.Samples, u.Hours
		h.MeanLength, h.MeanWaitS, h.P90WaitS = ptr(tenth(u.Mean)), ptr(seconds(mean)), ptr(seconds(p90))
	}
	return h
}

func tenth(v float64) float64 { return math.Round(v*10) / 10 }
func seconds(v float64) int   { return int(math.Round(v)) }

// past is the data that every request about a store's history starts from.
type past struct {
	id      shortline.StoreID
	pos     position
	slot    *slot
	store   *attrs
	queue   liveQueue
	from    time.Time
	rollups []shortline.Rollup
}

func (s *Server) readPast(c echo.Context, level consistency) (past, error) {
	r := c.Request()
	id, err := pathID(c)
	if err != nil {
		return past{}, err
	}
	pos, err := s.read(r, level)
	if err != nil {
		return past{}, err
	}
	sl, rec, ok := pos.state.find(id)
	if !ok {
		return past{}, missing(id, &pos)
	}
	p := past{id: id, pos: pos, slot: sl, store: rec.attrs, queue: sl.live(),
		from: s.now().Add(-insightPast).UTC().Truncate(time.Hour)}
	ctx, cancel := context.WithTimeout(r.Context(), s.cfg.ReadLimit)
	defer cancel()
	if p.rollups, err = s.rollups.Rollups(ctx, id, p.from, s.now().Add(time.Hour)); err != nil {
		return past{}, storeUnavailable(err)
	}
	if err := s.coverAhead(ctx, &p.pos); err != nil { // the database may be ahead of memory
		return past{}, storeUnavailable(err)
	}
	return p, nil
}

// clock returns the store's time zone and its name, or UTC if it is unknown.
func (a *attrs) clock() (*time.Location, string) {
	if a.loc == nil {
		return time.UTC, "UTC"
	}
	return a.loc, a.loc.String()
}

// waitClock returns the store's time zone, or UTC if it is unknown.
func (a *attrs) waitClock() *time.Location {
	loc, _ := a.clock()
	return loc
}

// getStats answers GET /v1/stores/{id}/stats.
func (s *Server) getStats(c echo.Context) error {
	level, err := onlyConsistency(c.Request().URL.RawQuery)
	if err != nil {
		return err
	}
	p, err := s.readPast(c, level)
	if err != nil {
		return err
	}
	loc, zone := p.store.clock()
	service := p.queue.serviceS(p.store)
	profile := insight.NewProfile(p.rollups, loc, s.now())
	a := StatsAnswer{ID: p.id, Timezone: zone, From: p.from, ServiceS: service, Learned: p.queue.learns(p.store),
		Samples: profile.Samples(), Busiest: []WeekHour{}, Hours: make([]WeekHour, insight.HoursPerWeek)}
	if u, ok := profile.All(); ok {
		mean, p90 := u.Wait(service)
		a.MeanLength, a.MeanWaitS, a.P90WaitS = ptr(tenth(u.Mean)), ptr(seconds(mean)), ptr(seconds(p90))
	}
	now := s.now().In(loc)
	for slot := range insight.Slot(insight.HoursPerWeek) {
		a.Hours[slot] = weekHour(profile, slot, service, p.store.schedule.usuallyOpen(slot, now))
	}
	for _, slot := range profile.Busiest(busiestHours) {
		a.Busiest = append(a.Busiest, a.Hours[slot])
	}
	c.Response().Header().Set("Cache-Control", insightAge)
	return s.answer(c, http.StatusOK, p.pos.token, &a)
}

// ForecastAnswer is the answer to GET /v1/stores/{id}/forecast.
type ForecastAnswer struct {
	ID       shortline.StoreID `json:"id" doc:"The store's id"`
	Timezone string            `json:"timezone" doc:"The store's time zone; UTC if unknown"`
	Observed int               `json:"observed_hours" minimum:"0" doc:"Past hours with reports. If 0, hours is empty"`
	Hours    []ForecastHour    `json:"hours" doc:"The hours after the current one"`
}

// ForecastHour is the forecast for one hour.
type ForecastHour struct {
	At        time.Time `json:"at" doc:"Beginning of the hour"`
	Length    float64   `json:"length" minimum:"0" doc:"Expected mean length"`
	LengthLow float64   `json:"length_low" minimum:"0" doc:"Lower end of the 80 % band, based on past errors"`
	LengthHi  float64   `json:"length_high" minimum:"0" doc:"The upper end of the band around length"`
	WaitS     int       `json:"wait_s" minimum:"0" doc:"Expected seconds until somebody who joins then is served"`
	WaitLowS  int       `json:"wait_low_s" minimum:"0" doc:"The lower end of the band around wait_s"`
	WaitHighS int       `json:"wait_high_s" minimum:"0" doc:"The upper end of the band around wait_s"`
	SeenWeeks int       `json:"seen_weeks" minimum:"0" doc:"Weeks with reports in this hour. If 0, it uses other hours"`
	Open      *bool     `json:"open" nullable:"true" doc:"Whether the store is open in the middle of the hour; null if unknown. A closed store has no line, whatever the forecast"`
}

func parseForecast(raw string) (hours int, level consistency, err error) {
	hours = defaultForecastHours
	_, err = parameters(raw, []string{"hours", "consistency"}, "", func(name, value string) (err error) {
		if name == "hours" {
			hours, err = parseWhole(name, value, 1, insight.MaxHorizon)
		} else {
			level, err = parseConsistency(value)
		}
		return err
	})
	return hours, level, err
}

// getForecast answers GET /v1/stores/{id}/forecast.
func (s *Server) getForecast(c echo.Context) error {
	hours, level, err := parseForecast(c.Request().URL.RawQuery)
	if err != nil {
		return err
	}
	p, err := s.readPast(c, level)
	if err != nil {
		return err
	}
	now := s.now()
	loc, zone := p.store.clock()
	model := insight.NewModel(p.rollups, loc, now)
	a := ForecastAnswer{ID: p.id, Timezone: zone, Observed: model.Observed(), Hours: []ForecastHour{}}
	var live *insight.Live
	if p.queue.known() {
		live = &insight.Live{Length: float64(p.queue.length()), At: p.queue.updatedAt()}
	}
	forecast, _ := model.Forecast(now, live, hours)
	for _, f := range forecast {
		a.Hours = append(a.Hours, p.slot.forecastHour(p.store, p.queue, f))
	}
	c.Response().Header().Set("Cache-Control", insightAge)
	return s.answer(c, http.StatusOK, p.pos.token, &a)
}

// forecastHour returns what a search would say for the middle of the hour, even if the store is closed then. f is the
// forecast of the history model. It is used unchanged while the store has no habit.
func (sl *slot) forecastHour(a *attrs, q liveQueue, f insight.Forecast) ForecastHour {
	middle := f.At.Add(time.Hour / 2)
	service := q.serviceS(a)
	wait := seconds(f.Length * service)
	if habit := sl.usual(); habit.Known() {
		if l := sl.line(a, q, unknownOpening, middle); l.known() {
			f, wait = f.Around(l.Length), l.waitS
		}
	}
	h := ForecastHour{At: f.At, Length: tenth(f.Length), LengthLow: tenth(f.Low), LengthHi: tenth(f.High),
		WaitS: wait, WaitLowS: min(wait, seconds(f.Low*service)), WaitHighS: max(wait, seconds(f.High*service)),
		SeenWeeks: f.Hours}
	if state := sl.openingAt(a, middle).state; state != shortline.OpenUnknown {
		h.Open = ptr(state == shortline.Open)
	}
	return h
}

// AccuracyAnswer is the answer to GET /v1/accuracy.
type AccuracyAnswer struct {
	Region   string          `json:"region" doc:"The region that answered"`
	Unit     string          `json:"unit" enum:"people" doc:"The unit of the errors"`
	Horizons []HorizonScores `json:"horizons" doc:"One per scored horizon; empty until there is a week of reports"`
}

// HorizonScores is how good forecasts of one horizon have been.
type HorizonScores struct {
	Hours         int     `json:"horizon_hours" minimum:"1" doc:"How long before the hour the forecast was made"`
	Count         float64 `json:"count" doc:"Hours scored, of random stores. Their weight halves every week"`
	MAE           float64 `json:"mean_absolute_error" doc:"The error in forecasting an hour's mean length"`
	LastWeek      float64 `json:"same_hour_last_week" doc:"The error of repeating the same hour of last week"`
	Stays         float64 `json:"stays_as_it_is" doc:"The error of repeating the last known hour"`
	CoveredByBand float64 `json:"band_coverage" minimum:"0" maximum:"1" doc:"Share of hours in the band; should be 0.8"`
}

// getAccuracy answers GET /v1/accuracy.
func (s *Server) getAccuracy(c echo.Context) error {
	if err := s.allowRead(c.Request()); err != nil {
		return err
	}
	a := AccuracyAnswer{Region: s.cfg.Region, Unit: "people", Horizons: []HorizonScores{}}
	for _, sc := range s.scores.All(s.now()) {
		a.Horizons = append(a.Horizons, HorizonScores{sc.Horizon, tenth(sc.Count), thousandth(sc.MAE),
			thousandth(sc.LastWeek), thousandth(sc.Stays), thousandth(sc.Covered)})
	}
	c.Response().Header().Set("Cache-Control", insightAge)
	return s.answer(c, http.StatusOK, "", &a)
}

func thousandth(v float64) float64 { return math.Round(v*1000) / 1000 }

// scoreOne scores the forecasts of one random store, so the cost does not depend on the number of stores. It recomputes
// the last day's forecasts from the data known before each hour. That needs no record of past forecasts and gives the
// same result on every node.
func (s *Server) scoreOne(ctx context.Context) {
	st := s.catalog.current.Load()
	if st == nil {
		return
	}
	id, a, ok := st.draw()
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
	defer cancel()
	now := s.now()
	rollups, err := s.rollups.Rollups(ctx, id, now.Add(-insightPast), now)
	if err != nil {
		if ctx.Err() == nil {
			s.log.Debug("score forecasts", "store", id, "err", err)
		}
		return
	}
	loc, _ := a.clock()
	s.scores.Judge(rollups, loc, now.Add(-24*time.Hour), now)
}

// draw returns the first store with a report, starting at a random slot. ok is false if there is none within 16 pages
// of slots.
func (s *state) draw() (id shortline.StoreID, a *attrs, ok bool) {
	pages := *s.pages.Load()
	if len(pages) == 0 {
		return "", nil, false
	}
	const most = 16 * pageSize
	for i, at := 0, rand.IntN(len(pages)*pageSize); i < most; i++ {
		sl := s.slot(geo.Ref((at + i) % (len(pages) * pageSize)))
		if rec := sl.record.Load(); rec != nil && rec.attrs != nil && sl.queue.Load() != 0 {
			return rec.id, rec.attrs, true
		}
	}
	return "", nil, false
}

// accuracyMetrics shows the scores to Prometheus.
type accuracyMetrics struct {
	scores *insight.Scores
	now    func() time.Time
}

var (
	accuracyError = prometheus.NewDesc("shortline_forecast_error_people", "Mean absolute error of hourly forecasts, "+
		"by horizon and by who forecasts: the model, the same hour last week, or as it is.",
		[]string{"horizon_hours", "forecast"}, nil)
	accuracyCovered = prometheus.NewDesc("shortline_forecast_band_coverage_ratio",
		"Share of hours within the forecast's 80 % band, by horizon.", []string{"horizon_hours"}, nil)
)

// Describe implements prometheus.Collector.
func (accuracyMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- accuracyError
	ch <- accuracyCovered
}

// Collect implements prometheus.Collector.
func (m accuracyMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, sc := range m.scores.All(m.now()) {
		horizon := strconv.Itoa(sc.Horizon)
		for _, f := range []struct {
			name  string
			value float64
		}{{"model", sc.MAE}, {"last_week", sc.LastWeek}, {"stays", sc.Stays}} {
			ch <- prometheus.MustNewConstMetric(accuracyError, prometheus.GaugeValue, f.value, horizon, f.name)
		}
		ch <- prometheus.MustNewConstMetric(accuracyCovered, prometheus.GaugeValue, sc.Covered, horizon)
	}
}
