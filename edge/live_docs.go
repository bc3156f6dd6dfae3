package edge

import "github.com/danielgtaylor/huma/v2"

const aboutLive = "Messages are JSON text. The client sends a `LiveCommand`, and the node sends a `LiveEvent`.\n\n" +
	"A subscription names stores or a place. The node answers with their current state in `LiveSubscribed`. " +
	"Then it sends a `LiveQueue` for each change. A slow client gets the newest value of each store. " +
	"After a lost connection, subscribe again with the last `token`.\n\n" +
	"Close codes: 1001 the node stops; 1002 not a WebSocket frame; 1003 a binary message; 1007 not UTF-8; " +
	"1008 too many messages, or the key was revoked; 1009 a message over 16 KiB.\n\n" +
	"Browsers cannot send a key as a header here. They offer the subprotocols `shortline` and `key.KEY`."

const aboutEvents = "The `data` of each event is a `LiveEvent`, as on the WebSocket. The event's name is its " +
	"member `event`. Name stores with `store`, or a place, or both.\n\n" +
	"The stream begins with the current state. With `Last-Event-ID`, the node first waits up to 2 seconds " +
	"to catch up with that event. Values in between are not sent again."

func liveSocketParams() []*huma.Param {
	header := func(name, description string) *huma.Param {
		return &huma.Param{
			Name: name, In: "header", Description: description, Schema: &huma.Schema{Type: huma.TypeString},
		}
	}
	return []*huma.Param{header("Upgrade", "`websocket`"), header("Connection", "`Upgrade`"),
		header("Sec-WebSocket-Version", "`13`"),
		header("Sec-WebSocket-Key", "16 random bytes in base64"),
		header("Sec-WebSocket-Protocol", "`shortline`, plus `key.KEY` if you cannot send an Authorization header")}
}

func liveEventsParams() []*huma.Param {
	var params []*huma.Param
	for _, p := range nearbyParams() {
		switch p.Name {
		case "lat", "lng", "radius", "limit":
			p.Required = false
			params = append(params, p)
		}
	}
	return append(params,
		&huma.Param{Name: "store", In: "query", Description: "A store's id; repeat it for several", Explode: ptr(true),
			Schema: &huma.Schema{
				Type: huma.TypeArray, Items: &huma.Schema{Type: huma.TypeString}, MaxItems: ptr(maxStoresAtOnce),
			}},
		&huma.Param{Name: "events", In: "query", Example: "message",
			Description: "`message` sends events without names, so that `EventSource.onmessage` gets all of them",
			Schema:      &huma.Schema{Type: huma.TypeString, Enum: []any{"named", "message"}, Default: "named"}},
		&huma.Param{Name: "Last-Event-ID", In: "header", Description: "The id of the last event received",
			Schema: &huma.Schema{Type: huma.TypeString}})
}
