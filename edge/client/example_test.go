package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

func Example() {
	server, key, stop := exampleNode() // yours: "http://127.0.0.1:8080", and a key from "shortline keys create"
	defer stop()
	ctx := context.Background()

	c, err := client.New(client.Config{Server: server, Key: key})
	if err != nil {
		log.Fatal(err)
	}
	_, err = c.SetQueue(ctx, shortline.QueueUpdate{ID: "bakery", Length: new(3)}, client.WriteOptions{})
	if err != nil {
		log.Fatal(err)
	}
	near, err := c.Nearby(ctx, client.NearbyQuery{Lat: 52.52, Lng: 13.4, Radius: "2km"})
	if err != nil {
		log.Fatal(err)
	}
	for _, s := range near.Stores {
		if s.Queue != nil { // nil: closed, or not known
			fmt.Printf("%s, %.0f m: %d s\n", s.Name, s.DistanceM, s.Queue.WaitS)
		}
	}
	// Output:
	// Bäckerei Süd, 68 m: 180 s
	// Kiosk, 1112 m: 60 s
}

// By bicycle, the shorter line is worth the longer way.
func ExampleClient_Nearby_fastest() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	for _, speed := range []float64{1.4, 5} {
		near, err := c.Nearby(ctx, client.NearbyQuery{Lat: 52.52, Lng: 13.4, Sort: "fastest", Speed: speed})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(speed, "m/s:", near.Stores[0].Name)
	}
	// Output:
	// 1.4 m/s: Bäckerei Süd
	// 5 m/s: Kiosk
}

func ExampleClient_Nearby_later() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	near, err := c.Nearby(ctx, client.NearbyQuery{Lat: 52.52, Lng: 13.4, At: monday.Add(5 * time.Minute)})
	if err != nil {
		log.Fatal(err)
	}
	if s := near.Stores[0]; s.Expected != nil {
		fmt.Printf("%s: about %.0f people\n", s.Name, s.Expected.Length)
	}
	// Output: Bäckerei Süd: about 7 people
}

func ExampleClient_Nearby_fields() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	fields := []string{"id", "brand", "tags", "hours", "phone"}
	near, err := c.Nearby(ctx, client.NearbyQuery{Lat: 52.52, Lng: 13.4, Fields: fields})
	if err != nil {
		log.Fatal(err)
	}
	s := near.Stores[0]
	fmt.Println(s.ID, s.Brand, s.Tags.List(), s.Hours, s.Phone)
	// Output: bakery Süd [coffee wifi] Mo-Sa 07:00-18:00 +49 30 23125000
}

func ExampleClient_Search() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	found, err := c.Search(ctx, client.SearchQuery{Text: "back sud", Near: &client.Place{Lat: 52.52, Lng: 13.4}})
	if err != nil {
		log.Fatal(err)
	}
	for _, s := range found.Stores {
		fmt.Printf("%s, %.0f m\n", s.Name, s.DistanceM)
	}
	// Output: Bäckerei Süd, 68 m
}

func ExampleClient_Stats() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	stats, err := c.Stats(ctx, "bakery", client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	h := stats.Busiest[0]
	fmt.Printf("busiest: %s %d:00 (%s), %.0f people\n", h.Day, h.Hour, stats.Timezone, *h.MeanLength)
	// Output: busiest: Mo 9:00 (Europe/Berlin), 12 people
}

func ExampleClient_Forecast() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	forecast, err := c.Forecast(ctx, "bakery", client.ForecastQuery{Hours: 2})
	if err != nil {
		log.Fatal(err)
	}
	for _, h := range forecast.Hours {
		fmt.Println(h.At.UTC().Format("15:04"), "over five minutes:", h.WaitS > 300)
	}
	// Output:
	// 10:00 over five minutes: true
	// 11:00 over five minutes: true
}

func ExampleClient_Map() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	m, err := c.Map(ctx, client.MapQuery{Box: "13.3,52.525,13.5,52.6"})
	if err != nil {
		log.Fatal(err)
	}
	for i, id := range m.IDs {
		if wait := m.WaitS[i]; wait != nil {
			fmt.Println(id, m.Lat[i], m.Lng[i], *wait)
		}
	}
	// Output: kiosk 52.53 13.4 60
}

// Two people edit the same version of a store. The second does not overwrite the first.
func ExampleClient_PutStoreIf() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	read, err := c.Store(ctx, "kiosk", client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for _, name := range []string{"Anna's Kiosk", "Ben's Kiosk"} {
		read.Name = name
		switch _, err := c.PutStoreIf(ctx, read.Store, client.Condition{Match: read.ETag}); {
		case errors.Is(err, client.ErrConditionFailed):
			fmt.Println(name, "is refused: read the store again")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println(name, "is saved")
		}
	}
	// Output:
	// Anna's Kiosk is saved
	// Ben's Kiosk is refused: read the store again
}

func ExampleClient_NewLive() {
	c, stop := exampleClient()
	defer stop()
	ctx := context.Background()

	ctx, done := context.WithCancel(ctx)
	defer done()
	on := func(e client.LiveEvent) (err error) {
		switch e.Kind {
		case client.LiveSnapshot: // at the start, and after each reconnection
			fmt.Println(e.Stores[0].Name, "has", e.Stores[0].Length)
			_, err = c.SetQueue(ctx, shortline.QueueUpdate{ID: "kiosk", Delta: new(2)}, client.WriteOptions{})
		case client.LiveChanged:
			fmt.Println("now", e.Queue.Length)
			done()
		}
		return err
	}
	live, err := c.NewLive(client.LiveConfig{Stores: []shortline.StoreID{"kiosk"}, On: on})
	if err != nil {
		log.Fatal(err)
	}
	if err := live.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// Kiosk has 1
	// now 3
}
