// Command ogen uses a node through the client that ogen makes. That client validates requests and answers.
package main

import (
	"context"
	"fmt"
	"os"

	"generators/ogen/api"
)

func main() {
	ctx := context.Background()
	c := must(api.NewClient(os.Getenv("API"), key(os.Getenv("KEY"))))

	file := api.ImportStoresReqApplicationJSON(`[{"id":"cafe","name":"Corner Cafe","lat":40.759,"lng":-73.9845}]`)
	imported := must(c.ImportStores(ctx, &file, api.ImportStoresParams{})).(*api.ImportAnswerHeaders)
	fmt.Println("imported", imported.Response.Created)

	report := &api.PostQueueReqApplicationJSON{Length: api.NewOptNilInt(7)}
	reported := must(c.PostQueue(ctx, report, api.PostQueueParams{ID: "cafe"})).(*api.QueueAnswerHeaders)
	fmt.Println("reported", reported.Response.Length.Value)

	near := must(c.Nearby(ctx, api.NearbyParams{Lat: 40.758, Lng: -73.9855})).(*api.NearbyAnswerHeaders)
	for _, store := range near.Response.Stores {
		fmt.Printf("%s: %d waiting\n", store.Name.Value, store.Queue.Value.Length)
	}

	must(c.DeleteStore(ctx, api.DeleteStoreParams{ID: "cafe"}))
	fmt.Println(must(c.GetStore(ctx, api.GetStoreParams{ID: "cafe"})).(*api.NotFoundHeaders).Response.Type)
}

// key is sent where the document asks for it.
type key string

func (k key) ApiKey(context.Context, api.OperationName) (api.ApiKey, error) {
	return api.ApiKey{Token: string(k)}, nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
