package edge

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// liveChanges is what one call of the feed changed.
type liveChanges struct {
	stores []shortline.StoreID // whose queue or record changed
	moves  []storeMove
}

// storeMove is a store that was added, deleted or moved.
type storeMove struct {
	from, to geo.Point
	was, is  bool
}

func (c *liveChanges) add(before, after *record) {
	c.stores = append(c.stores, after.id)
	m := storeMove{from: geo.Point{Lat: before.lat, Lng: before.lng}, to: geo.Point{Lat: after.lat, Lng: after.lng},
		was: before.attrs != nil, is: after.attrs != nil}
	if m.was != m.is || m.is && m.from != m.to {
		c.moves = append(c.moves, m)
	}
}

func (c *liveChanges) reset() {
	if cap(c.stores) > 4096 {
		*c = liveChanges{}
	}
	c.stores, c.moves = c.stores[:0], c.moves[:0]
}

// liveTopic is a store that somebody follows, whether it exists or not.
type liveTopic struct {
	id        shortline.StoreID
	place     atomic.Pointer[livePlace] // nil: to be looked up
	frame     atomic.Pointer[liveFrame]
	refs      int          // number of followers; guarded by the hub's mu
	pending   bool         // in the hub's pending; guarded by the hub's mu
	followers [][]follower // by shard; guarded by that shard's mu
}

// livePlace is a store's slot in one state. It is invalid for any other state.
type livePlace struct {
	state *state
	slot  *slot
}

// follower is a connection that follows a topic, with the topic's index in its follows.
type follower struct {
	conn *liveConn
	at   uint32
}

// liveFrame is a message about a store, encoded once for all who follow it.
type liveFrame struct {
	record *record // nil: there is no such store
	queue  liveQueue
	line   line
	until  int64  // when the line may change without a report, in Unix seconds
	text   []byte // JSON, a part of socket
	about  []byte // the members of text after the id; nil if there is no such store
	socket []byte // as a WebSocket frame
}

// current returns the message with the store's current state. It encodes a new one only after a change.
func (t *liveTopic) current(h *liveHub) *liveFrame {
	now := h.now()
	rec, queue, l, until := t.read(h.catalog, now)
	if f := t.frame.Load(); f != nil && f.record == rec && f.queue == queue && (rec == nil || f.line.tellsSame(&l)) {
		return f
	}
	f := newLiveFrame(t.id, rec, queue, l)
	f.until = until.Unix()
	t.frame.Store(f)
	return f
}

// read returns the store's state, and until when that holds without a new report. rec is nil if there is no such store.
func (t *liveTopic) read(c *Catalog, now time.Time) (rec *record, queue liveQueue, l line, until time.Time) {
	st := c.current.Load()
	at := t.place.Load()
	if at == nil || at.state != st {
		if st == nil {
			return nil, queue, l, until
		}
		ref, ok := st.lookup(t.id)
		if !ok {
			return nil, queue, l, until
		}
		at = &livePlace{st, st.slot(ref)}
		t.place.Store(at)
	}
	sl := at.slot
	if rec = sl.record.Load(); rec.attrs == nil {
		return nil, queue, l, until
	}
	queue = sl.live()
	l = sl.line(rec.attrs, queue, sl.opening(rec.attrs, now), now)
	return rec, queue, l, sl.until(rec.attrs, queue, &l, now)
}

// aged reports whether time alone has changed the line since it was last sent. It ignores small changes, so that a
// follower gets only a few updates.
func (t *liveTopic) aged(h *liveHub, now time.Time) bool {
	f := t.frame.Load()
	if f == nil || f.record == nil || now.Unix() < f.until {
		return false
	}
	_, _, l, until := t.read(h.catalog, now)
	if f.line.near(&l) {
		same := *f
		same.until = until.Unix()
		t.frame.CompareAndSwap(f, &same)
		return false
	}
	return true
}

func newLiveFrame(id shortline.StoreID, rec *record, queue liveQueue, l line) *liveFrame {
	b := make([]byte, 0, 256)
	b = append(b, 0, 0, 0, 0) // for the header
	about := 0
	if rec == nil {
		b = append(b, `{"event":"removed","id":"`...)
		b = append(append(b, id...), `"}`...)
	} else {
		b = append(b, `{"event":"queue","id":"`...)
		b = append(append(b, id...), `",`...)
		about = len(b)
		b = append(appendLiveQueue(b, queue, &l), '}')
	}
	f := &liveFrame{record: rec, queue: queue, line: l, text: b[4:], socket: b[4-putTextHeader(b[:4], len(b)-4):]}
	if about > 0 {
		f.about = b[about : len(b)-1]
	}
	return f
}

// appendLiveQueue writes the members of a line. The report's members are null without a report. The wait's members are
// null if it is unknown.
func appendLiveQueue(b []byte, q liveQueue, l *line) []byte {
	if q.known() {
		b = appendReportedWait(strconv.AppendInt(append(b, `"length":`...), int64(q.length()), 10), q)
	} else {
		b = append(b, `"length":null`...)
	}
	if l.known() {
		b = l.appendWait(b)
	} else {
		b = append(b, `,"wait_s":null,"wait_low_s":null,"wait_high_s":null,"basis":null`...)
	}
	if q.known() {
		b = append(q.updatedAt().AppendFormat(append(b, `,"updated_at":"`...), time.RFC3339Nano), '"')
	} else {
		b = append(b, `,"updated_at":null`...)
	}
	return append(append(b, textOpen...), l.opening.all...)
}

// putTextHeader writes the header of a short unmasked text message to the end of b, and returns its length.
func putTextHeader(b []byte, length int) int {
	if length < 126 {
		b[len(b)-2], b[len(b)-1] = 0x80|byte(ws.OpText), byte(length)
		return 2
	}
	b[len(b)-4], b[len(b)-3], b[len(b)-2], b[len(b)-1] = 0x80|byte(ws.OpText), 126, byte(length>>8), byte(length)
	return 4
}

// topic returns the topic of a store and adds a reference to it.
func (h *liveHub) topic(id shortline.StoreID) *liveTopic {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[id]
	if t == nil {
		t = &liveTopic{id: id, followers: make([][]follower, len(h.shards))}
		h.topics[id] = t
	}
	t.refs++
	return t
}

// drop releases one reference to each topic.
func (h *liveHub) drop(topics ...*liveTopic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range topics {
		if t.refs--; t.refs == 0 {
			delete(h.topics, t.id)
		}
	}
}
