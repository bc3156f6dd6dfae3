package main

import (
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/shortline/shortline/internal/planet"
)

// quorumLoads are groups of clients that send one update per request to a node of the primary region.
var quorumLoads = [...]quorumLoad{{clients: 1}, {clients: 64}, {clients: 1000, pause: time.Second}, {clients: 1000}}

type quorumLoad struct {
	clients int
	pause   time.Duration // mean time from a response to the client's next update; 0: no pause
}

// quorumResult is the result of one load when a standby in another region confirms each commit.
type quorumResult struct {
	wan     bool
	clients quorumLoad
	load    load
	nearest time.Duration // round trip between the primary and the nearest standby; 0 without wan
}

// quorumGrace is how much longer an update may take than the round trip to the nearest standby.
const quorumGrace = 25 * time.Millisecond

func (b *bench) measureQuorum(ctx context.Context, p *planet.Planet, wan bool) error {
	if _, err := exec.LookPath("wrk"); err != nil {
		b.say("writes with quorum: skipped: %v", err)
		return nil
	}
	nearest := time.Duration(0)
	if wan {
		nearest = nearestStandby(p)
	}
	api := p.Region(p.Primary()).Nodes[0].API()
	if err := bringIn(ctx, api, p.AdminKey(), writeStores, writeStore); err != nil {
		return err
	}
	for i, clients := range quorumLoads {
		l, err := writeLoad(ctx, api, p.AdminKey(), clients.clients, 1, clients.pause, b.turn, i)
		if err != nil {
			return err
		}
		b.say("writes with quorum, wan %v: %d clients that pause for %v: %.0f a second, p50 %v, p99 %v, %d failed",
			wan, clients.clients, clients.pause, l.rate(), l.p50, l.p99, l.failed)
		b.quorum = append(b.quorum, quorumResult{wan, clients, l, nearest})
	}
	return nil
}

func (b *bench) writeQuorum(p printer) {
	if len(b.quorum) == 0 {
		return
	}
	p.text("### Writes with quorum commit")
	p.text("Single updates to %s stores at one node of the primary region, each acknowledged once the standby of "+
		"another region has it on disk; three regions of two nodes, `fsync` on, everything on this machine. "+
		"For a client: half of its updates within one round trip to the nearest standby and %v.",
		thousands(writeStores), quorumGrace)
	p.head("clients", "pause of each", "wan", "updates a second", "p50", "p99", "failed", "nearest round trip",
		"p50 within it and 25 ms")
	for _, r := range b.quorum {
		p.row(thousands(r.clients.clients), fmt.Sprint(r.clients.pause), fmt.Sprint(r.wan),
			thousands(int(r.load.rate())), millis(r.load.p50), millis(r.load.p99), fmt.Sprint(r.load.failed),
			fmt.Sprint(r.nearest), met(r.load.p50 <= r.nearest+quorumGrace))
	}
	p.line("")
}
