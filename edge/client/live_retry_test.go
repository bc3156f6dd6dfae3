package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/shortline/shortline"
)

func TestLiveKeepsToRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var servers sync.WaitGroup
		defer servers.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		begin, asked := time.Now(), make(chan time.Duration, 1000)
		refuse := func(context.Context, string, string) (net.Conn, error) {
			asked <- time.Since(begin)
			ours, theirs := net.Pipe()
			servers.Go(func() {
				defer theirs.Close()
				_, _ = theirs.Read(make([]byte, 4096))
				_, _ = io.WriteString(theirs, "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 40\r\n\r\n")
			})
			return ours, nil
		}
		transport := &http.Transport{DialContext: refuse}
		c, err := New(Config{Server: "http://test", HTTPClient: &http.Client{Transport: transport}})
		if err != nil {
			t.Fatal(err)
		}
		live, err := c.NewLive(LiveConfig{Stores: []shortline.StoreID{"a"}, On: func(LiveEvent) error { return nil }})
		if err := errors.Join(err, live.Run(ctx)); err != nil || len(asked) < 2 {
			t.Fatalf("it gave up: %v", err)
		}
		if _, second := <-asked, <-asked; second < 40*time.Second {
			t.Errorf("it came back after %v", second)
		}
	})
}

func TestLiveUsesAnotherRegionDuringRetryAfter(t *testing.T) {
	r := liveRun{Live: &Live{client: &Client{server: "a"}}, known: []string{"a", "b"}, bad: []string{"a", "b"},
		notBefore: map[string]time.Time{"a": time.Now().Add(time.Hour)}}
	if server, pause := r.target(t.Context()); server != "b" || pause != 0 {
		t.Errorf("it tries %s after %v", server, pause)
	}
}

func TestLiveOutlivesANotFoundOnceConnected(t *testing.T) {
	for _, connected := range []bool{false, true} {
		if r := (liveRun{connected: connected}); r.isFinal(&Problem{Status: 404}) == connected {
			t.Errorf("connected: %v, final: %[1]v", connected)
		}
	}
}
