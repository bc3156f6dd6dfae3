// Command oapi-codegen uses a node through the client that oapi-codegen makes.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"

	"generators/oapi-codegen/api"
)

func main() {
	ctx := context.Background()
	c := must(api.NewClientWithResponses(os.Getenv("API"), api.WithRequestEditorFn(sendKey)))

	file := strings.NewReader("id,name,lat,lng\ncafe,Corner Cafe,40.759,-73.9845\n")
	imported := must(c.ImportStoresWithBodyWithResponse(ctx, nil, "text/csv", file))
	fmt.Println("imported", imported.JSON200.Created)

	reported := must(c.PostQueueWithResponse(ctx, "cafe", nil, api.PostQueueJSONRequestBody{Length: new(7)}))
	fmt.Println("reported", *reported.JSON200.Length)

	for _, store := range must(c.NearbyWithResponse(ctx, &api.NearbyParams{Lat: 40.758, Lng: -73.9855})).
		JSON200.Stores {
		fmt.Printf("%s: %d waiting\n", *store.Name, store.Queue.Length)
	}

	must(c.DeleteStoreWithResponse(ctx, "cafe", nil))
	fmt.Println(must(c.GetStoreWithResponse(ctx, "cafe", nil)).ApplicationproblemJSON404.Type)
}

func sendKey(_ context.Context, r *http.Request) error {
	r.Header.Set("Authorization", "Bearer "+os.Getenv("KEY"))
	return nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
