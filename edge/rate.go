package edge

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/replication"
)

// burstSeconds is the size of a burst, in seconds' worth of the rate.
const burstSeconds = 10

// rate is a limit under the generic cell rate algorithm. A client's state is one number: the time at which its
// allowance is full again.
type rate struct {
	name  string
	every int64 // nanoseconds per request
	burst int64 // requests
}

func newRate(name string, perSecond float64) *rate {
	if perSecond < 0 {
		return nil
	}
	return &rate{name, max(int64(1e9/perSecond), 1), max(int64(perSecond*burstSeconds), 1)}
}

// meter tracks one client's usage.
type meter struct {
	at   atomic.Int64 // nanoseconds by the limiter's clock
	used atomic.Int64 // requests not yet shared with other nodes
	told atomic.Bool  // queued for sharing
}

// take counts a request and returns how many more are allowed now. If the request would exceed the limit, it is not
// counted, and wait is the time until it would fit.
func (m *meter) take(r *rate, now int64) (left, wait int64) {
	for {
		at := m.at.Load()
		next := max(at, now) + r.every
		if ahead := next - now; ahead > r.every*r.burst {
			return 0, ahead - r.every*r.burst
		}
		if m.at.CompareAndSwap(at, next) {
			return r.burst - (next-now)/r.every, 0
		}
	}
}

const (
	rateShards = 32
	// shardMeters is how many clients a shard tracks. A full shard evicts idle clients, which does not affect them. If
	// none is idle, new clients share one meter.
	shardMeters = 2048
)

// sweepEvery is the minimum interval between scans of a full shard, in nanoseconds.
const sweepEvery = 50e6

// meters holds the meters of all clients of one kind. It takes about 8 MiB when full.
type meters[K comparable] struct {
	pick   func(K) uint8 // picks a shard, evenly
	shards [rateShards]struct {
		mu       sync.RWMutex
		known    map[K]*meter // guarded by mu
		swept    int64        // guarded by mu; time of the last scan, which takes about 20 µs
		overflow meter
	}
}

func newMeters[K comparable](pick func(K) uint8) *meters[K] {
	m := &meters[K]{pick: pick}
	for i := range m.shards {
		m.shards[i].known = map[K]*meter{}
	}
	return m
}

func (m *meters[K]) of(k K, now int64) *meter {
	s := &m.shards[m.pick(k)%rateShards]
	s.mu.RLock()
	one := s.known[k]
	s.mu.RUnlock()
	if one != nil {
		return one
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if one = s.known[k]; one != nil {
		return one
	}
	if len(s.known) >= shardMeters {
		if s.swept != 0 && now-s.swept < sweepEvery {
			return &s.overflow
		}
		s.swept = max(now, 1)
		for old, o := range s.known {
			if o.at.Load() <= now && !o.told.Load() {
				delete(s.known, old)
			}
		}
		if len(s.known) >= shardMeters {
			return &s.overflow
		}
	}
	one = new(meter)
	s.known[k] = one
	return one
}

func (m *meters[K]) count() (n int) {
	for i := range m.shards {
		m.shards[i].mu.RLock()
		n += len(m.shards[i].known)
		m.shards[i].mu.RUnlock()
	}
	return n
}

// Sharer counts what clients use at all nodes of the region. An error means that this node counts alone for a while.
type Sharer interface {
	Spend(ctx context.Context, used []replication.Spending) (ahead []time.Duration, err error)
}

// limiter limits each client's requests, by its API key or else by its address.
//
// Only this node's memory decides on a request. With a Sharer, the node syncs ten times a second. It reports the
// clients that used a sixteenth of their burst since their last report, and adopts their usage in the whole region. So
// n nodes together grant a client its limit. Each node adds at most a sixteenth of the burst and a tenth of a second.
type limiter struct {
	byAddress, byKey *rate // nil: no limit
	addresses        *meters[subnet]
	keys             *meters[string]
	share            Sharer // nil: none
	now              func() time.Time
	began            time.Time
	queue            chan told // clients to share; if it is full, a later request tries again
	limited          *prometheus.CounterVec
	failed           prometheus.Counter
}

// told is a client whose usage is to be shared.
type told struct {
	subject string
	rate    *rate
	meter   *meter
}

func newLimiter(cfg *Config, share Sharer, now func() time.Time, r prometheus.Registerer) *limiter {
	l := &limiter{byAddress: newRate("address", cfg.RateAddress), byKey: newRate("key", cfg.RateKey),
		addresses: newMeters(subnet.pick), keys: newMeters(func(id string) (p uint8) { return id[len(id)-1] }),
		share: share, now: now, began: now(), queue: make(chan told, 1024),
		limited: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shortline_rate_limited_total",
			Help: "Requests refused because their sender came too often, by what it was known by: address, key.",
		}, []string{"by"}),
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_rate_share_failures_total",
			Help: "Times that Redis could not be asked what clients use at other nodes; this node then counts alone."})}
	l.limited.WithLabelValues("address")
	l.limited.WithLabelValues("key")
	r.MustRegister(l.limited, l.failed, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "shortline_rate_clients", Help: "Addresses and keys whose rate this node keeps in memory.",
	}, func() float64 { return float64(l.addresses.count() + l.keys.count()) }))
	return l
}

// subnet is the rate limit key of an address. An IPv6 client counts as its whole /64.
type subnet [16]byte

func subnetOf(a netip.Addr) subnet {
	n := a.As16()
	if !a.Is4() {
		clear(n[8:])
	}
	return n
}

func (n subnet) pick() uint8 { return n[15] ^ n[14] ^ n[13]>>3 ^ n[7] ^ n[6] ^ n[5]>>3 ^ n[4] }

// ask counts a request. key is "" if it has no API key. r is nil if no limit applies.
func (l *limiter) ask(addr netip.Addr, key string) (r *rate, left, wait int64) {
	now := int64(l.now().Sub(l.began))
	var m *meter
	if key != "" {
		if r = l.byKey; r == nil {
			return nil, 0, 0
		}
		m = l.keys.of(key, now)
	} else {
		if r = l.byAddress; r == nil {
			return nil, 0, 0
		}
		m = l.addresses.of(subnetOf(addr), now)
	}
	left, wait = m.take(r, now)
	if wait > 0 {
		l.limited.WithLabelValues(r.name).Inc()
		return r, 0, wait
	}
	if l.share != nil && m.used.Add(1) >= max(r.burst/16, 1) && m.told.CompareAndSwap(false, true) {
		subject := "k:" + key
		if key == "" {
			subject = "a:" + netip.AddrFrom16(subnetOf(addr)).Unmap().String()
		}
		select {
		case l.queue <- told{subject, r, m}:
		default:
			m.told.Store(false)
		}
	}
	return r, left, 0
}

// owedBursts is how many bursts the region remembers of a client. Nodes let requests in before they hear of each
// other's. The client must wait for those later, or each node would grant the whole rate. This is enough for some 40
// nodes, and keeps the wait to 30 seconds.
const owedBursts = 4

// shareEvery is how often usage is shared with other nodes.
const shareEvery = 100 * time.Millisecond

// run shares usage until ctx ends.
func (l *limiter) run(ctx context.Context) error {
	if l.share == nil {
		return nil
	}
	return every(ctx, shareEvery, l.tell)
}

// tell shares the usage of the queued clients and adopts the region's counts.
func (l *limiter) tell(ctx context.Context) {
	var who []told
	var used []replication.Spending
	for len(l.queue) > 0 && len(who) < 256 {
		t := <-l.queue
		n := t.meter.used.Swap(0)
		t.meter.told.Store(false)
		who = append(who, t)
		used = append(used, replication.Spending{Subject: t.subject, N: int(n), Every: time.Duration(t.rate.every),
			Burst: owedBursts * int(t.rate.burst)})
	}
	if len(who) == 0 {
		return
	}
	ahead, err := l.share.Spend(ctx, used)
	if err != nil {
		if ctx.Err() == nil {
			l.failed.Inc()
		}
		return
	}
	now := int64(l.now().Sub(l.began))
	for i, t := range who {
		for at := now + int64(ahead[i]); ; {
			old := t.meter.at.Load()
			if old >= at || t.meter.at.CompareAndSwap(old, at) {
				break
			}
		}
	}
}
