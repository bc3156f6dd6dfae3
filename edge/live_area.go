package edge

import (
	"slices"
	"strconv"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// liveArea is a location whose currently nearest stores a connection follows.
type liveArea struct {
	at      geo.Point
	radius  geo.Metres
	limit   int
	bound   geo.Metres // a new store beyond this distance cannot change the set
	members []areaMember
	dirty   bool // needs a refresh
	sent    bool
	loading bool                // names are being loaded
	loaded  []shortline.StoreID // stores whose names were fetched for the next snapshot, successfully or not
}

type areaMember struct {
	id       shortline.StoreID
	distance geo.Metres
}

// touched tells whether one of the moves may have changed the stores of the area, or how far away they are.
func (a *liveArea) touched(moves []storeMove) bool {
	const slack = 1 // metre, for the rounding of distances
	for i := range moves {
		m := &moves[i]
		if m.was && geo.Distance(a.at, m.from) <= a.bound+slack || m.is && geo.Distance(a.at, m.to) <= a.bound+slack {
			return true
		}
	}
	return false
}

// search returns the current stores of the area.
func (a *liveArea) search(st *state) []areaMember {
	found := make([]areaMember, 0, a.limit)
	a.bound = a.radius
	if st == nil {
		return found
	}
	st.index.Nearby(a.at, geo.Search{Within: a.radius}, func(hit geo.Hit) bool {
		if rec := st.record(hit.Ref); rec.attrs != nil {
			found = append(found, areaMember{rec.id, hit.Distance})
		}
		return len(found) < a.limit
	})
	if len(found) == a.limit {
		a.bound = found[a.limit-1].distance
	}
	return found
}

// refreshLocked searches the area again. If the stores differ from those last sent, the connection follows the new set,
// and a snapshot is appended to b.
func (s *liveShard) refreshLocked(c *liveConn, b []byte) []byte {
	a := c.extra.area
	a.dirty = false
	now := a.search(s.hub.catalog.current.Load())
	if a.sent && (slices.Equal(now, a.members) || s.awaitsNamesLocked(c, now)) {
		return b
	}
	gone := map[shortline.StoreID]bool{}
	for _, m := range a.members {
		gone[m.id] = true
	}
	for _, m := range now {
		delete(gone, m.id)
	}
	if len(gone) > 0 {
		s.dropFlagLocked(c, followByArea, func(t *liveTopic) bool { return gone[t.id] })
	}
	for _, m := range now {
		s.followLocked(c, m.id, followByArea)
		c.cleanLocked(c.findLocked(m.id)) // the snapshot covers the pending change
	}
	a.members, a.sent = now, true
	return c.appendMessage(b, c.appendArea)
}

// appendArea writes the stores of the area, nearest first.
func (c *liveConn) appendArea(b []byte) []byte {
	a := c.extra.area
	b = append(b, `{"event":"subscribed","area":{"lat":`...)
	b = strconv.AppendFloat(b, a.at.Lat, 'f', -1, 64)
	b = strconv.AppendFloat(append(b, `,"lng":`...), a.at.Lng, 'f', -1, 64)
	b = appendMilli(append(b, `,"radius":`...), float64(a.radius))
	b = strconv.AppendInt(append(b, `,"limit":`...), int64(a.limit), 10)
	b = append(b, `},"stores":[`...)
	first := true
	for _, m := range a.members {
		f := c.follows[c.findLocked(m.id)].topic.current(c.hub)
		if f.record == nil { // deleted since the search; a refresh follows
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(append(append(b, `{"id":"`...), m.id...), `","lat":`...)
		b = strconv.AppendFloat(b, f.record.lat, 'f', -1, 64)
		b = strconv.AppendFloat(append(b, `,"lng":`...), f.record.lng, 'f', -1, 64)
		b = append(appendMilli(append(b, `,"distance_m":`...), float64(m.distance)), ',')
		b = c.hub.appendName(append(b, f.about...), m.id)
	}
	return c.appendPosition(append(b, ']'))
}

// subscribeArea follows the nearest stores of a location and replaces any earlier area. If that would exceed the store
// limit, it changes nothing and returns the excess.
func (c *liveConn) subscribeArea(at geo.Point, radius geo.Metres, limit int) (over int) {
	s := c.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.ended {
		return 0
	}
	named := 0
	for i := range c.follows {
		if c.follows[i].flags&followByID != 0 {
			named++
		}
	}
	if most := c.hub.cfg.Stores; most > 0 && named+limit > most {
		return named + limit - most
	}
	x := c.more()
	area := &liveArea{at: at, radius: radius, limit: limit, bound: radius, dirty: true}
	if x.area != nil {
		area.members = x.area.members
	} else {
		c.hub.countAreas(1) // before the search, so that no move in between is missed
	}
	x.area = area
	s.enqueueLocked(c)
	return 0
}

// unsubscribeArea stops following the area's stores.
func (c *liveConn) unsubscribeArea() {
	s := c.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.extra == nil || c.extra.area == nil {
		return
	}
	c.extra.area = nil
	c.hub.countAreas(-1)
	s.dropFlagLocked(c, followByArea, func(*liveTopic) bool { return true })
}
