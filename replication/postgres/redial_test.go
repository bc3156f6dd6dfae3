package postgres

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// While a server refuses connections, only one reader retries it in each interval, however many there are.
func TestRedial(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer func() { _ = l.Close() }()
	var tries atomic.Int64
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			tries.Add(1)
			_ = conn.Close()
		}
	}()
	s := &Store{
		cfg: Config{}.withDefaults(), faults: map[side]*atomic.Pointer[error]{replica: new(atomic.Pointer[error])},
	}
	s.reads, err = newPool(replica, fmt.Sprintf("postgres://nobody@%s/x?sslmode=disable", l.Addr()), s.cfg, &s.redial)
	check(t, err)
	defer s.reads.Close()
	began, reads := time.Now(), 0
	for ; tries.Load() < 5; reads++ {
		if _, err := s.Head(deadline(t)); err == nil {
			t.Fatal("a read of nothing succeeded")
		}
	}
	// The driver may connect twice for one attempt, to ask for an older protocol.
	if most := 2 * (int64(time.Since(began)/redialAfter) + 1); tries.Load() > most {
		t.Errorf("%d attempts for %d reads in %v", tries.Load(), reads, time.Since(began))
	}
	if reads < 10 {
		t.Errorf("only %d reads were answered meanwhile", reads)
	}
}
