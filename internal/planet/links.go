package planet

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/shortline/shortline/regions"
)

// links holds the proxies between regions. A connection to another region may go through a Proxy, which can delay or
// cut it. Connections within a region are direct.
type links struct {
	delay  func(a, b regions.ID) time.Duration // one way
	direct bool                                // use no proxies

	mu  sync.Mutex
	all map[link]*Proxy // guarded by mu
}

// link is the route from a region to an address in another region.
type link struct {
	from, to regions.ID
	target   string
}

func newLinks(delay func(a, b regions.ID) time.Duration) *links {
	return &links{delay: delay, all: map[link]*Proxy{}}
}

// via returns the address at which region from reaches target in region to. The address never changes.
func (l *links) via(from, to regions.ID, target string) (string, error) {
	if from == to || l.direct {
		return target, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	key := link{from, to, target}
	if p := l.all[key]; p != nil {
		return p.Addr(), nil
	}
	p, err := StartProxy(target, l.delay(from, to))
	if err != nil {
		return "", fmt.Errorf("link %s to %s: %w", from, to, err)
	}
	l.all[key] = p
	return p.Addr(), nil
}

// each calls do for every link between a and b. If b is "", it does so for every link of a.
func (l *links) each(a, b regions.ID, do func(*Proxy)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, p := range l.all {
		if key.from == a && (b == "" || key.to == b) || key.to == a && (b == "" || key.from == b) {
			do(p)
		}
	}
}

func (l *links) close() error {
	l.mu.Lock()
	all := l.all
	l.all = nil
	l.mu.Unlock()
	var err error
	for _, p := range all {
		err = errors.Join(err, p.Close())
	}
	return err
}
