package edge

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/replication"
)

// liveMessage is what a client may send.
type liveMessage struct {
	Op     string          `json:"op"`
	Stores *[]string       `json:"stores"`
	Lat    *float64        `json:"lat"`
	Lng    *float64        `json:"lng"`
	Radius json.RawMessage `json:"radius"` // metres, or a text with a unit
	Limit  *int            `json:"limit"`
	Token  string          `json:"token"`
}

// liveOrder is a parsed message.
type liveOrder struct {
	op      string
	ids     []shortline.StoreID // nil: none named
	area    bool
	at      geo.Point
	radius  geo.Metres
	limit   int
	token   replication.Token
	hasMark bool
	plain   bool // events=message
}

// parseLive reads a message of a client.
func parseLive(payload []byte) (liveOrder, error) {
	var m liveMessage
	if len(bytes.TrimSpace(payload)) == 0 {
		return liveOrder{}, malformed("body", "is empty; a JSON object such as {\"op\":\"ping\"} is required")
	}
	err := decode(payload, &m)
	o := liveOrder{op: m.Op, radius: defaultRadius, limit: defaultLimit}
	o.area = m.Lat != nil || m.Lng != nil || m.Radius != nil || m.Limit != nil
	if err = joinFaults(err, checkOp(m.Op, m.Stores != nil || o.area)); m.Op == "ping" {
		return o, err
	}
	if m.Stores != nil {
		err = joinFaults(err, o.setStores(*m.Stores))
	}
	if o.area {
		err = joinFaults(err, o.setArea(&m))
	}
	if o.hasMark = m.Token != ""; o.hasMark {
		var bad error
		if o.token, bad = replication.ParseToken(m.Token); bad != nil {
			err = joinFaults(err, malformed("token", "%v", bad))
		}
	}
	return o, err
}

// checkOp checks the op of a message. subject tells whether the message names stores or a place.
func checkOp(op string, subject bool) error {
	switch {
	case op == "":
		return malformed("op", "is required: subscribe, unsubscribe or ping")
	case op != "subscribe" && op != "unsubscribe" && op != "ping":
		return malformed("op", "%q is not one of subscribe, unsubscribe, ping", clip(op))
	case op == "ping" && subject:
		return malformed("op", "ping takes no other member")
	case op == "subscribe" && !subject:
		return malformed("stores", "is required, or lat and lng: what is to be followed")
	}
	return nil
}

func (o *liveOrder) setStores(names []string) error {
	if len(names) > maxStoresAtOnce {
		return invalid("stores", "has %d entries; at most %d fit into one message, send several",
			len(names), maxStoresAtOnce)
	}
	var faults []error
	o.ids = make([]shortline.StoreID, 0, len(names))
	for i, name := range names {
		if id, err := shortline.ParseStoreID(name); err != nil {
			faults = append(faults, invalid(fmt.Sprintf("stores[%d]", i), "%v", err))
		} else if !slices.Contains(o.ids, id) {
			o.ids = append(o.ids, id)
		}
	}
	return joinFaults(faults...)
}

func (o *liveOrder) setArea(m *liveMessage) error {
	var faults []error
	degrees := func(name string, v *float64) float64 {
		if v == nil {
			faults = append(faults, malformed(name, "is required to follow a place"))
			return 0
		}
		return *v
	}
	o.at = geo.Point{Lat: degrees("lat", m.Lat), Lng: degrees("lng", m.Lng)}
	faults = append(faults, shortline.CheckCoordinates("lat", o.at.Lat, "lng", o.at.Lng))
	if text := string(m.Radius); text != "" && text != "null" {
		_ = json.Unmarshal(m.Radius, &text) // a string loses its quotes; a number stays as it is
		radius, err := parseRadius(text)
		o.radius, faults = radius, append(faults, err)
	}
	if m.Limit != nil {
		o.limit = *m.Limit
	}
	if o.limit < 1 || o.limit > maxLimit {
		faults = append(faults, invalid("limit", "%d is not between 1 and %d", o.limit, maxLimit))
	}
	return joinFaults(faults...)
}

// obey does what a message asks for.
func (c *liveConn) obey(payload []byte) error {
	o, err := parseLive(payload)
	if err != nil {
		return err
	}
	switch o.op {
	case "ping":
		c.say(liveAnswer{text: []byte(`{"event":"pong"}`)})
		return nil
	case "unsubscribe":
		if o.ids != nil || !o.area {
			c.unsubscribe(o.ids)
		}
		if o.area || o.ids == nil {
			c.unsubscribeArea()
		}
		c.say(liveAnswer{text: []byte(`{"event":"unsubscribed"}`)})
		return nil
	}
	if o.hasMark {
		c.hub.catchUp(o.token)
	}
	return c.follow(&o)
}

// follow subscribes to what the order names.
func (c *liveConn) follow(o *liveOrder) error {
	if err := allowFollow(c.only, o); err != nil {
		return err
	}
	named := o.ids
	if o.area {
		area := liveArea{at: o.at, radius: o.radius, limit: o.limit}
		named = append(memberIDs(area.search(c.hub.catalog.current.Load())), o.ids...)
	}
	c.hub.loadNames(named)
	if o.ids != nil {
		if over := c.subscribe(o.ids); over > 0 {
			return invalid("stores", "are %d more than the %d that one connection may follow", over, c.hub.cfg.Stores)
		}
	}
	if o.area {
		if over := c.subscribeArea(o.at, o.radius, o.limit); over > 0 {
			return invalid("limit", "makes %d stores more than the %d that one connection may follow",
				over, c.hub.cfg.Stores)
		}
	}
	return nil
}
