package client_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/shortline/shortline/edge/client"
)

// An answer that is encoded again is what the node sent, so no field is missing or misnamed.
func TestAnswersKeepEveryMember(t *testing.T) {
	c, stop := exampleClient()
	defer stop()
	same := func(answer any, raw []byte) {
		t.Helper()
		var got, want any
		check(errors.Join(json.Unmarshal(must(json.Marshal(answer)), &got), json.Unmarshal(raw, &want)))
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%T has\n%v\nthe node sent\n%v", answer, got, want)
		}
	}
	stats := must(c.Stats(t.Context(), "bakery", client.ReadOptions{}))
	same(stats, stats.Raw)
	forecast := must(c.Forecast(t.Context(), "bakery", client.ForecastQuery{}))
	same(forecast, forecast.Raw)
	all := must(c.Map(t.Context(), client.MapQuery{}))
	same(all, all.Raw)
	found := must(c.Search(t.Context(), client.SearchQuery{Text: "kiosk"}))
	same(found, found.Raw)
	near := must(c.Nearby(t.Context(),
		client.NearbyQuery{Lat: 52.52, Lng: 13.4, At: monday.Add(5 * time.Minute), NotClosed: true}))
	same(near, near.Raw)
}
