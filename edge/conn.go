package edge

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// lazyListener returns connections that set a deadline only when a call could block past it.
type lazyListener struct{ net.Listener }

func (l lazyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &lazyConn{Conn: c}, nil
}

// lazyConn is a connection that moves a deadline only when it has to.
//
// net/http sets eight deadlines per request, nearly all later than the previous one. Each changes a timer that is
// shared with the network poller. lazyConn only records such a change. The underlying deadline may be earlier than the
// recorded one, but never later. If it expires, the interrupted call sets the recorded deadline and continues. So a
// busy connection changes a timer once in half a minute.
//
// Deadlines behave as on any net.Conn. After a call of SetDeadline, every change is applied at once. net/http makes
// that call before a handler hijacks the connection, and the handler may then use the underlying connection.
type lazyConn struct {
	net.Conn
	read, write lazyDeadline
}

// lazyDeadline is the deadline of one direction.
type lazyDeadline struct {
	mu     sync.Mutex
	noted  time.Time // the requested deadline, or zero; mu guards this and the fields below
	set    time.Time // the deadline of the underlying connection
	active int       // calls that may be blocked on it
	direct bool      // apply changes at once
}

// change records t. It also sets t if a call in progress would otherwise block too long.
func (d *lazyDeadline) change(t time.Time, set func(time.Time) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.noted = t
	if !d.direct && (d.active == 0 || !d.late()) {
		return nil
	}
	d.set = t
	return set(t)
}

// late reports whether the underlying connection would time out too late.
func (d *lazyDeadline) late() bool {
	return !d.noted.IsZero() && (d.set.IsZero() || d.noted.Before(d.set))
}

// begin runs before a call that may block. It ensures that the call does not time out too late.
func (d *lazyDeadline) begin(set func(time.Time) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.late() {
		if passed(d.noted) { // as for an aborted read: no need to set the deadline
			return os.ErrDeadlineExceeded
		}
		d.set = d.noted
		if err := set(d.set); err != nil {
			return err
		}
	}
	d.active++
	return nil
}

// end runs after the call, with its error. It reports whether the call timed out too early and must continue.
func (d *lazyDeadline) end(err error, set func(time.Time) error) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active--
	if err == nil || d.direct || !errors.Is(err, os.ErrDeadlineExceeded) || passed(d.noted) {
		return false
	}
	d.set = d.noted
	return set(d.set) == nil
}

func passed(t time.Time) bool { return !t.IsZero() && time.Until(t) <= 0 }

func (c *lazyConn) Read(p []byte) (int, error) {
	for {
		if err := c.read.begin(c.Conn.SetReadDeadline); err != nil {
			return 0, err
		}
		n, err := c.Conn.Read(p)
		if !c.read.end(err, c.Conn.SetReadDeadline) {
			return n, err
		}
		if n > 0 {
			return n, nil
		}
	}
}

func (c *lazyConn) Write(p []byte) (int, error) {
	written := 0
	for {
		if err := c.write.begin(c.Conn.SetWriteDeadline); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(p[written:])
		written += n
		if !c.write.end(err, c.Conn.SetWriteDeadline) {
			return written, err
		}
	}
}

func (c *lazyConn) SetReadDeadline(t time.Time) error {
	return c.read.change(t, c.Conn.SetReadDeadline)
}

func (c *lazyConn) SetWriteDeadline(t time.Time) error {
	return c.write.change(t, c.Conn.SetWriteDeadline)
}

func (c *lazyConn) SetDeadline(t time.Time) error {
	for _, d := range []*lazyDeadline{&c.read, &c.write} {
		d.mu.Lock()
		d.direct = true
		d.mu.Unlock()
	}
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// CloseWrite shuts the writing side down; net/http does so before it closes a connection whose client may still be
// sending.
func (c *lazyConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
