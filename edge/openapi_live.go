package edge

import (
	"encoding/json"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// The types below provide the schemas of the live messages, which are encoded by hand.

type liveCommand struct {
	Op     string     `json:"op" enum:"subscribe,unsubscribe,ping" doc:"unsubscribe alone ends all subscriptions"`
	Stores []string   `json:"stores,omitempty" maxItems:"200" doc:"The ids of stores to follow or unfollow"`
	Lat    float64    `json:"lat,omitempty" minimum:"-90" maximum:"90" doc:"Latitude of a place; it replaces the last"`
	Lng    float64    `json:"lng,omitempty" minimum:"-180" maximum:"180" doc:"Longitude of that place"`
	Radius liveRadius `json:"radius,omitempty" doc:"Metres around it, or a text such as 2km; 5km where absent"`
	Limit  int        `json:"limit,omitempty" minimum:"1" maximum:"100" doc:"How many nearest stores; 5 where absent"`
	Token  string     `json:"token,omitempty" doc:"The last token; the node first catches up with it"`
}

type liveRadius string

func (liveRadius) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{OneOf: []*huma.Schema{{Type: huma.TypeNumber}, {Type: huma.TypeString}}}
}

// LiveLine is what live messages say of a store's line. It is exported because huma skips other embedded types.
type LiveLine struct {
	ID            string     `json:"id" doc:"The store's id"`
	Length        *int       `json:"length" minimum:"0" doc:"People waiting, as last reported; null without a report"`
	UpdatedAt     *time.Time `json:"updated_at" doc:"When the length was observed"`
	ReportedWaitS int        `json:"reported_wait_s,omitempty" doc:"The wait, if reported instead of a length"`
	WaitS         *int       `json:"wait_s" doc:"Expected seconds to wait; null if not known, or the store is closed"`
	WaitLowS      *int       `json:"wait_low_s" doc:"One of ten waits is shorter"`
	WaitHighS     *int       `json:"wait_high_s" doc:"Nine of ten waits are shorter"`
	Basis         *string    `json:"basis" doc:"What the waits rest on: report, report_and_usual or usual"`
	ClosesFirst   bool       `json:"closes_first,omitempty" doc:"The store closes before somebody who joins is served"`
	Open          *bool      `json:"open" doc:"Whether it is open now; null where nobody can tell"`
	OpensAt       *time.Time `json:"opens_at" doc:"When it opens next; null while it is open, or if not known"`
	ClosesAt      *time.Time `json:"closes_at" doc:"When it closes; null while it is closed, or if not known"`
}

type followedStore struct {
	LiveLine
	Name      *string `json:"name" doc:"The store's name; null while it cannot be read"`
	Lat       float64 `json:"lat,omitempty" doc:"Only for a place: latitude in degrees"`
	Lng       float64 `json:"lng,omitempty" doc:"Only for a place: longitude in degrees"`
	DistanceM float64 `json:"distance_m,omitempty" doc:"Only for a place: the distance from it in metres"`
}

type followedArea struct {
	Lat    float64 `json:"lat" doc:"Latitude in degrees"`
	Lng    float64 `json:"lng" doc:"Longitude in degrees"`
	Radius float64 `json:"radius" doc:"Metres around it"`
	Limit  int     `json:"limit" doc:"How many stores at most"`
}

// liveEventSchemas are the messages that a node sends, each with its members beside event.
var liveEventSchemas = []struct {
	name, event, about string
	members            any
}{
	{"LiveSubscribed", "subscribed", "The stores' current state. Sent again when the nearest stores change.", struct {
		Stores  []followedStore `json:"stores" doc:"The stores; for a place, the nearest first"`
		Missing []string        `json:"missing,omitempty" doc:"Ids of stores that do not exist; they are followed too"`
		Area    followedArea    `json:"area,omitzero" doc:"The place, where one was asked for"`
		Region  string          `json:"region" doc:"The region that answered"`
		Token   string          `json:"token" doc:"Send it when you subscribe again, to see nothing older"`
	}{}},
	{"LiveQueue", "queue", "A store has reported, opened or closed, or its report has aged.", struct{ LiveLine }{}},
	{"LiveRemoved", "removed", "A store was deleted.", struct {
		ID string `json:"id" doc:"The store's id"`
	}{}},
	{"LiveUnsubscribed", "unsubscribed", "The answer to unsubscribe.", struct{}{}},
	{"LivePong", "pong", "The answer to ping.", struct{}{}},
	{"LiveReconnect", "reconnect", "This node stops soon. Connect again.", struct {
		Regions []LiveRegion `json:"regions" doc:"Where to connect, best first; if empty, use the same address"`
		WithinS int          `json:"within_s" doc:"Seconds until this connection ends"`
	}{}},
	{"LiveError", "error", "A message was refused. The connection usually stays open.", struct{ Problem }{}},
}

// addLiveMessages adds the schemas LiveCommand and LiveEvent. OpenAPI has no words for the messages of a WebSocket, so
// its operation names them in an extension.
func (d *document) addLiveMessages() {
	registry := d.Components.Schemas
	events := &huma.Schema{Description: "A message from the node. Ignore events that you do not know.",
		Discriminator: &huma.Discriminator{PropertyName: "event", Mapping: map[string]string{}}}
	for _, e := range liveEventSchemas {
		s := registry.Schema(reflect.TypeOf(e.members), false, e.name)
		s.Description, s.Required = e.about, append(s.Required, "event")
		s.Properties["event"] = &huma.Schema{Type: huma.TypeString, Enum: []any{e.event}, Description: "The kind"}
		events.OneOf = append(events.OneOf, &huma.Schema{Ref: schemaPrefix + e.name})
		events.Discriminator.Mapping[e.event] = schemaPrefix + e.name
	}
	registry.Map()["LiveEvent"] = events
	answer := d.Paths["/v1/live/sse"].Get.Responses["200"]
	answer.Headers = nil // ogen's client does not compile if a typed stream declares headers
	stream := answer.Content["text/event-stream"]
	stream.Schema = &huma.Schema{Ref: schemaPrefix + "LiveEvent"}
	d.Paths["/v1/live"].Get.Extensions = map[string]any{"x-messages": map[string]*huma.MediaType{
		"send":    {Schema: d.schemaOf(liveCommand{}), Example: json.RawMessage(exampleCommand)},
		"receive": stream,
	}}
}

const exampleCommand = `{"op":"subscribe","stores":["example-cafe"]}`
