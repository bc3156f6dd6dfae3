package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
)

// scriptedServer answers in memory, inside a synctest bubble.
type scriptedServer func(http.ResponseWriter)

func (s scriptedServer) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	s(w)
	return w.Result(), nil
}

// A polling watch is told to pause for a minute. From then on it reaches a node that has an older report.
func TestPollingWatchAfterAHiccup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin, asked, out := time.Now(), 0, new(strings.Builder)
		server := scriptedServer(func(w http.ResponseWriter) {
			switch asked++; {
			case asked == 1:
				_, _ = fmt.Fprint(w, `{"length":2,"updated_at":"2026-11-23T09:00:02Z"}`)
			case asked == 2:
				w.Header().Set("Retry-After", "60")
				w.WriteHeader(http.StatusTooManyRequests)
			case time.Since(begin) < time.Minute:
				t.Error("Retry-After is ignored")
			case time.Since(begin) < time.Minute+watchHoldBack && strings.Contains(out.String(), `"length":1`):
				t.Error("the older report is not held back")
			default:
				_, _ = fmt.Fprint(w, `{"length":1,"updated_at":"2026-11-23T09:00:01Z"}`)
			}
		})
		c, err := client.New(client.Config{Server: "http://test", HTTPClient: &http.Client{Transport: server}})
		noError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		w := watch{client: c, ids: []shortline.StoreID{"a"}, asJSON: true, stdout: out, stderr: io.Discard,
			last: make([]client.Queue, 1), olderSince: map[int]time.Time{}}
		noError(t, w.run(ctx, time.Second))
		if strings.Count(out.String(), `"length":1`) != 1 {
			t.Errorf("the report that stays is not printed once:\n%s", out)
		}
	})
}
