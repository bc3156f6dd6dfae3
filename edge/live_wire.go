package edge

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"
)

// liveWire is the transport to one client. One goroutine reads, and one at a time writes.
type liveWire interface {
	read(b []byte) (int, error)
	// try writes as much of b as it can without blocking.
	try(w *rawWriter, b []byte) (int, error)
	// finish writes all of b. It returns os.ErrDeadlineExceeded if the client does not read in time.
	finish(b []byte, deadline time.Time) error
	closeWrite()
	close() error
}

// sendBuffer is how many bytes the kernel keeps for a client that does not read. They take about twice that much
// memory. Without a bound, such clients pin megabytes each.
//
// The receive buffer needs no bound, because the node does not read from such a client. Also, shrinking it below the
// advertised window would make the kernel drop data.
const sendBuffer = 16 << 10

// unsentBuffer is how much of the send buffer may be unsent data. More may be in flight to a distant client that reads,
// but little piles up for one that does not. The bound is soft: the kernel first fills a segment that it has begun.
const unsentBuffer = 4 << 10

// tcpWire bypasses net.Conn for writes, because that would park a goroutine for each slow client.
type tcpWire struct {
	conn  *net.TCPConn
	raw   syscall.RawConn
	early []byte // came together with the request
}

func newTCPWire(conn *net.TCPConn, early []byte) (*tcpWire, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	_ = conn.SetWriteBuffer(sendBuffer) // a failure only means that fewer clients fit
	limitUnsent(raw, unsentBuffer)
	return &tcpWire{conn, raw, early}, nil
}

func (t *tcpWire) read(b []byte) (int, error) {
	if len(t.early) > 0 {
		n := copy(b, t.early)
		if t.early = t.early[n:]; len(t.early) == 0 {
			t.early = nil
		}
		return n, nil
	}
	return t.conn.Read(b)
}

func (t *tcpWire) try(w *rawWriter, b []byte) (int, error) { return w.write(t.raw, b) }

func (t *tcpWire) finish(b []byte, deadline time.Time) error { return finish(t.conn, b, deadline) }
func (t *tcpWire) closeWrite()                               { _ = t.conn.CloseWrite() }
func (t *tcpWire) close() error                              { return t.conn.Close() }

// finish writes with a deadline. It clears the deadline afterwards, or the next write would fail.
func finish(conn net.Conn, b []byte, deadline time.Time) error {
	if err := conn.SetWriteDeadline(deadline); err != nil {
		return err
	}
	if _, err := conn.Write(b); err != nil {
		return err
	}
	return conn.SetWriteDeadline(time.Time{})
}

// connWire writes through net.Conn. If this node terminates TLS, bytes must not bypass it.
type connWire struct {
	net.Conn
	early []byte
}

func (t *connWire) read(b []byte) (int, error) {
	if len(t.early) > 0 {
		n := copy(b, t.early)
		t.early = t.early[n:]
		return n, nil
	}
	return t.Read(b)
}

// try leaves everything to finish, because such a connection has no non-blocking write.
func (t *connWire) try(*rawWriter, []byte) (int, error) { return 0, nil }

func (t *connWire) finish(b []byte, deadline time.Time) error { return finish(t.Conn, b, deadline) }

func (t *connWire) closeWrite() {
	if half, ok := t.Conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}

func (t *connWire) close() error { return t.Close() }

// answerWire is a streaming response over HTTP/2, where the connection cannot be hijacked. The handler must not return
// before the wire is closed.
type answerWire struct {
	w      io.Writer
	rc     *http.ResponseController
	gone   context.Context // ends when the client goes, or the wire is closed
	closed context.CancelFunc

	mu      sync.Mutex
	stopped bool // the handler is returning, so w must not be used; guarded by mu
}

func (t *answerWire) read([]byte) (int, error) {
	<-t.gone.Done()
	return 0, io.EOF
}

func (t *answerWire) try(*rawWriter, []byte) (int, error) { return 0, nil }

func (t *answerWire) finish(b []byte, deadline time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return net.ErrClosed
	}
	if err := t.rc.SetWriteDeadline(deadline); err != nil {
		return err
	}
	if _, err := t.w.Write(b); err != nil {
		return err
	}
	if err := t.rc.Flush(); err != nil {
		return err
	}
	return t.rc.SetWriteDeadline(time.Time{})
}

// stop aborts a blocked write and returns when no more writes can happen.
func (t *answerWire) stop() {
	_ = t.rc.SetWriteDeadline(time.Now())
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
}

func (t *answerWire) closeWrite() { t.closed() }

func (t *answerWire) close() error {
	t.closed()
	return nil
}
