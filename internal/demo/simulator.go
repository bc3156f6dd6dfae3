package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"time"

	"github.com/shortline/shortline"
)

const (
	// BatchSize is the most updates that are handed to submit at once.
	BatchSize = 100

	defaultRate     = 200
	defaultFillRate = 4000
	// tick is how often updates are sent; a rate below BatchSize/tick makes smaller batches, not fewer.
	tick = 250 * time.Millisecond
	// restless is the minimum time between two checks of one store.
	restless = 10 * time.Second
	// looksPerUpdate bounds the work of a tick where hardly any line moves.
	looksPerUpdate = 10

	submitTimeout = 10 * time.Second
	backoffMin    = 250 * time.Millisecond
	backoffMax    = 30 * time.Second
)

// Submit takes the new lengths of at most BatchSize distinct stores, and may keep the slice. The lengths are absolute
// and ObservedAt is zero, so resending a batch is harmless. An error means that the batch must be sent again. A deleted
// store must not cause an error, or the simulator would retry forever.
type Submit func(ctx context.Context, updates []shortline.QueueUpdate) error

// Config sets how lively the simulation is. The zero value works.
type Config struct {
	// Rate limits the updates per second over all stores, once each has its first reading. 0 means 200.
	Rate float64
	// FillRate limits the first readings per second. 0 means 4000. The speed of submit also limits them.
	FillRate float64
	// Seed is the random seed. Two simulators with the same seed and stores behave alike if they run at the same times.
	Seed uint64
	// Now is the stores' clock. Nil means time.Now. It does not affect the pace of sending.
	Now func() time.Time
	// Log receives changes of state. Nil discards them.
	Log *slog.Logger
}

// Validate reports every fault of c, or nil.
func (c Config) Validate() error {
	var errs []error
	for _, f := range []struct {
		name string
		v    float64
	}{{"rate", c.Rate}, {"fill rate", c.FillRate}} {
		if math.IsNaN(f.v) || math.IsInf(f.v, 0) || f.v < 0 {
			errs = append(errs, fmt.Errorf(
				"the %s of the simulation is %v, it must be a number of updates a second, or 0 for the default",
				f.name, f.v))
		}
	}
	return errors.Join(errs...)
}

// Simulator moves the lines of a fixed set of stores. It overwrites other reports for them.
type Simulator struct {
	cfg    Config
	submit Submit
	lines  []line // checked round-robin, in this order
	next   int    // the line to look at next
	rng    *rand.Rand
}

// line is a store under simulation. Only Run touches it.
type line struct {
	id       shortline.StoreID
	shop     shop
	state    state
	reported int // the last length that submit accepted; -1: none yet
}

// New prepares a simulation of the stores and starts nothing. A store without a time zone gets one from its longitude.
// A store without hours is always open. Stores that pass Validate are never refused.
func New(cfg Config, stores []shortline.Store, submit Submit) (*Simulator, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Rate = cmp.Or(cfg.Rate, defaultRate)
	cfg.FillRate = cmp.Or(cfg.FillRate, defaultFillRate)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	s := &Simulator{cfg: cfg, submit: submit, rng: rand.New(rand.NewPCG(cfg.Seed, 0)), lines: make([]line, len(stores))}
	open := newOpener()
	// Neighbours in the list are neighbours on the map. Shuffle them, so that every region always has changes.
	for i, at := range s.rng.Perm(len(stores)) {
		shop, err := open.shop(&stores[i])
		if err != nil {
			return nil, err
		}
		s.lines[at] = line{id: stores[i].ID, shop: shop, reported: -1}
	}
	return s, nil
}

// opener turns stores into shops, and lets them share time zones and hours.
type opener struct {
	zones map[string]*time.Location
	hours map[string]opening
}

func newOpener() *opener {
	return &opener{zones: map[string]*time.Location{}, hours: map[string]opening{"": nil}}
}

func (o *opener) shop(st *shortline.Store) (shop, error) {
	zone, err := zoneOf(st, o.zones)
	if err != nil {
		return shop{}, fmt.Errorf("simulate store %s: %w", st.ID, err)
	}
	open, ok := o.hours[st.Hours]
	if !ok {
		if open, err = shortline.ParseHours(st.Hours); err != nil {
			return shop{}, fmt.Errorf("simulate store %s: %w", st.ID, err)
		}
		o.hours[st.Hours] = open
	}
	return newShop(st.ID, zone, open, st.ServiceS), nil
}

func zoneOf(st *shortline.Store, cache map[string]*time.Location) (*time.Location, error) {
	if st.Timezone == "" {
		return time.FixedZone("", int(math.Round(st.Lng/15))*3600), nil
	}
	if loc, ok := cache[st.Timezone]; ok {
		return loc, nil
	}
	loc, err := shortline.LoadTimezone(st.Timezone)
	if err != nil {
		return nil, err
	}
	cache[st.Timezone] = loc
	return loc, nil
}

// Run sends a first reading for every store at the fill rate. Then it sends changes, evenly spread, until ctx ends, and
// returns nil. It starts no goroutine and must not be called twice.
//
// A store is sent only if its length differs from the last one that submit accepted. While submit fails, Run retries
// with backoff and with current lengths. It resends every store of the batch, because the failed batch may have
// arrived. An update counts as sent only once submit accepts it.
func (s *Simulator) Run(ctx context.Context) error {
	s.cfg.Log.Info("simulation starts", "stores", len(s.lines), "rate", s.cfg.Rate)
	t := time.NewTicker(tick)
	defer t.Stop()
	first := len(s.lines) // how many stores have no reading yet
	filled := first == 0
	var allowance float64
	for {
		rate := s.cfg.Rate
		if !filled {
			rate = s.cfg.FillRate
		}
		// Only the fraction of an unused allowance carries over, so no burst follows a quiet time.
		_, fraction := math.Modf(allowance)
		allowance = fraction + rate*tick.Seconds()
		budget := int(allowance)
		if !filled {
			budget = min(budget, first)
			first -= budget
		}
		for _, batch := range s.collect(budget, filled) {
			if !s.deliver(ctx, batch) {
				return nil
			}
		}
		if !filled && first == 0 {
			filled = true
			s.cfg.Log.Info("simulation has a first reading for every store", "stores", len(s.lines))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		}
	}
}

// collect checks the next stores until it finds budget changed ones, and returns those in batches. It checks each store
// at most once. On average, at least restless passes between two checks of a store.
func (s *Simulator) collect(budget int, filled bool) [][]*line {
	looks := budget
	if filled {
		perTick := float64(len(s.lines)) * tick.Seconds() / restless.Seconds()
		looks = min(int(math.Ceil(perTick)), looksPerUpdate*budget, len(s.lines))
	}
	now := s.cfg.Now()
	var out [][]*line
	for n := 0; looks > 0 && n < budget; looks-- {
		l := &s.lines[s.next]
		s.next = (s.next + 1) % len(s.lines)
		l.state = l.shop.step(l.state, now, s.rng)
		if l.state.length == l.reported {
			continue
		}
		if n%BatchSize == 0 {
			out = append(out, make([]*line, 0, min(BatchSize, budget-n)))
		}
		out[len(out)-1] = append(out[len(out)-1], l)
		n++
	}
	return out
}

// deliver retries a batch until submit accepts it. It returns false if ctx ends first.
func (s *Simulator) deliver(ctx context.Context, batch []*line) bool {
	wait := backoffMin
	for failures := 0; ; failures++ {
		updates := make([]shortline.QueueUpdate, len(batch))
		lengths := make([]int, len(batch))
		for i, l := range batch {
			if failures > 0 {
				l.state = l.shop.step(l.state, s.cfg.Now(), s.rng)
			}
			lengths[i] = l.state.length
			updates[i] = shortline.QueueUpdate{ID: l.id, Length: &lengths[i]}
		}
		err := s.try(ctx, updates)
		if err == nil {
			for _, l := range batch {
				l.reported = l.state.length
			}
			if failures > 0 {
				s.cfg.Log.Info("simulated updates are taken again", "failures", failures)
			}
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		level := slog.LevelDebug
		if failures == 0 {
			level = slog.LevelWarn
		}
		pause := time.Duration(float64(wait) * (0.5 + s.rng.Float64()/2))
		s.cfg.Log.Log(ctx, level, "simulated updates are not taken, trying again", "err", err,
			"updates", len(updates), "pause", pause)
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
		wait = min(2*wait, backoffMax)
	}
}

func (s *Simulator) try(ctx context.Context, updates []shortline.QueueUpdate) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, submitTimeout)
	defer cancel()
	return s.submit(ctx, updates)
}
