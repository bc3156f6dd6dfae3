package edge

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/shortline/shortline"
)

// Connections and topics have no timers. The hub visits them in rounds, and a round goes in small parts: hundreds of
// messages at once would occupy every core for milliseconds, and searches would wait behind them.

// ageEvery is how often the hub rechecks followed lines that get no reports.
const ageEvery = 10 * time.Second

// partPause is the least time between two parts of a round.
const partPause = 5 * time.Millisecond

// inParts splits n items into parts and calls do for each part, at even intervals within the duration over. A part has
// about size items, or more if time is short. inParts does not pause after the last part, and returns the interval.
func inParts(ctx context.Context, n, size int, over time.Duration, do func(part, parts int)) time.Duration {
	parts := max(1, min(n/size, int(over/partPause)))
	rest := over / time.Duration(parts)
	for part := range parts {
		if part > 0 && pause(ctx, rest) != nil {
			break
		}
		do(part, parts)
	}
	return rest
}

func partOf[T any](all []T, part, parts int) []T {
	return all[len(all)*part/parts : len(all)*(part+1)/parts]
}

// age publishes the lines that have changed because time has passed, and returns how many there are.
func (h *liveHub) age(ctx context.Context) (n int) {
	h.mu.Lock()
	all := slices.Collect(maps.Values(h.topics))
	h.mu.Unlock()
	inParts(ctx, len(all), 10, ageEvery/2, func(part, parts int) {
		now := h.now()
		aged := slices.DeleteFunc(partOf(all, part, parts), func(t *liveTopic) bool { return !t.aged(h, now) })
		if n += len(aged); len(aged) == 0 {
			return
		}
		h.mu.Lock()
		for _, t := range aged {
			h.addPending(t)
		}
		h.mu.Unlock()
		h.poke()
	})
	return n
}

// sweep pings connections and ends those that are silent or overdue, until ctx ends.
func (h *liveHub) sweep(ctx context.Context) {
	round := min(time.Second, h.cfg.PingEvery/4+time.Millisecond)
	for rest := round; pause(ctx, rest) == nil; {
		rest = inParts(ctx, h.connections(), 100, round, func(part, parts int) {
			for _, s := range h.shards {
				s.sweep(time.Now(), part, parts)
			}
		})
	}
}

// sweep checks one part of the connections. A connection that moves in the list meanwhile may wait until the next
// round.
func (s *liveShard) sweep(now time.Time, part, parts int) {
	at := now.UnixNano()
	every := int64(s.hub.cfg.PingEvery)
	type verdict struct {
		conn   *liveConn
		reason string
	}
	var over []verdict
	var revoked []*liveConn
	s.mu.Lock()
	for _, c := range partOf(s.conns, part, parts) {
		began := c.began.Load()
		switch {
		case c.closeBy != 0 && at > c.closeBy:
			over = append(over, verdict{c, endClient})
		case began != 0 && at-began > int64(messageTime):
			over = append(over, verdict{c, endSilent})
		case !c.sse && at-c.seen.Load() > 2*every+every/2:
			over = append(over, verdict{c, endSilent})
		case at >= c.nextPing:
			c.nextPing = at + every
			c.ping = true
			s.enqueueLocked(c)
			if c.key != "" && s.hub.keyRevoked(c.key) {
				revoked = append(revoked, c)
			}
		}
	}
	s.mu.Unlock()
	for _, v := range over {
		v.conn.end(v.reason)
	}
	for _, c := range revoked {
		c.refuse(unauthorized("this API key was revoked; make another with: shortline keys create"))
		c.close(closePolicy, "the API key was revoked", endKey)
	}
}

// keyRevoked reports whether a key that was valid has ended.
func (h *liveHub) keyRevoked(id shortline.KeyID) bool {
	st := h.catalog.current.Load()
	if st == nil {
		return false
	}
	key := st.key(id)
	return key == nil || key.Ended(time.Now())
}
