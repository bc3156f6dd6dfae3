package client_test

import (
	"context"
	"net"
	"os"
	"sync"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/sqlite"
)

// monday is the fixed time of the example node's clock.
var monday = time.Date(2026, 11, 23, 9, 0, 0, 0, time.UTC)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// exampleClient is a client of a new exampleNode.
func exampleClient() (c *client.Client, stop func()) {
	server, key, stop := exampleNode()
	return must(client.New(client.Config{Server: server, AdminServer: server, Key: key})), stop
}

// exampleNode runs a real node with two stores in Berlin. It returns its URL and an admin key.
func exampleNode() (url, secret string, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	dir := must(os.MkdirTemp("", "shortline-example"))
	now := func() time.Time { return monday }
	db := must(sqlite.Open(ctx, sqlite.Config{Dir: dir, Now: now}))
	key, secret, err := shortline.NewKey("examples", []shortline.Scope{shortline.ScopeAdmin}, nil, monday)
	check(err)
	for _, item := range []replication.Item{
		{Key: &key},
		{Put: &shortline.Store{ID: "bakery", Name: "Bäckerei Süd", Lat: 52.52, Lng: 13.401, Brand: "Süd",
			Tags: []string{"coffee", "wifi"}, Hours: "Mo-Sa 07:00-18:00", Phone: "+49 30 23125000"}},
		{Put: &shortline.Store{ID: "kiosk", Name: "Kiosk", Lat: 52.53, Lng: 13.4}},
		{Queue: &shortline.QueueUpdate{ID: "bakery", Length: new(12), ObservedAt: monday.Add(-time.Hour)}},
		{Queue: &shortline.QueueUpdate{ID: "bakery", Length: new(8)}},
		{Queue: &shortline.QueueUpdate{ID: "kiosk", Length: new(1)}},
	} {
		_, _, err := db.Commit(ctx, []replication.Write{{Items: []replication.Item{item}}})
		check(err)
	}
	catalog := &edge.Catalog{Now: now}
	feed := replication.NewFeed(db, catalog, replication.FeedConfig{})
	batcher := replication.NewBatcher(db, replication.BatcherConfig{Committed: func(replication.Token) { feed.Poke() }})
	server := must(edge.New(edge.Config{DetailsBytes: 32 << 20},
		edge.Deps{Catalog: catalog, Feed: feed, Writer: batcher, Details: db, Stores: db, Rollups: db, Now: now}))
	public, admin := must(net.Listen("tcp", "127.0.0.1:0")), must(net.Listen("tcp", "127.0.0.1:0"))
	var parts sync.WaitGroup
	parts.Go(func() { check(feed.Run(ctx)) })
	parts.Go(func() { check(batcher.Run(ctx)) })
	parts.Go(func() { check(server.Run(ctx, public, admin)) })
	check(feed.Latest(ctx, time.Minute))
	return "http://" + public.Addr().String(), secret, func() {
		cancel()
		parts.Wait()
		check(db.Close())
		check(os.RemoveAll(dir))
	}
}
