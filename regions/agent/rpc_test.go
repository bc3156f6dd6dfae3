package agent

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/peer"
	"github.com/shortline/shortline/regions"
)

// The client distinguishes an agent that is gone from a slow one. A gone agent leads to an earlier failover.
func TestGoneOrSlow(t *testing.T) {
	t.Parallel()
	client, err := peer.NewClient(peer.Keys{strings.Repeat("k", 32)}, nil)
	check(t, err)
	for _, test := range []struct {
		name  string
		serve func(net.Conn)
		gone  bool
	}{
		{"nobody listens", nil, true},
		{"something before it ends the connection", func(c net.Conn) { _ = c.Close() }, true},
		{"it accepts and says nothing", func(net.Conn) {}, false},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		if test.serve == nil {
			check(t, l.Close())
		} else {
			t.Cleanup(func() { _ = l.Close() })
			go func() {
				for {
					c, err := l.Accept()
					if err != nil {
						return
					}
					context.AfterFunc(t.Context(), func() { _ = c.Close() }) // or the collector would close it early
					test.serve(c)
				}
			}()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, err = NewClient(l.Addr().String(), client).Status(ctx)
		cancel()
		if err == nil || errors.Is(err, regions.ErrGone) != test.gone {
			t.Errorf("%s: %v, want gone %v", test.name, err, test.gone)
		}
	}
}
