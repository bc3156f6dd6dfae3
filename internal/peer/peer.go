// Package peer carries calls between the nodes, database agents and controllers of one deployment. It uses HTTP/2 with
// prior knowledge, keeps one connection per pair, and signs requests with the cluster key.
//
// It promises to refuse a request that is not signed with the key, was altered, is too old, or that this process has
// seen before. It does so before anything acts on the body. It does not know what the requests mean.
//
// With an Identity, both ends also present certificates. Without one, nothing is encrypted and responses are not
// signed, so the network between nodes must be private.
package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/shortline/shortline/internal/pki"
)

// These are the protocol version of this binary, and the lowest version that its receivers need. Version 2 added uses
// of API keys. Version 3 added line notes and reports other than a length. Version 4 added conditional writes. An older
// receiver refuses only the write that uses such a feature.
const (
	Version = 4
	Needs   = 1
)

// Kind names why something was refused; kinds are part of the protocol.
type Kind string

// Kinds of refusals of whole requests.
const (
	Unauthorized Kind = "unauthorized"
	Skewed       Kind = "clock-skew"
	Replayed     Kind = "replayed"
	Malformed    Kind = "malformed"
	TooLarge     Kind = "too-large"
	TooNew       Kind = "version"
	Loop         Kind = "loop"
	Overloaded   Kind = "overloaded"
	Failed       Kind = "failed" // what was asked could not be done; the detail says why
)

// Status is the HTTP status of a refusal.
func (k Kind) Status() int {
	switch k {
	case Unauthorized, Skewed:
		return http.StatusUnauthorized
	case Replayed:
		return http.StatusConflict
	case Malformed:
		return http.StatusBadRequest
	case TooLarge:
		return http.StatusRequestEntityTooLarge
	case TooNew:
		return http.StatusUpgradeRequired
	case Loop:
		return http.StatusLoopDetected
	case Failed:
		return http.StatusUnprocessableEntity
	}
	return http.StatusServiceUnavailable
}

// Refusal is the body of the answer to a request that was refused as a whole.
type Refusal struct {
	Kind   Kind   `json:"error"`
	Detail string `json:"detail"`
}

// Error returns the kind and the detail.
func (r *Refusal) Error() string { return string(r.Kind) + ": " + r.Detail }

// NewTransport returns a transport that keeps a connection to each peer. It detects a dead or frozen peer by pings,
// because a healthy request may take as long as a held write. A nil id means no TLS. URLs begin with Scheme(id).
func NewTransport(id *pki.Identity) *http.Transport {
	t := &http.Transport{
		Protocols:          new(http.Protocols),
		DialContext:        (&net.Dialer{Timeout: time.Second, KeepAlive: 15 * time.Second}).DialContext,
		DisableCompression: true,
		IdleConnTimeout:    90 * time.Second,
		HTTP2: &http.HTTP2Config{
			SendPingTimeout: time.Second, PingTimeout: time.Second, WriteByteTimeout: 5 * time.Second,
		},
	}
	if id == nil {
		t.Protocols.SetUnencryptedHTTP2(true)
		return t
	}
	t.Protocols.SetHTTP2(true)
	t.DialTLSContext = dialTLS(t.DialContext, id)
	return t
}

// Scheme is how the URLs of calls begin.
func Scheme(id *pki.Identity) string {
	if id == nil {
		return "http://"
	}
	return "https://"
}

// dialTLS makes the handshake part of dialing, so a failed handshake means that nothing was sent.
func dialTLS(
	dial func(ctx context.Context, network, addr string) (net.Conn, error), id *pki.Identity,
) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		secure := id.ClientConn(conn, "", "h2")
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, &net.OpError{Op: "dial", Net: network, Addr: conn.RemoteAddr(), Err: fmt.Errorf("TLS: %w", err)}
		}
		return secure, nil
	}
}

// handshakeTimeout bounds a handshake of TLS.
const handshakeTimeout = 3 * time.Second

// NeverSent reports whether err proves that the peer did not act on the request. Either it was not reached, or it
// refused our certificate. In TLS 1.3 that refusal arrives after the handshake, before or after the request is written.
func NeverSent(err error) bool {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return true
	}
	if op != nil && op.Op == "remote error" && slices.Contains(certificateAlerts, op.Err.Error()) {
		return true
	}
	return err != nil && strings.HasSuffix(err.Error(), notEstablished)
}

// HungUp reports whether err means that the connection was refused or closed. Only a working machine does that. A
// machine that is slow, off or cut off makes requests wait instead.
func HungUp(err error) bool {
	for _, is := range []error{syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EPIPE, io.EOF, io.ErrUnexpectedEOF} {
		if errors.Is(err, is) {
			return true
		}
	}
	return err != nil && strings.HasSuffix(err.Error(), notEstablished)
}

// notEstablished is net/http's error text for a new connection that closed before its first request was written. An
// early refusal of the certificate looks like this.
const notEstablished = "http2: client conn could not be established"

// certificateAlerts are crypto/tls's error texts for a refused certificate.
var certificateAlerts = func() (all []string) {
	for _, code := range []tls.AlertError{42, 43, 44, 45, 46, 48, 49, 116} {
		all = append(all, code.Error())
	}
	return all
}()

// Listen wraps l in TLS for a server. If id is nil, it returns l.
func Listen(l net.Listener, id *pki.Identity) net.Listener {
	if id == nil {
		return l
	}
	return &secured{l, id}
}

// secured is a listener whose connections end when the other end's certificate is revoked.
type secured struct {
	net.Listener
	id *pki.Identity
}

// Accept is part of net.Listener.
func (l *secured) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.id.ServerConn(conn, "h2"), nil
}

// NewServer returns a server that speaks only HTTP/2, so there is one protocol to bound and one connection per peer.
// The listener decides between prior knowledge and TLS (see Listen). No response may take longer than slowest.
func NewServer(handler http.Handler, slowest time.Duration, log *slog.Logger) *http.Server {
	s := &http.Server{
		Handler: handler, Protocols: new(http.Protocols),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: slowest,
		IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 8 << 10,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: 128, MaxReceiveBufferPerStream: 1 << 20, MaxReceiveBufferPerConnection: 4<<20 - 1,
		},
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	s.Protocols.SetUnencryptedHTTP2(true)
	s.Protocols.SetHTTP2(true)
	return s
}
