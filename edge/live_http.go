package edge

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// liveProtocol is the server's subprotocol. A browser cannot send an Authorization header with a WebSocket. It may
// offer this subprotocol and a second one, which is liveKeyProtocol followed by its key.
const (
	liveProtocol    = "shortline"
	liveKeyProtocol = "key."
)

// liveSocket answers GET /v1/live.
func (s *Server) liveSocket(c echo.Context) error {
	r := c.Request()
	c.Response().Header().Set("Sec-Websocket-Version", "13") // for refusals
	if err := noParameters(r.URL.RawQuery); err != nil {
		return err
	}
	offered := protocols(r.Header)
	for _, p := range offered {
		if key, ok := strings.CutPrefix(p, liveKeyProtocol); ok && r.Header.Get("Authorization") == "" {
			r.Header.Set("Authorization", "Bearer "+key)
		}
	}
	// Check the key first. A page cannot see why its WebSocket failed, so it may ask with a plain request.
	if _, err := s.liveKey(r); err != nil {
		return err
	}
	accept, err := handshake(r)
	if err != nil {
		c.Response().Header().Set("Upgrade", "websocket")
		return err
	}
	conn, err := s.newLiveConn(c)
	if err != nil {
		return err
	}
	h := c.Response().Header().Clone()
	h.Del("Sec-Websocket-Version")
	h.Set("Upgrade", "websocket")
	h.Set("Connection", "Upgrade")
	h.Set("Sec-Websocket-Accept", accept)
	if slices.Contains(offered, liveProtocol) {
		h.Set("Sec-Websocket-Protocol", liveProtocol)
	}
	if err := s.takeOver(c, conn, http.StatusSwitchingProtocols, h); err != nil {
		return err
	}
	s.live.talks.Go(conn.listen)
	return nil
}

// liveEvents answers GET /v1/live/sse.
func (s *Server) liveEvents(c echo.Context) error {
	r := c.Request()
	order, err := parseLiveQuery(r.URL.RawQuery)
	if err != nil {
		return err
	}
	if err := allowFollow(s.readsOnly(r), &order); err != nil {
		return err
	}
	if last := r.Header.Get("Last-Event-Id"); last != "" {
		// A foreign or lost id does no harm, because the first message has the newest state.
		order.token, err = replication.ParseToken(last)
		order.hasMark = err == nil
	}
	conn, err := s.newLiveConn(c)
	if err != nil {
		return err
	}
	conn.sse, conn.plain = true, order.plain
	h := c.Response().Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // nginx would buffer the stream
	if r.Method == http.MethodHead {
		s.live.leave(conn)
		return c.NoContent(http.StatusOK)
	}
	if r.ProtoMajor > 1 {
		return s.streamEvents(c, conn, &order)
	}
	h = h.Clone()
	h.Set("Connection", "close") // the response ends when the connection closes
	if err := s.takeOver(c, conn, http.StatusOK, h); err != nil {
		return err
	}
	conn.say(liveAnswer{frame: []byte("retry: 1000\n\n")})
	s.live.talks.Go(conn.discard) // the client has nothing to send
	if order.hasMark {
		s.live.talks.Go(func() {
			s.live.catchUp(order.token)
			conn.begin(&order)
		})
		return nil
	}
	conn.begin(&order)
	return nil
}

// begin subscribes to what an event stream requested.
func (c *liveConn) begin(o *liveOrder) {
	if err := c.follow(o); err != nil {
		c.refuse(err)
		c.close(closePolicy, "", endProtocol)
	}
}

// streamEvents is liveEvents for a connection that is shared with other requests.
func (s *Server) streamEvents(c echo.Context, conn *liveConn, order *liveOrder) error {
	w := c.Response()
	w.WriteHeader(http.StatusOK)
	gone, closed := context.WithCancel(c.Request().Context())
	wire := &answerWire{w: w, rc: http.NewResponseController(w), gone: gone, closed: closed}
	conn.wire = wire
	s.live.enter(conn)
	if order.hasMark {
		s.live.catchUp(order.token)
	}
	conn.begin(order)
	<-gone.Done()
	conn.end(endClient)
	wire.stop()
	return nil
}

// newLiveConn checks whether the request may open a live connection, and counts it against the limits.
func (s *Server) newLiveConn(c echo.Context) (*liveConn, error) {
	r := c.Request()
	key, err := s.liveKey(r)
	if err != nil {
		return nil, err
	}
	if err := s.allowOrigin(r); err != nil {
		return nil, err
	}
	if _, err := s.state(); err != nil {
		return nil, err
	}
	select {
	case <-s.stopping:
		return nil, &apiError{
			kind: kindNotReady, detail: "this node is stopping; connect to another one", retryAfter: time.Second,
		}
	default:
	}
	conn := &liveConn{hub: s.live, address: addressOf(c.RealIP()), outside: outsider(r)}
	if key != nil {
		conn.key = key.ID
		if s.cfg.RequireKeyForReads {
			conn.only = key.Till()
		}
	}
	if err := s.live.admit(conn); err != nil {
		s.live.metrics.refused.Inc()
		return nil, err
	}
	return conn, nil
}

// liveKey checks that a request may read and returns its API key, or nil if it has none. A key that is sent must be
// valid, even if reads are public.
func (s *Server) liveKey(r *http.Request) (*shortline.Key, error) {
	if err := s.allowRead(r); err != nil && s.readsOnly(r) == "" {
		return nil, err
	}
	return s.bearer(r)
}

// addressOf identifies a client for limits: by its IPv4 address, or by its IPv6 /64, which is one household.
func addressOf(text string) netip.Addr {
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Addr{}
	}
	addr = addr.Unmap().WithZone("")
	if addr.Is6() && !addr.IsLoopback() {
		if prefix, err := addr.Prefix(64); err == nil {
			return prefix.Addr()
		}
	}
	return addr
}

// allowOrigin refuses pages of unlisted origins, if there is a list. Programs send no Origin.
func (s *Server) allowOrigin(r *http.Request) error {
	origin := r.Header.Get("Origin")
	if origin == "" || len(s.cfg.Live.Origins) == 0 ||
		slices.ContainsFunc(s.cfg.Live.Origins, func(o string) bool { return strings.EqualFold(o, origin) }) {
		return nil
	}
	return &apiError{kind: kindForbidden,
		detail: fmt.Sprintf("pages of %q may not connect; --live-origins names those that may", clip(origin))}
}

func validOrigin(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil && u.Path == "" &&
		u.RawQuery == "" && u.Fragment == ""
}

// protocols are the subprotocols that a client offers.
func protocols(h http.Header) []string {
	var all []string
	for _, line := range h["Sec-Websocket-Protocol"] {
		for p := range strings.SplitSeq(line, ",") {
			all = append(all, strings.TrimSpace(p))
		}
	}
	return all
}

// handshake checks that the request asks for a WebSocket, and returns the value of Sec-WebSocket-Accept (RFC 6455,
// 4.2).
func handshake(r *http.Request) (accept string, err error) {
	upgrade := func(format string, args ...any) (string, error) {
		return "", &apiError{kind: kindUpgrade, detail: fmt.Sprintf(format, args...)}
	}
	switch {
	case r.Method != http.MethodGet || !hasWord(r.Header["Upgrade"], "websocket") ||
		!hasWord(r.Header["Connection"], "upgrade"):
		return upgrade("this call is a WebSocket: open ws://…/v1/live, or use /v1/live/sse")
	case r.ProtoMajor != 1:
		return upgrade("WebSockets are served over HTTP/1.1 here; use that, or /v1/live/sse")
	case r.Header.Get("Sec-Websocket-Version") != "13":
		return upgrade("Sec-WebSocket-Version is %q; this service speaks 13",
			clip(r.Header.Get("Sec-Websocket-Version")))
	}
	key := r.Header.Get("Sec-Websocket-Key")
	if raw, err := base64.StdEncoding.DecodeString(key); err != nil || len(raw) != 16 {
		return "", malformed("Sec-WebSocket-Key", "must be 16 bytes in base64")
	}
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(sum[:]), nil
}

func hasWord(lines []string, word string) bool {
	for _, line := range lines {
		for w := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(w), word) {
				return true
			}
		}
	}
	return false
}

// takeOver hijacks the connection, which frees the HTTP server's goroutine and buffers, and writes the response header.
// After an error the connection no longer counts against the limits.
func (s *Server) takeOver(c echo.Context, conn *liveConn, status int, h http.Header) error {
	raw, buffered, err := http.NewResponseController(c.Response().Writer).Hijack()
	if err != nil {
		s.live.leave(conn)
		return fmt.Errorf("take over a connection: %w", err)
	}
	if lazy, ok := raw.(*lazyConn); ok {
		raw = lazy.Conn // after Hijack its deadlines are exact
	}
	c.Response().Status, c.Response().Committed = status, true
	early := earlyBytes(buffered)
	var head bytes.Buffer
	fmt.Fprintf(&head, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	_ = h.Write(&head) // writing to a buffer cannot fail
	head.WriteString("\r\n")
	if err = finish(raw, head.Bytes(), time.Now().Add(5*time.Second)); err == nil {
		if tcp, ok := raw.(*net.TCPConn); ok {
			conn.wire, err = newTCPWire(tcp, early)
		} else {
			conn.wire = &connWire{raw, early}
		}
	}
	if err != nil {
		_ = raw.Close()
		s.live.leave(conn)
		s.live.metrics.disconnects[endHandshake].Inc()
		return fmt.Errorf("begin a live connection: %w: %w", context.Canceled, err)
	}
	s.live.enter(conn)
	return nil
}

// earlyBytes returns what the client sent before it got the response.
func earlyBytes(b *bufio.ReadWriter) []byte {
	n := b.Reader.Buffered()
	if n == 0 {
		return nil
	}
	early, _ := b.Reader.Peek(n)
	return bytes.Clone(early)
}

// enter puts a connection in service.
func (h *liveHub) enter(c *liveConn) {
	now := time.Now()
	c.seen.Store(now.UnixNano())
	c.nextPing = now.Add(rand.N(h.cfg.PingEvery)).UnixNano() // spread the pings
	h.metrics.began(c)
	c.shard.add(c)
	select {
	case <-h.ended: // the hub stopped after admit
		c.end(endShutdown)
	default:
	}
}

// liveParameters are the parameters of GET /v1/live/sse.
var liveParameters = []string{"store", "lat", "lng", "radius", "limit", "events"}

// parseLiveQuery reads what an event stream is to follow.
func parseLiveQuery(raw string) (liveOrder, error) {
	o := liveOrder{op: "subscribe", radius: defaultRadius, limit: defaultLimit}
	var names []string
	sent, err := parameters(raw, liveParameters, "store", func(name, value string) (err error) {
		switch name {
		case "store":
			names = append(names, value)
		case "lat":
			o.at.Lat, err = parseNumber(name, value)
		case "lng":
			o.at.Lng, err = parseNumber(name, value)
		case "radius":
			o.radius, err = parseRadius(value)
		case "limit":
			o.limit, err = parseWhole(name, value, 1, maxLimit)
		case "events":
			if o.plain = value == "message"; !o.plain && value != "named" {
				err = malformed(name, "%q is neither named nor message", clip(value))
			}
		}
		return err
	})
	if o.area = sent.has("lat") || sent.has("lng") || sent.has("radius") || sent.has("limit"); o.area {
		err = joinFaults(err, sent.place(o.at))
	} else {
		err = joinFaults(err, sent.require("store", "what is to be followed; or send lat and lng"))
	}
	if names != nil {
		err = joinFaults(err, o.setStores(names))
	}
	return o, err
}
