package edge

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/shortline/shortline"
)

// Close codes of RFC 6455 and what we mean by them.
const (
	closeNormal      = ws.StatusNormalClosure
	closeGoingAway   = ws.StatusGoingAway               // this node is stopping: connect to another one
	closeProtocol    = ws.StatusProtocolError           // a WebSocket protocol violation
	closeUnsupported = ws.StatusUnsupportedData         // a binary message
	closeInvalidText = ws.StatusInvalidFramePayloadData // text that is not UTF-8
	closePolicy      = ws.StatusPolicyViolation         // too many messages, or the key was revoked
	closeTooBig      = ws.StatusMessageTooBig
)

// Bounds of one connection.
const (
	maxLiveMessage  = 16 << 10         // bytes of one message from a client
	maxStoresAtOnce = 200              // stores named in one message
	messageBurst    = 10               // burst size, in seconds' worth of messages
	maxFlush        = 8 << 10          // bytes of queues in one write; the rest waits for the next
	messageTime     = 10 * time.Second // time for a started message to complete
	closeLinger     = 2 * time.Second  // time for the client to read the close frame and disconnect
)

// Reasons why a connection ended, for the metric label "reason".
const (
	endClient    = "client"    // it closed, or is gone
	endStalled   = "stalled"   // it stopped reading for too long
	endSilent    = "silent"    // it gave no sign of life
	endProtocol  = "protocol"  // it broke the protocol or sent too large a message
	endFlood     = "flood"     // it sent too many messages
	endKey       = "key"       // its API key was revoked
	endDrained   = "drained"   // it was asked to go elsewhere, and did not
	endShutdown  = "shutdown"  // it was closed at shutdown
	endHandshake = "handshake" // the handshake response could not be sent
)

var endReasons = []string{
	endClient, endStalled, endSilent, endProtocol, endFlood, endKey, endDrained, endShutdown, endHandshake,
}

// liveConn is one connection. There are many, so rarely needed fields are in extra.
type liveConn struct {
	hub     *liveHub
	shard   *liveShard
	wire    liveWire
	address netip.Addr
	key     shortline.KeyID
	only    shortline.StoreID // the one store that it may follow; "": any
	sse     bool
	plain   bool // send server-sent events without names
	outside bool // never send this client a loopback address

	seen  atomic.Int64 // when data last arrived, in Unix nanoseconds
	began atomic.Int64 // when the message being read began; 0 if there is none

	// The rest is guarded by the shard's mu.
	follows  []follow
	extra    *liveExtra // nil without an area or pending answers
	at       int32      // index in the shard's conns
	dirty    int32      // number of dirty follows
	queued   bool       // in the shard's queue
	writing  bool       // a goroutine writes what the kernel did not take at once
	ping     bool       // a ping is due
	closing  bool       // the last message has left the mailbox
	ended    bool
	nextPing int64
	closeBy  int64  // when to disconnect after the last message; 0 if not set
	reason   string // why it is being closed
}

// follow is one store that a connection follows.
type follow struct {
	topic *liveTopic
	at    uint32 // index in the topic's followers for this shard
	flags followFlags
}

type followFlags uint8

const (
	followDirty  followFlags = 1 << iota // changed since it was last sent
	followByID                           // the client named it
	followByArea                         // it is in the client's area
)

// liveExtra is what only some connections need.
type liveExtra struct {
	area    *liveArea
	answers []liveAnswer
	taken   chan struct{} // closed when the answers have been taken; nil: nobody waits
}

// liveAnswer is an outgoing message other than a change.
type liveAnswer struct {
	text  []byte              // JSON, sent as it is
	frame []byte              // a raw frame
	ids   []shortline.StoreID // a snapshot of these is sent
	close ws.StatusCode       // nothing is sent after it
	why   string
}

func (c *liveConn) more() *liveExtra {
	if c.extra == nil {
		c.extra = new(liveExtra)
	}
	return c.extra
}

// say puts answers into the mailbox.
func (c *liveConn) say(answers ...liveAnswer) {
	s := c.shard
	s.mu.Lock()
	c.sayLocked(answers...)
	s.mu.Unlock()
}

func (c *liveConn) sayLocked(answers ...liveAnswer) {
	if c.ended || c.closing {
		return
	}
	x := c.more()
	x.answers = append(x.answers, answers...)
	c.shard.enqueueLocked(c)
}

// close sends the reason for closing, and disconnects once the client has had time to read it.
func (c *liveConn) close(code ws.StatusCode, why, reason string) {
	s := c.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.reason != "" {
		return
	}
	c.reason = reason
	c.sayLocked(liveAnswer{close: code, why: why})
}

// end disconnects at once. Only the first reason counts.
func (c *liveConn) end(reason string) {
	s := c.shard
	s.mu.Lock()
	if c.ended {
		s.mu.Unlock()
		return
	}
	c.ended = true
	if c.reason != "" {
		reason = c.reason
	}
	s.removeLocked(c)
	topics := make([]*liveTopic, len(c.follows))
	for i := range c.follows {
		topics[i] = c.follows[i].topic
		s.unfollowLocked(c, i)
	}
	c.follows, c.dirty = nil, 0
	var taken chan struct{}
	hadArea := false
	if x := c.extra; x != nil {
		taken, hadArea = x.taken, x.area != nil
		c.extra = nil
	}
	s.mu.Unlock()
	c.hub.drop(topics...)
	if hadArea {
		c.hub.countAreas(-1)
	}
	c.hub.leave(c)
	c.hub.metrics.ended(c, reason)
	_ = c.wire.close()
	if taken != nil {
		close(taken)
	}
}

func (h *liveHub) countAreas(by int) {
	h.mu.Lock()
	h.areas += by
	h.mu.Unlock()
}

// awaitTaken waits until the answers have left the mailbox or the connection has ended. This is backpressure: the node
// stops reading from a client that does not read.
func (c *liveConn) awaitTaken() {
	s := c.shard
	s.mu.Lock()
	if c.ended || c.extra == nil || len(c.extra.answers) == 0 {
		s.mu.Unlock()
		return
	}
	if c.extra.taken == nil {
		c.extra.taken = make(chan struct{})
	}
	taken := c.extra.taken
	s.mu.Unlock()
	<-taken
}

// subscribe follows stores by id and sends their snapshot. If that would exceed the store limit, it follows none and
// returns the excess.
func (c *liveConn) subscribe(ids []shortline.StoreID) (over int) {
	s := c.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.ended {
		return 0
	}
	fresh := 0
	for _, id := range ids {
		if c.findLocked(id) < 0 {
			fresh++
		}
	}
	if most := c.hub.cfg.Stores; most > 0 && len(c.follows)+fresh > most {
		return len(c.follows) + fresh - most
	}
	c.follows = slices.Grow(c.follows, fresh)
	for _, id := range ids {
		s.followLocked(c, id, followByID)
	}
	c.sayLocked(liveAnswer{ids: ids})
	return 0
}

// findLocked returns the index of a store in follows, or -1.
func (c *liveConn) findLocked(id shortline.StoreID) int {
	return slices.IndexFunc(c.follows, func(f follow) bool { return f.topic.id == id })
}

// unsubscribe stops following stores by id. If ids is nil, it drops all that are followed by id.
func (c *liveConn) unsubscribe(ids []shortline.StoreID) {
	s := c.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if ids == nil {
		s.dropFlagLocked(c, followByID, func(*liveTopic) bool { return true })
		return
	}
	for _, id := range ids {
		s.dropFlagLocked(c, followByID, func(t *liveTopic) bool { return t.id == id })
	}
}

// appendSnapshot writes the current state of these stores. It lists those that do not exist separately.
func (c *liveConn) appendSnapshot(b []byte, ids []shortline.StoreID) []byte {
	b = append(b, `{"event":"subscribed","stores":[`...)
	var missing []shortline.StoreID
	first := true
	for _, id := range ids {
		i := c.findLocked(id)
		if i < 0 {
			continue // unsubscribed again meanwhile
		}
		f := c.follows[i].topic.current(c.hub)
		if f.record == nil {
			missing = append(missing, id)
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(append(append(b, `{"id":"`...), id...), `",`...)
		b = c.hub.appendName(append(b, f.about...), id)
	}
	b = append(b, ']')
	for i, id := range missing {
		if i == 0 {
			b = append(b, `,"missing":[`...)
		} else {
			b = append(b, ',')
		}
		b = append(append(append(b, '"'), id...), '"')
	}
	if len(missing) > 0 {
		b = append(b, ']')
	}
	return c.appendPosition(b)
}

// appendPosition ends a snapshot with its region and token.
func (c *liveConn) appendPosition(b []byte) []byte {
	b = append(append(b, `,"region":"`...), c.hub.region...)
	return append(append(append(b, `","token":"`...), c.hub.token()...), `"}`...)
}

// sendReconnect asks the client to go elsewhere within the time.
func (c *liveConn) sendReconnect(within time.Duration) {
	s := c.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	var regions []LiveRegion
	if c.hub.elsewhere != nil {
		if c.extra != nil && c.extra.area != nil {
			regions = c.hub.elsewhere.Elsewhere(&c.extra.area.at)
		} else {
			regions = c.hub.elsewhere.Elsewhere(nil)
		}
	}
	b := []byte(`{"event":"reconnect","regions":[`)
	for _, r := range regions {
		if c.outside && loopbackURL(r.URL) {
			continue
		}
		if b[len(b)-1] != '[' {
			b = append(b, ',')
		}
		b = append(appendJSON(append(b, `{"name":`...), r.Name), `,"url":`...)
		b = append(appendJSON(b, r.URL), '}')
	}
	b = strconv.AppendInt(append(b, `],"within_s":`...), int64(within/time.Second), 10)
	c.sayLocked(liveAnswer{text: append(b, '}')})
}

// read reads from the client. Every byte is a sign of life. The first byte after a message starts the next one.
func (c *liveConn) read(b []byte) (int, error) {
	n, err := c.wire.read(b)
	if n > 0 {
		now := time.Now().UnixNano()
		c.seen.Store(now)
		c.began.CompareAndSwap(0, now)
	}
	return n, err
}

// discard drops further input until the client disconnects, the sweep closes the connection, or too much arrives.
func (c *liveConn) discard() {
	var b [512]byte
	for range 2048 {
		if _, err := c.wire.read(b[:]); err != nil {
			break
		}
	}
	c.end(endClient)
}

// refuse tells the client what is wrong with its message. The connection stays open.
func (c *liveConn) refuse(err error) {
	problem := asAPIError(err)
	if problem.kind.status >= 500 {
		c.hub.log.Debug("live message refused", "err", err)
	}
	text, err := json.Marshal(struct {
		Event string `json:"event"`
		Problem
	}{"error", problem.problem()})
	if err == nil { // this type always marshals
		c.say(liveAnswer{text: text})
	}
}
