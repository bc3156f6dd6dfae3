package main

// A floor is the cost of the steps that a job cannot do without, measured without everything else.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/labstack/echo/v4"
	"golang.org/x/sync/errgroup"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/memory"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
	"github.com/shortline/shortline/replication/sqlite"
	"github.com/shortline/shortline/storefile"
)

// searching is the floor of a nearby request. Before the canned answer, it searches the index, copies a ready text and
// the distance of each store, and sets the headers that the API promises. It reads no queue and no hours, estimates no
// wait and counts nothing.
func searching(stores int, canned echo.HandlerFunc) (echo.HandlerFunc, error) {
	data, err := newDataset(stores)
	if err != nil {
		return nil, err
	}
	index, err := buildIndex(data.points)
	headers := [...]string{"Cache-Control", "Shortline-Region", "Shortline-Token", "Vary", "X-Content-Type-Options",
		"X-Request-Id"}
	value := []string{"constant"}
	texts := bytes.Repeat([]byte{'x'}, stores*memory.Block) // about a name and an address each
	var huge memory.Huge
	huge.Add(unsafe.Pointer(&texts[0]), len(texts))
	huge.Advise()
	return func(c echo.Context) error {
		lat, rest, _ := strings.Cut(strings.TrimPrefix(c.QueryString(), "lat="), "&lng=")
		lng, _, _ := strings.Cut(rest, "&")
		var hits [6]geo.Hit // the sixth tells whether there is another page
		q := question{k: len(hits), within: 5000}
		q.at.Lat, _ = strconv.ParseFloat(lat, 64) // path wrote them
		q.at.Lng, _ = strconv.ParseFloat(lng, 64)
		found := search(index, q, hits[:])
		found = found[:min(len(found), 5)]
		for _, h := range found {
			memory.PrefetchBlock(unsafe.Pointer(&texts[int(h.Ref)*memory.Block]))
		}
		body := make([]byte, 0, 6*memory.Block)
		for _, h := range found {
			body = append(body, texts[int(h.Ref)*memory.Block:][:memory.Block]...)
			body = strconv.AppendInt(body, int64(h.Distance*1000), 10)
		}
		runtime.KeepAlive(body)
		for _, name := range headers {
			c.Response().Header()[name] = value
		}
		return canned(c)
	}, err
}

// committing is the floor of an update. Before the canned answer, it commits a report through the node's batcher. It
// checks no key, reads and writes no JSON, and follows no feed. The batcher runs in group until ctx ends.
func committing(
	ctx context.Context, group *errgroup.Group, dsn string, canned echo.HandlerFunc,
) (echo.HandlerFunc, error) {
	const inFlight = 8 // the default of --commits-in-flight
	db, err := postgres.Open(ctx, postgres.Config{Write: dsn, WriteConns: inFlight})
	if err != nil {
		return nil, err
	}
	batcher := replication.NewBatcher(db, replication.BatcherConfig{InFlight: inFlight})
	group.Go(func() error { return errors.Join(batcher.Run(ctx), db.Close()) })
	var all replication.Write
	for i := range writeStores {
		store := writeStore(i)
		all.Items = append(all.Items, replication.Item{Put: &store})
	}
	_, _, err = batcher.Submit(ctx, all)
	return func(c echo.Context) error {
		length := rand.IntN(41)
		update := &shortline.QueueUpdate{ID: shortline.StoreID(c.Param("id")), Length: &length}
		if _, _, err := batcher.Submit(ctx, replication.Write{Items: []replication.Item{{Queue: update}}}); err != nil {
			return err
		}
		return canned(c)
	}, err
}

// importFloor reads the file, commits its stores and indexes them, in this process: without HTTP, the survey and the
// feed's reads. It gives the stores ascending ids, which is the database's best case. The result is the CPU time
// divided among all cores, or the time of SQLite's single writer if that is longer.
func importFloor(ctx context.Context, file, dir string) (_ time.Duration, err error) {
	in, err := os.Open(file)
	if err != nil {
		return 0, err
	}
	defer in.Close()
	rows, err := storefile.NewReader(in, storefile.Options{Format: storefile.CSV})
	if err != nil {
		return 0, err
	}
	db, err := sqlite.Open(ctx, sqlite.Config{Dir: dir})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	view := new(edge.Catalog).Begin()
	view.Built()
	before, writing := usageNow(), time.Duration(0)
	for n, more := 0, true; more; {
		var items []replication.Item
		var changes []shortline.Change
		for ; len(items) < 500; n++ {
			row, err := rows.Next()
			if more = !errors.Is(err, io.EOF); !more {
				break
			}
			if err != nil {
				return 0, err
			}
			row.Store.ID = shortline.StoreID(strconv.Itoa(1e9 + n))
			items = append(items, replication.Item{Put: &row.Store})
			changes = append(changes, shortline.Change{Kind: shortline.StorePut, Rev: 1, Store: &row.Store})
		}
		began := time.Now()
		if _, _, err := db.Commit(ctx, []replication.Write{{Items: items}}); err != nil {
			return 0, err
		}
		writing += time.Since(began)
		view.Apply(changes)
	}
	return max(writing, (usageNow().own-before.own)/time.Duration(runtime.NumCPU())), nil
}

// timed is how long a job took, and its floor.
type timed struct{ took, floor time.Duration }

// measureTests runs make test without cached results. No order of these tests can beat their CPU time divided among
// all cores.
func (b *bench) measureTests(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "make", "test", "ARGS=") // not those of make bench
	cmd.Env = append(os.Environ(), "GOFLAGS=-count=1 "+os.Getenv("GOFLAGS"))
	cmd.Stdout, cmd.Stderr = b.log, b.log
	before, began := usageNow(), time.Now()
	err := cmd.Run()
	took, busy := time.Since(began), usageNow().busy-before.busy
	if err != nil {
		return fmt.Errorf("make test, after %v and %v of CPU time: %w", took.Round(time.Second), busy, err)
	}
	b.tests = timed{took, busy / time.Duration(runtime.NumCPU())}
	return nil
}
