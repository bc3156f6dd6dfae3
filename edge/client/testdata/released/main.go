// Command released uses the Go client as it was released. It must go on printing the same: do not adapt it.
// edge/console/e2e/released.spec.ts runs it with the URL of a node and an admin key.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// service is what a program's own interface may look like. Even a new optional argument would break it.
type service interface {
	AdminGet(context.Context, string, any) (client.Answer, error)
	AdminPost(context.Context, string, any, any) (client.Answer, error)
	CreateKey(context.Context, client.KeySpec) (*client.KeyAnswer, error)
	DeleteStore(context.Context, shortline.StoreID) error
	ExplainRoute(context.Context, string, float64, float64) (*client.RouteAnswer, error)
	Healthy(context.Context) error
	Import(context.Context, client.ImportFormat, io.Reader) (*client.ImportAnswer, error)
	ImportBytes(context.Context, client.ImportFormat, []byte) (*client.ImportAnswer, error)
	Keys(context.Context) (*client.KeysAnswer, error)
	Nearby(context.Context, client.NearbyQuery) (*client.NearbyAnswer, error)
	NewLive(client.LiveConfig) (*client.Live, error)
	PutStore(context.Context, shortline.Store) (*client.StoreAnswer, error)
	Queue(context.Context, shortline.StoreID, client.ReadOptions) (*client.QueueAnswer, error)
	Regions(context.Context) (*client.RegionsAnswer, error)
	RevokeKey(context.Context, shortline.KeyID) (*client.KeyAnswer, error)
	RotateKey(context.Context, shortline.KeyID, time.Duration) (*client.KeyAnswer, error)
	Session() *client.Session
	SetQueue(context.Context, shortline.QueueUpdate, client.WriteOptions) (*client.SetQueueAnswer, error)
	SetQueues(context.Context, []shortline.QueueUpdate, client.WriteOptions) (*client.SetQueuesAnswer, error)
	Store(context.Context, shortline.StoreID, client.ReadOptions) (*client.StoreAnswer, error)
}

// These types can be compared.
var (
	_ map[client.NearbyStore]bool
	_ map[client.NearbyQueue]bool
	_ map[client.LiveStore]bool
	_ map[client.QueueResult]bool
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func main() {
	ctx, write := context.Background(), client.WriteOptions{}
	var c service = must(client.New(client.Config{Server: os.Args[1], AdminServer: os.Args[1], Key: os.Args[2]}))
	fmt.Println("put",
		must(c.PutStore(ctx, shortline.Store{ID: "a", Name: "A", Lat: 1, Tags: []string{"x"}})).Created())
	fmt.Println("import", must(c.Import(ctx, client.CSV, strings.NewReader("id,name,lat,lng\nb,B,1,0.01\n"))).Created)
	fmt.Println("set", must(c.SetQueue(ctx, shortline.QueueUpdate{ID: "a", Length: new(3)}, write)).WaitS)
	fmt.Println("reported", must(c.Queue(ctx, "b", client.ReadOptions{Consistency: client.Strong})).Reported())
	near := must(c.Nearby(ctx, client.NearbyQuery{Lat: 1, Radius: "2km", Limit: 3, Tags: []string{"x"}})).Stores
	fmt.Println("nearby", len(near), near[0].Name, near[0].Queue.Length)
	key := must(c.CreateKey(ctx, client.KeySpec{Name: "k", Scopes: []shortline.Scope{shortline.ScopeAdmin}}))
	fmt.Println("revoked", must(c.RevokeKey(ctx, key.ID)).RevokedAt != nil)
	live := must(c.NewLive(client.LiveConfig{Stores: []shortline.StoreID{"a"}, On: func(e client.LiveEvent) error {
		switch e.Kind {
		case client.LiveSnapshot:
			fmt.Println("snapshot", e.Stores[0].Length)
			must(c.SetQueues(ctx, []shortline.QueueUpdate{{ID: "a", Delta: new(1)}}, write))
		case client.LiveChanged:
			fmt.Println("change", e.Queue.Length)
			return c.DeleteStore(ctx, "a")
		case client.LiveRemoved:
			_, err := c.Store(ctx, e.ID, client.ReadOptions{})
			return err
		}
		return e.Err
	}}))
	fmt.Println("removed", errors.Is(live.Run(ctx), shortline.ErrNotFound))
}
