package client_test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// Encoding a response again gives what the node sent, so no field is missing or misnamed.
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

func TestConditions(t *testing.T) {
	c, stop := exampleClient()
	defer stop()
	ctx, store := t.Context(), shortline.Store{ID: "new", Name: "New"}
	if _, err := c.PutStoreIf(ctx, store, client.Condition{}); err == nil {
		t.Error("an empty ETag makes an unconditional write")
	}
	first := must(c.PutStoreIf(ctx, store, client.Condition{Absent: true}))
	store.Name = "Newer"
	if _, err := c.PutStoreIf(ctx, store, client.Condition{Absent: true}); !errors.Is(err, client.ErrConditionFailed) {
		t.Errorf("created twice: %v", err)
	}
	second := must(c.PutStoreIf(ctx, store, client.Condition{Match: first.ETag}))
	err := c.DeleteStoreIf(ctx, "new", client.Condition{Match: first.ETag})
	if !errors.Is(err, client.ErrConditionFailed) {
		t.Errorf("deleted by an old ETag: %v", err)
	}
	check(c.DeleteStoreIf(ctx, "new", client.Condition{Match: second.ETag}))
}

// losesFirstAnswer forwards every request, but drops the first response.
type losesFirstAnswer struct{ lost bool }

func (l *losesFirstAnswer) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || l.lost {
		return res, err
	}
	l.lost = true
	return nil, errors.Join(io.ErrUnexpectedEOF, res.Body.Close())
}

func TestOwnWriteIsNoConflict(t *testing.T) {
	server, key, stop := exampleNode()
	defer stop()
	c := must(client.New(client.Config{Server: server, Key: key,
		HTTPClient: &http.Client{Transport: &losesFirstAnswer{}}}))
	_, err := c.PutStoreIf(t.Context(), shortline.Store{ID: "new", Name: "New"}, client.Condition{Absent: true})
	if p, ok := errors.AsType[*client.Problem](err); !ok || !p.OutcomeUnknown() {
		t.Errorf("a write that was applied ends with: %v", err)
	}
}
