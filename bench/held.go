package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/planet"
)

const (
	heldRate    = 200 // writes a second
	heldWriters = 10
	heldSample  = 10 // one write in so many is followed to every node

	heldTurn = 4 * time.Second
	heldWake = 200 * time.Millisecond // writes at the start of a turn meet an idle planet and are not followed
)

// heldResult is a steady load, with or without a transaction that stays open in another database.
type heldResult struct {
	took    time.Duration
	cpu     time.Duration // of the whole machine
	writes  int
	visible []time.Duration // from sending a write until every node has answered with it
}

// measureHeld compares two planets, one of them with such a transaction. They get the load in short turns: the p99 of
// a shared machine drifts by half from one minute to the next, and the drift must hit both.
func (b *bench) measureHeld(ctx context.Context) error {
	if err := planet.Available(); err != nil {
		b.say("held: skipped: %v", err)
		return nil
	}
	return b.withHeldLoad(ctx, func(_ *planet.Planet, free *heldLoad) error {
		return b.withHeldLoad(ctx, func(p *planet.Planet, held *heldLoad) error {
			b.say("held: a transaction stays open for %v of load", b.heldTime)
			primary := p.Region(p.Primary()).Postgres
			release, err := primary.Hold(ctx, planet.Superuser, "CREATE TABLE nightly AS SELECT 1")
			if err != nil {
				return err
			}
			defer release()
			for err == nil && b.held.took < b.heldTime {
				err = errors.Join(held.turn(ctx, heldTurn, &b.held), free.turn(ctx, heldTurn/2, &b.free))
			}
			return err
		})
	})
}

// heldLoad writes to all nodes of a planet.
type heldLoad struct {
	writers [heldWriters][]*client.Client
	rounds  int // writes of each writer so far
}

// withHeldLoad runs fn on a planet that has stores and is warm.
func (b *bench) withHeldLoad(ctx context.Context, fn func(*planet.Planet, *heldLoad) error) error {
	return b.withPlanet(ctx, planet.Options{}, func(p *planet.Planet) error {
		few, err := newDataset(fewStores)
		if err != nil {
			return err
		}
		if err := putFew(ctx, p, few); err != nil {
			return err
		}
		var l heldLoad
		for w := range l.writers {
			if l.writers[w], err = sessionAtAll(p); err != nil {
				return err
			}
		}
		if err := l.turn(ctx, heldTurn, new(heldResult)); err != nil {
			return err
		}
		return fn(p, &l)
	})
}

// turn writes for a time, and adds what it measured to r.
func (l *heldLoad) turn(ctx context.Context, length time.Duration, r *heldResult) error {
	const every = time.Second / heldRate
	began, before := time.Now(), usageNow()
	first, rounds := l.rounds, int(length/every)/heldWriters
	l.rounds += rounds
	var mu sync.Mutex // guards r
	g, ctx := errgroup.WithContext(ctx)
	for w, nodes := range l.writers {
		g.Go(func() error {
			for i := first; i < first+rounds; i++ {
				n, people := i*heldWriters+w, i%997 // no two writers share a store
				due := time.Duration(n-first*heldWriters) * every
				time.Sleep(time.Until(began.Add(due)))
				update, sent := shortline.QueueUpdate{ID: storeID(n % fewStores), Length: &people}, time.Now()
				if _, err := nodes[n%len(nodes)].SetQueue(ctx, update, client.WriteOptions{}); err != nil {
					return err
				}
				if (i+w)%heldSample != 0 || due < heldWake {
					continue
				}
				if err := shownByAll(ctx, nodes, update.ID, people); err != nil {
					return err
				}
				mu.Lock()
				r.visible = append(r.visible, time.Since(sent))
				mu.Unlock()
			}
			return nil
		})
	}
	err := g.Wait()
	r.writes += rounds * heldWriters
	r.took, r.cpu = r.took+time.Since(began), r.cpu+usageNow().busy-before.busy
	return err
}

func (b *bench) writeHeld(w io.Writer) {
	if b.held.writes == 0 {
		return
	}
	p := printer{w}
	p.text("### A transaction stays open in another database")
	p.line("Three regions with two nodes each take %d writes a second. One write in %d is then read at every node",
		heldRate, heldSample)
	p.text("with its token; an older answer ends the run. Visible: from sending until the last node has answered.")
	p.text("Each row is a planet of its own. They take turns of a few seconds.")
	p.head("transaction", "for", "writes a second", "visible p50 (p99)", "CPU of the machine for a write")
	row := func(name string, r *heldResult) {
		p.row(name, r.took.Round(time.Second).String(), fmt.Sprintf("%.0f", float64(r.writes)/r.took.Seconds()),
			quantiles(r.visible), millis(r.cpu/time.Duration(r.writes)))
	}
	row("none", &b.free)
	row("open", &b.held)
	ratio := float64(quantile(b.held.visible, 0.99)) / float64(quantile(b.free.visible, 0.99))
	p.line("\nThe p99 is %.2f times that without it. At most 1.2: %s.\n", ratio, met(ratio <= 1.2))
}
