package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline"
)

// LiveConfig says what a Live follows: stores by id, the stores nearest to a place, or both.
type LiveConfig struct {
	Stores []shortline.StoreID
	Area   *LiveArea
	// On receives every event, one at a time. Nothing is read while it runs, so a slow On gets the newest values and
	// skips those in between. If it returns an error, the Live ends.
	On func(LiveEvent) error
	// Stay uses only the client's own server, and never moves to the regions of GET /v1/route.
	Stay bool
}

// LiveArea follows the stores that are currently nearest to a place. A zero bound uses the server's default.
type LiveArea struct {
	Lat, Lng float64
	Radius   string
	Limit    int
}

// LiveKind is the type of an event.
type LiveKind uint8

// The kinds of LiveEvent.
const (
	LiveSnapshot LiveKind = iota + 1 // current state: at the start, on reconnection, and when an area's set changes
	LiveChanged                      // a line changed: by a report, with time, or as the store opened or closed
	LiveRemoved                      // a store was deleted
	LiveLost                         // the connection was lost, and the Live is reconnecting
)

// LiveEvent is an event that a Live delivers.
type LiveEvent struct {
	Kind   LiveKind
	Server string // the base URL that it came from
	Region string // LiveSnapshot: the region that answered

	Stores  []LiveStore         // LiveSnapshot; for an area, all its stores, nearest first
	Missing []shortline.StoreID // LiveSnapshot: followed ids that do not exist
	Area    bool                // whether it is a snapshot of the area

	Queue   Queue             // LiveChanged; see its Reported and Known
	Opening Opening           // LiveChanged
	ID      shortline.StoreID // LiveChanged and LiveRemoved

	Err error // LiveLost
}

// LiveStore is one store of a snapshot. Only the stores of an area have a location.
type LiveStore struct {
	Queue
	Lat, Lng  float64
	DistanceM float64
	Opening
	Name string // empty if the server does not send it
}

// Opening says whether a store is open. Times are in the store's zone.
type Opening struct {
	Open     *bool      `json:"open"`      // nil: not known
	OpensAt  *time.Time `json:"opens_at"`  // nil if open or unknown
	ClosesAt *time.Time `json:"closes_at"` // nil if closed or unknown
}

// Live follows queues over one WebSocket at a time. It moves to the next region if its region goes away.
//
// Its events have no gaps. Each connection begins with a snapshot. When a server asks it to move, it opens the next
// connection before it closes the current one.
//
// Its events do not go back in time. For up to 10 s after a move, it holds back a value whose UpdatedAt is older than
// one it has delivered. After that, the server's value wins.
type Live struct {
	client *Client
	cfg    LiveConfig
	backoff
	token atomic.Pointer[string] // from the newest snapshot; a lagging region is asked to catch up to it
}

func (l *Live) subscribedToken() string {
	if t := l.token.Load(); t != nil {
		return *t
	}
	return ""
}

// NewLive makes a Live. It starts nothing; see Run.
func (c *Client) NewLive(cfg LiveConfig) (*Live, error) {
	if len(cfg.Stores) == 0 && cfg.Area == nil {
		return nil, errors.New("live: nothing to follow: name stores or a place")
	}
	if cfg.On == nil {
		return nil, errors.New("live: On is required")
	}
	for _, id := range cfg.Stores {
		if _, err := shortline.ParseStoreID(string(id)); err != nil {
			return nil, fmt.Errorf("live: %q: %w", id, err)
		}
	}
	return &Live{client: c, cfg: cfg, backoff: backoff{base: 250 * time.Millisecond, most: 10 * time.Second}}, nil
}

// backoff is how long to wait before another attempt.
type backoff struct{ base, most time.Duration }

func (b backoff) after(failures int) time.Duration {
	if failures <= 1 {
		return jitter(b.base)
	}
	d := min(b.most, b.base<<min(failures-1, 16))
	return d/2 + jitter(d/2)
}

// Run follows the queues until ctx ends, and then returns nil. It returns early on a permanent refusal, such as a
// *Problem about the key. A lost connection is not an error, and neither is a failed first attempt. Run respects each
// server's Retry-After.
func (l *Live) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var sessions sync.WaitGroup
	defer sessions.Wait()
	defer cancel()
	from := make(chan heard)
	r := liveRun{Live: l, known: []string{l.client.server}, notBefore: map[string]time.Time{},
		retry: time.NewTimer(0), settled: time.NewTimer(time.Hour)}
	defer r.retry.Stop()
	defer r.settled.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.retry.C:
			if r.next != nil {
				continue
			}
			server, pause := r.target(ctx)
			if pause > 0 {
				r.retry.Reset(pause + jitter(r.base))
				continue
			}
			s := newSession(l, server)
			r.next = s
			sessions.Go(func() { s.run(ctx, from) })
		case h := <-from:
			if err := r.take(h); err != nil {
				return err
			}
		case <-r.settled.C:
			if err := r.release(); err != nil {
				return err
			}
		}
	}
}

// liveRun is the state of one Run.
type liveRun struct {
	*Live
	known   []string // servers in the order in which to try them
	bad     []string // servers that failed since the last connection, oldest failure first
	current *session // nil: none
	next    *session // being opened to replace current; nil: none
	retry   *time.Timer
	told    told
	settled *time.Timer // fires after a move, to release held-back values

	failures  int                  // in a row
	notBefore map[string]time.Time // when the Retry-After of a server ends
	connected bool                 // there has been a snapshot
}

// take handles a message from a session.
func (r *liveRun) take(h heard) error {
	switch {
	case h.from != r.current && h.from != r.next: // an abandoned session
		return nil
	case h.err != nil:
		return r.lost(h)
	case h.reconnect != nil:
		if h.from == r.current && r.next == nil {
			if urls := baseURLs(h.reconnect.Regions, r.client.server); len(urls) > 0 {
				r.known = urls
			}
			r.bad = []string{h.from.server}
			r.retry.Reset(time.Duration(rand.Float64() * h.reconnect.WithinS * float64(time.Second)))
		}
		return nil
	case h.from == r.next:
		if h.event.Kind != LiveSnapshot {
			return nil
		}
		if r.current != nil {
			r.current.giveUp()
		}
		r.current, r.next, r.bad, r.failures = h.from, nil, nil, 0
		r.connected = true
		r.told.moved(time.Now())
		r.settled.Reset(holdBack)
	}
	if h.token != "" {
		r.token.Store(&h.token)
	}
	if e, ok := r.told.pass(h.event, r.cfg.Stores, time.Now()); ok {
		return r.cfg.On(e)
	}
	return nil
}

// release delivers the held-back values that nothing newer has replaced.
func (r *liveRun) release() error {
	for _, l := range r.told.release() {
		e := LiveEvent{Kind: LiveChanged, ID: l.ID, Queue: l.Queue, Opening: l.Opening}
		if r.current != nil {
			e.Server = r.current.server
		}
		if err := r.cfg.On(e); err != nil {
			return err
		}
	}
	return nil
}

// lost handles the end of a session. The caller is notified when no connection is left, and when the first attempt
// fails.
func (r *liveRun) lost(h heard) error {
	had := h.from == r.current
	if r.isFinal(h.err) && (had || r.current == nil) {
		return h.err
	}
	first := had || r.current == nil && len(r.bad) == 0
	if had {
		r.current = nil
		r.settled.Stop() // the next node's values will decide
	} else {
		r.next = nil
	}
	r.bad = append(slices.DeleteFunc(r.bad, func(s string) bool { return s == h.from.server }), h.from.server)
	if p, ok := errors.AsType[*Problem](h.err); ok {
		r.notBefore[h.from.server] = time.Now().Add(p.RetryAfter)
	}
	r.failures++
	if had {
		r.failures = 1
	}
	if r.next == nil {
		r.retry.Reset(r.after(r.failures))
	}
	if first {
		return r.cfg.On(LiveEvent{Kind: LiveLost, Server: h.from.server, Err: h.err})
	}
	return nil
}

// isFinal reports whether a retry cannot fix err.
func (r *liveRun) isFinal(err error) bool {
	var p *Problem
	if !errors.As(err, &p) {
		return false
	}
	switch p.Status {
	case http.StatusTooManyRequests, http.StatusRequestTimeout:
		return false
	case http.StatusNotFound: // some proxies send this while they have no node
		return !r.connected
	}
	return p.Status >= 400 && p.Status < 500
}
