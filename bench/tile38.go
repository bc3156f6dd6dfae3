package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/launch"
)

// tile38 is a Tile38 server on loopback that holds the stores' positions. It speaks the protocol of Redis.
type tile38 struct {
	*process
	client *redis.Client
}

// startTile38 returns nil if no tile38-server is on the path.
func (b *bench) startTile38(ctx context.Context, dir string, index *geo.Index) (*tile38, error) {
	program, err := exec.LookPath("tile38-server")
	if err != nil {
		return nil, nil
	}
	b.say("HTTP: Tile38 is loading")
	if version := firstLine(program, "--version"); !strings.HasSuffix(version, " 0.0.0") { // only releases have one
		b.machine.add(version)
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	addr := free.Addr().String()
	_ = free.Close()
	host, port, _ := net.SplitHostPort(addr)
	ctx, cancel := context.WithCancel(ctx)
	t := &tile38{process: &process{name: "Tile38", cancel: cancel, output: new(tail)}}
	cmd := exec.CommandContext(ctx, program, "-h", host, "-p", port, "-d", dir, "--appendonly", "no")
	cmd.Stderr = t.output
	if t.Process, err = launch.Start(cmd, syscall.SIGTERM, nil); err != nil {
		cancel()
		return nil, err
	}
	t.client = redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, DisableIdentity: true, PoolSize: b.connections,
		ReadTimeout: time.Minute, MaxRetries: 50}) // the retries wait for its start
	if err = t.load(ctx, b.data); err == nil {
		err = t.check(ctx, b.near[:500], index)
	}
	if err != nil {
		t.stop()
		return nil, fmt.Errorf("set up Tile38: %w%s", err, t.output)
	}
	return t, nil
}

func (t *tile38) stop() {
	_ = t.client.Close()
	t.process.stop()
}

func (t *tile38) load(ctx context.Context, d *dataset) error {
	if err := t.client.Do(ctx, "SERVER").Err(); err != nil {
		return err
	}
	pipe := t.client.Pipeline()
	for i, p := range d.points {
		pipe.Do(ctx, "SET", redisKey, string(storeID(i)), "POINT", p.Lat, p.Lng)
		if pipe.Len() == 1000 || i == len(d.points)-1 {
			if _, err := pipe.Exec(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// nearby asks for ids, places and distances, and returns the number of stores.
func (t *tile38) nearby(ctx context.Context, q question) (int, error) {
	reply, err := t.client.Do(ctx, "NEARBY", redisKey, "LIMIT", q.k, "DISTANCE", "POINTS",
		"POINT", q.at.Lat, q.at.Lng, float64(q.within)).Slice()
	if err != nil || len(reply) != 2 {
		return 0, errors.Join(fmt.Errorf("NEARBY answered %v", reply), err)
	}
	stores, _ := reply[1].([]any)
	return len(stores), nil
}

// check makes sure that Tile38 finds as many stores as the index.
func (t *tile38) check(ctx context.Context, qs []question, index *geo.Index) error {
	for _, q := range qs {
		got, err := t.nearby(ctx, q)
		if want := len(search(index, q, nil)); err != nil || got != want {
			return errors.Join(fmt.Errorf("%d stores near %v instead of %d", got, q.at, want), err)
		}
	}
	return nil
}

// measure sends the questions in random order over all connections. It returns the server's CPU time for one.
func (t *tile38) measure(ctx context.Context, qs []question, d time.Duration) (time.Duration, error) {
	before, err := cpuOf(t.PID)
	if err != nil {
		return 0, err
	}
	var asked atomic.Int64
	var clients errgroup.Group
	end := time.Now().Add(d)
	for range t.client.Options().PoolSize {
		clients.Go(func() (err error) {
			for ; err == nil && time.Now().Before(end); asked.Add(1) {
				_, err = t.nearby(ctx, qs[rand.IntN(len(qs))])
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return 0, err
	}
	after, err := cpuOf(t.PID)
	return (after - before) / time.Duration(max(1, asked.Load())), err
}
