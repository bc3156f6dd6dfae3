package planet

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// Servers get ports below the ephemeral range. Otherwise a client that keeps dialing a stopped server could take its
// port.
const firstPort, lastPort = 14000, 32000

const loopback = "127.0.0.1"

// given holds the ports that this process has handed out. Servers start in parallel. If two got the same port, the
// loser's readiness check could reach the winner before the loser exits.
var given = struct {
	sync.Mutex
	ports map[int]bool // guarded by Mutex
}{ports: map[int]bool{}}

// freePorts returns n loopback ports that are free now. It repeats no port while enough remain. Another process may
// take a port before the caller does, so callers retry with other ports.
func freePorts(n int) ([]int, error) {
	given.Lock()
	defer given.Unlock()
	if len(given.ports) > (lastPort-firstPort)/2 {
		clear(given.ports)
	}
	var ports []int
	for range 1000 {
		if len(ports) == n {
			return ports, nil
		}
		port := firstPort + rand.IntN(lastPort-firstPort)
		if !slices.Contains(ports, port) && !given.ports[port] && isFree(port) {
			ports = append(ports, port)
			given.ports[port] = true
		}
	}
	return nil, errors.New("found no free port on " + loopback)
}

// isFree is false for a port that is reserved, too.
func isFree(port int) bool {
	// Go sets SO_REUSEADDR, with which a port that is bound but not listened on would count as free.
	strict := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var err error
		failed := c.Control(func(fd uintptr) {
			err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 0)
		})
		return errors.Join(failed, err)
	}}
	ln, err := strict.Listen(context.Background(), "tcp", address(port))
	if err != nil {
		return false
	}
	return ln.Close() == nil
}

func address(port int) string { return home.address(port) }

func (s *site) address(port int) string { return net.JoinHostPort(s.host, strconv.Itoa(port)) }

// reservation holds a port while our server is not listening on it. The port is bound, so freePorts skips it in every
// process. It is not listened on, so a server with SO_REUSEADDR can take it, and all our servers set that. Only Linux
// allows this. Elsewhere a reservation holds nothing.
type reservation struct {
	site *site
	port int
	fd   int // -1: nothing is kept
}

// reserve returns n reservations for servers at a site. The caller releases them. It prefers the wanted ports if nobody
// listens on them. It reserves on loopback even for other sites, so that no two servers on a machine share a port.
func reserve(s *site, n int, wanted ...int) ([]*reservation, error) {
	ports, err := freePorts(n)
	if err != nil {
		return nil, err
	}
	all := make([]*reservation, n)
	for i, port := range ports {
		if i < len(wanted) && !listens(wanted[i]) {
			port = wanted[i]
		}
		all[i] = &reservation{site: s, port: port, fd: bind(port)}
	}
	return all, nil
}

// listens reports whether a loopback port accepts connections. isFree cannot tell, because it stays false for a minute
// after the last connection.
func listens(port int) bool {
	conn, err := net.DialTimeout("tcp", address(port), time.Second)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

func releaseAll(all []*reservation) {
	for _, r := range all {
		r.release()
	}
}

func (r *reservation) addr() string { return r.site.address(r.port) }

func (r *reservation) release() {
	if r.fd >= 0 {
		_ = syscall.Close(r.fd)
		r.fd = -1
	}
}
