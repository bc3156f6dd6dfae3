package main

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/mutants"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// bentWay is a faulty transport to the nodes. It can lose the response to one write in ten, or cancel one in ten at a
// random moment. The client must then retry to learn the outcome. It can also strip a header, so that nodes behave as
// if they did not support it.
type bentWay struct {
	http.RoundTripper
	strip       string
	lose, leave bool
	n           atomic.Uint64
	took        atomic.Int64 // latency of the last response, in ns
}

var errAnswerLost = errors.New("the answer is lost")

func (b *bentWay) RoundTrip(r *http.Request) (*http.Response, error) {
	if b.strip != "" {
		r = r.Clone(r.Context())
		r.Header.Del(b.strip)
	}
	if r.Method != http.MethodPost {
		return b.RoundTripper.RoundTrip(r)
	}
	n := b.n.Add(1) % 10
	if b.leave && n == 5 {
		ctx, leave := context.WithCancel(r.Context())
		time.AfterFunc(time.Duration(rand.Int64N(b.took.Load()+1)), leave)
		return b.RoundTripper.RoundTrip(r.WithContext(ctx))
	}
	began := time.Now()
	res, err := b.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	b.took.Store(int64(time.Since(began)))
	if b.lose && n == 0 {
		_, _ = io.Copy(io.Discard, res.Body) // so the connection can be reused
		_ = res.Body.Close()
		return nil, errAnswerLost
	}
	return res, nil
}

// bent starts a load over a faulty transport.
func (w *world) bent(way *bentWay) *steadyLoad {
	other := *w
	client := *w.http
	way.RoundTripper = w.http.Transport
	client.Transport = way
	other.http = &client
	w.zero(w.Region(w.Primary()).Nodes[0])
	return other.load(w.Nodes(), true)
}

// found reports whether the load has found a fault of this kind.
func (l *steadyLoad) found(kind string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.twoWriters()
	for _, err := range l.failed {
		all = append(all, err.Error())
	}
	return slices.ContainsFunc(all, func(f string) bool { return strings.Contains(f, kind) })
}

// The checks of the planet tests work. They report a fault when a safeguard is disabled, and none when all are enabled.
func TestPlanetMutants(t *testing.T) {
	if testing.Short() {
		t.Skip("starts planets")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1})
	w.eventually("writes are confirmed", w.durable)
	for _, m := range []struct {
		name  string
		way   *bentWay
		finds string
	}{
		{"none: answers are lost, and clients go away", &bentWay{lose: true, leave: true}, ""},
		{"the token is ignored", &bentWay{lose: true, strip: "Shortline-Token"}, "the session went backwards"},
		{"idempotency is off, answers are lost", &bentWay{lose: true, strip: "Idempotency-Key"},
			"acknowledged writes, says"},
		{"idempotency is off, clients go away", &bentWay{leave: true, strip: "Idempotency-Key"},
			"acknowledged writes, says"},
	} {
		t.Run(m.name, func(t *testing.T) {
			w := w.part(t)
			l := w.bent(m.way)
			behind := w.Region("eu-west").Postgres // it confirms writes but does not replay them
			_, err := behind.Rows(w.deadline(), "shortline", "SELECT pg_wal_replay_pause()")
			w.check(err)
			if m.finds == "" {
				w.eventually("answers are lost, and sessions come by where nothing is new", func() bool {
					l.mu.Lock()
					defer l.mu.Unlock()
					return l.refused > 100 && l.reads > 200
				})
			} else {
				w.eventually("it is found", func() bool { return l.found(m.finds) })
			}
			w.eventually("it goes on", func() bool { // the resumed replay may cancel this query
				_, err := behind.Rows(w.deadline(), "shortline", "SELECT pg_wal_replay_resume()")
				return err == nil
			})
			if m.finds == "" {
				l.settle(m.name)
			}
			l.end()
		})
	}
}

// The test shows that in async mode acknowledged writes may be lost, and that the lease is the only fence. Without the
// lease there are two writers.
func TestPlanetMutantsOfFences(t *testing.T) {
	if !longTests {
		t.Skip("starts two planets; set SHORTLINE_TEST_LONG=1")
	}
	planet.NeedSeparable(t)
	const lease = "regions/control/lease.go"
	fenceless := mutants.Mutant{Name: "a lease that was held stays", Edits: []mutants.Edit{
		{File: lease, Text: "now >= g.until {", Broken: "now >= g.until && !mutated {"},
		{File: lease, Text: "g != nil && g.epoch <= epoch {", Broken: "g != nil && g.epoch <= epoch && !mutated {"},
	}}
	program := mutants.Build(t, []mutants.Mutant{fenceless})
	for _, m := range []struct {
		name string
		env  []string
		two  bool
	}{
		{"async instead of quorum", nil, false},
		{"async, and the lease's fence off", []string{fenceless.Env()}, true},
	} {
		t.Run(m.name, func(t *testing.T) {
			w := startWorld(t, 8, planet.Options{Nodes: 1, Separate: true, Async: true, Program: program, Env: m.env})
			c := &chaos{world: w, log: w.out, began: time.Now()}
			old := w.Region(w.Primary())
			c.within(time.Minute, "both standbys follow", func(v regions.Cluster) bool { return len(v.Sync) == 2 })
			w.zero(old.Nodes[0])
			l := w.load(w.Nodes(), true)
			w.eventually("writes are acknowledged", func() bool { return l.count() > 30 })
			// The primary keeps acknowledging while its WAL reaches no standby. Then it is cut off completely.
			for _, r := range w.Regions() {
				if r != old {
					w.check(w.Drop(old.ID, r.ID, planet.DatabaseLink))
				}
			}
			before := l.count()
			w.eventually("writes go on", func() bool { return l.count() > before+50 })
			w.check(w.Drop(old.ID, "", planet.Everything))
			c.moves(old.ID, l)
			w.eventually("the loss is found", func() bool { return l.found("acknowledged writes, says") })
			if m.two {
				w.eventually("two writers are found", func() bool { return l.found("was begun") })
			} else if l.end(); l.found("was begun") {
				t.Error("there are two writers in spite of the lease")
			}
			l.end()
		})
	}
}
