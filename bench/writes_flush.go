package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// flushDelays are added to each flush of PostgreSQL's WAL in extra rounds. A writer that waits for each flush depends
// mostly on the flush time, and disks differ by a factor of a hundred.
var flushDelays = [...]time.Duration{0, 100 * time.Microsecond, 300 * time.Microsecond, time.Millisecond}

// flushRound holds the updates per second with one of flushDelays.
type flushRound struct {
	rival float64              // pgbench with one connection
	nodes [singleLoads]float64 // the first entries of writeLoads
}

// singleLoads is how many of writeLoads send one update per request. They come first.
const singleLoads = 2

// flushTime returns the median time to write and flush one page in the folder.
func flushTime(dir string) (_ time.Duration, err error) {
	f, err := os.Create(filepath.Join(dir, "flush"))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	page := make([]byte, 8192)
	var took []float64
	for range 1000 {
		start := time.Now()
		if _, err := f.WriteAt(page, 0); err != nil {
			return 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, err
		}
		took = append(took, time.Since(start).Seconds())
	}
	return time.Duration(median(took) * float64(time.Second)), nil
}

// slowFlushes measures a round for each of flushDelays. It sets commit_delay, so PostgreSQL waits that long before each
// flush.
func (r *writesRig) slowFlushes(ctx context.Context, b *bench) (err error) {
	if b.writes.flush, err = flushTime(r.dir); err != nil {
		return err
	}
	for _, delay := range flushDelays {
		if err := r.delayFlushes(ctx, delay); err != nil {
			return err
		}
		var round flushRound
		if round.rival, err = r.rival(ctx, 1, b.turn); err != nil {
			return err
		}
		for i := range round.nodes {
			l, err := writeLoad(ctx, r.api, r.key, writeLoads[i].clients, 1, 0, b.turn, i)
			if err != nil {
				return err
			}
			round.nodes[i] = l.rate()
		}
		b.say("writes: with flushes that take %s longer: pgbench %.0f, %.0f and %.0f updates a second",
			delay, round.rival, round.nodes[0], round.nodes[1])
		b.writes.flushes = append(b.writes.flushes, round)
	}
	b.writes.reference, err = r.atReferenceFlush(ctx, b)
	return err
}

func (r *writesRig) delayFlushes(ctx context.Context, delay time.Duration) error {
	for _, sql := range []string{fmt.Sprintf("ALTER SYSTEM SET commit_delay = %d", delay.Microseconds()),
		"ALTER SYSTEM SET commit_siblings = 0", "SELECT pg_reload_conf()"} {
		if err := r.database.Exec(ctx, "postgres", sql); err != nil {
			return err
		}
	}
	return nil
}

// referenceFlush is the flush time for which the target is set. Faster disks are slowed down to it.
const referenceFlush = 240 * time.Microsecond

// referenceRound has median rates at referenceFlush, or at the disk's own flush time if that is longer.
type referenceRound struct {
	flush              time.Duration
	rival, node, floor float64
}

// atReferenceFlush measures one pgbench connection, the node and its floor in turns. The servers have 64 clients.
func (r *writesRig) atReferenceFlush(ctx context.Context, b *bench) (referenceRound, error) {
	flush := max(b.writes.flush, referenceFlush)
	if err := errors.Join(r.delayFlushes(ctx, flush-b.writes.flush),
		r.database.Exec(ctx, "postgres", "CREATE DATABASE floor OWNER shortline")); err != nil {
		return referenceRound{}, err
	}
	bare, addr, err := serveSelf(ctx, "serve-canned", "-body", filepath.Join(r.dir, "answer.json"),
		"-commit", r.database.DSN("shortline", "floor"))
	if err != nil {
		return referenceRound{}, err
	}
	defer bare.stop()
	var rivals, nodes, floors []float64
	for round := range b.rounds + 1 { // the first round warms up
		rival, err := r.rival(ctx, 1, b.turn)
		node, errNode := writeLoad(ctx, r.api, r.key, writeLoads[0].clients, 1, 0, b.turn, round)
		resume := r.suspendNode()
		floor, errFloor := writeLoad(ctx, "http://"+addr[0], r.key, writeLoads[0].clients, 1, 0, b.turn, round)
		if err := errors.Join(err, errNode, errFloor, resume()); err != nil {
			return referenceRound{}, err
		}
		rivals, nodes, floors = append(rivals, rival), append(nodes, node.rate()), append(floors, floor.rate())
	}
	return referenceRound{flush, median(rivals[1:]), median(nodes[1:]), median(floors[1:])}, nil
}

func (b *bench) writeFlushes(p printer) {
	p.text("By what a flush of the log takes, of which the disk needs %.2f ms here (`commit_delay`, one round each):",
		b.writes.flush.Seconds()*1000)
	head := []string{"a flush takes", "pgbench, 1 connection"}
	for _, l := range writeLoads[:singleLoads] {
		head = append(head, l.name, "times pgbench's rate")
	}
	p.head(head...)
	for i, r := range b.writes.flushes {
		row := []string{fmt.Sprintf("%.2f ms", (b.writes.flush+flushDelays[i]).Seconds()*1000), thousands(int(r.rival))}
		for _, rate := range r.nodes {
			row = append(row, thousands(int(rate)), fmt.Sprintf("%.1f", rate/r.rival))
		}
		p.row(row...)
	}
	p.line("")
}
