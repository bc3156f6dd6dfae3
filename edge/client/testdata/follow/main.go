// Command follow prints the live events of the store "a" at a server. edge/console/e2e/cuts.spec.ts runs it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

func main() {
	c, err := client.New(client.Config{Server: os.Args[1]})
	if err != nil {
		log.Fatal(err)
	}
	live, err := c.NewLive(client.LiveConfig{Stores: []shortline.StoreID{"a"}, On: func(e client.LiveEvent) error {
		switch e.Kind {
		case client.LiveSnapshot:
			fmt.Printf("connected to %s, %d in line\n", e.Server, e.Stores[0].Length)
		case client.LiveChanged:
			fmt.Printf("%d in line\n", e.Queue.Length)
		}
		return nil
	}})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(live.Run(context.Background()))
}
