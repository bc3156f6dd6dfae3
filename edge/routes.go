package edge

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/insight"
)

const (
	aboutETag   = "The store's current ETag. Send it back as If-None-Match, or as If-Match on a write"
	aboutReplay = "`true` if this repeats the answer to an earlier request with the same Idempotency-Key"
)

// publicRoutes returns the routes of the public port.
func (s *Server) publicRoutes() []route {
	return []route{
		{http.MethodGet, "/v1/nearby", s.nearby, operation{
			id: "nearby", tag: "Find", summary: "The nearest stores, with their queues",
			description: "By default, stores are sorted by great-circle distance, then by id. " +
				"The result is exact, as if every store on Earth had been measured. " +
				"Filters apply during the search, so you get `limit` stores if that many match.",
			params: nearbyParams(), answer: NearbyAnswer{}, token: true,
			problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindTokenLost,
				kindNotReady, kindBehind, kindTimeout, kindStoreUnavailable}}},
		s.searchRoute(),
		{http.MethodGet, "/v1/stores", s.listStores, operation{
			id: "listStores", tag: "Stores", summary: "All stores, in pages", params: listParams(),
			description: "Stores are sorted by id. A store that exists from the first page to the last appears " +
				"exactly once, even during other writes. " +
				"You can import the listed stores again, one JSON store per line. That changes nothing.",
			answer: ListAnswer{}, token: true,
			problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindTokenLost,
				kindNotReady, kindBehind, kindStoreUnavailable}}},
		{http.MethodGet, "/v1/stores/:id", s.getStore, operation{
			id: "getStore", tag: "Stores", summary: "One store",
			params: []*huma.Param{consistencyParam(), ifNoneMatch()},
			answer: StoreAnswer{}, also: map[int]string{304: "The ETag still matches"},
			headers: map[string]string{"ETag": aboutETag}, token: true,
			problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindNotFound,
				kindTokenLost, kindNotReady, kindBehind, kindStoreUnavailable}}},
		{http.MethodPut, "/v1/stores/:id", s.putStore, operation{
			id: "putStore", tag: "Stores", summary: "Create or replace a store", body: jsonBody(StoreAnswer{}),
			scope: shortline.ScopeStoresWrite,
			description: "Replaces the whole store. `name`, `lat` and `lng` are required, and `id` in the body is " +
				"optional. `hours` accepts everyday forms such as `Mon-Fri 9am-5pm`. " +
				"The answer shows how they were understood. " +
				"You can send back the answer of a GET: `open`, `opens_at` and `closes_at` are ignored.",
			answer: StoreAnswer{}, also: map[int]string{201: "Created"},
			headers: map[string]string{"ETag": aboutETag, "Location": "The store's path, if it was created"},
			params:  conditionParams(), token: true,
			problems: writeProblems(kindTooLarge, kindMedia, kindPrecondition)}},
		{http.MethodDelete, "/v1/stores/:id", s.deleteStore, operation{
			id: "deleteStore", tag: "Stores", summary: "Delete a store and its queue",
			scope: shortline.ScopeStoresWrite, status: 204, token: true,
			params: conditionParams(), problems: writeProblems(kindNotFound, kindPrecondition)}},
		{http.MethodPost, `/v1/stores\:import`, s.importStores, operation{
			id: "importStores", tag: "Stores", summary: "Import many stores", params: importParams(),
			body: importBody(), scope: shortline.ScopeStoresWrite,
			description: "The body may have any length, but a gzip body may unpack to at most 1 GiB. " +
				"Rows are committed in batches as they arrive. A bad row is rejected and reported with its line " +
				"number. The other rows are imported. Sending the same file again changes nothing. " +
				"If the import fails, the batches already committed stay.",
			answer: ImportAnswer{}, token: true, problems: writeProblems(kindMedia, kindTooLarge)}},
		{http.MethodGet, "/v1/stores/:id/queue", s.getQueue, operation{
			id: "getQueue", tag: "Queues", summary: "The live queue of a store",
			params: []*huma.Param{consistencyParam()},
			answer: QueueState{}, token: true, problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized,
				kindForbidden, kindNotFound, kindTokenLost, kindNotReady, kindBehind}}},
		{http.MethodPost, "/v1/stores/:id/queue", acceptForm(s.postQueue), operation{
			id: "postQueue", tag: "Queues", summary: "Report the queue of a store",
			params: []*huma.Param{idempotencyParam()}, body: queueRequestBody(),
			scope: shortline.ScopeQueueWrite, answer: QueueAnswer{},
			headers: map[string]string{"Idempotent-Replayed": aboutReplay}, token: true,
			description: "Send exactly one of `length`, `delta`, `wait_s` and `closed_until`. " +
				"The resulting length is clamped to the range 0 to 1,000,000, and `clamped` tells you if that " +
				"happened. A `length` or `wait_s` observed before the stored report is not applied. " +
				"Neither is an observation more than 5 seconds in the future. " +
				"In both cases, `applied` is false and `reason` says why.",
			problems: writeProblems(kindNotFound, kindTooLarge, kindMedia, kindIdempotency)}},
		{http.MethodPost, "/v1/queues", bare(s.postQueues), operation{
			id: "postQueues", tag: "Queues", summary: "Report many queues", params: []*huma.Param{idempotencyParam()},
			body:  jsonBody(queuesBody{}),
			scope: shortline.ScopeQueueWrite, answer: QueuesAnswer{},
			headers: map[string]string{"Idempotent-Replayed": aboutReplay}, token: true,
			description: "Takes up to 1,000 updates and returns a result for each, in order. " +
				"A rejected update does not affect the others.",
			problems: writeProblems(kindTooLarge, kindMedia, kindIdempotency)}},
		{http.MethodGet, "/v1/stores/:id/stats", s.getStats, operation{
			id: "getStats", tag: "Insight", summary: "The usual queue of a store",
			params: []*huma.Param{consistencyParam()},
			description: "Returns a profile of the 168 hours of the week, in the store's time zone. " +
				"It uses the reports of the last twelve weeks. " +
				"Each hour has the mean wait and the 90th percentile, for somebody who joins the line then.",
			answer: StatsAnswer{}, token: true, headers: map[string]string{"Cache-Control": aboutAge},
			problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindNotFound,
				kindTokenLost, kindNotReady, kindBehind, kindStoreUnavailable}}},
		{http.MethodGet, "/v1/stores/:id/forecast", s.getForecast, operation{
			id: "getForecast", tag: "Insight", summary: "The queue forecast of a store", params: []*huma.Param{
				{Name: "hours", In: "query", Description: "How many hours to forecast",
					Schema: &huma.Schema{Type: huma.TypeInteger, Minimum: ptr(1.0),
						Maximum: ptr(float64(insight.MaxHorizon)), Default: defaultForecastHours}},
				consistencyParam()},
			description: "Forecasts the middle of each hour, as `/v1/nearby` does with `at`. " +
				"The forecast is the usual queue, adjusted by how today differs from it. " +
				"The adjustment fades in later hours. The width of the band comes from the errors of past forecasts. " +
				"Forecasts are available from the first report on. " +
				"`seen_weeks` and `observed_hours` say how much data they use.",
			answer: ForecastAnswer{}, token: true, headers: map[string]string{"Cache-Control": aboutAge},
			problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindNotFound,
				kindTokenLost, kindNotReady, kindBehind, kindStoreUnavailable}}},
		{http.MethodGet, "/v1/accuracy", bare(s.getAccuracy), operation{
			id: "getAccuracy", tag: "Insight", summary: "How good the forecasts have been",
			description: "The node keeps replaying the history of random stores. " +
				"It forecasts each hour from earlier data only, and compares that with the real queue. " +
				"It also scores two simple baselines: the same hour last week, and the last known hour.",
			answer: AccuracyAnswer{}, headers: map[string]string{"Cache-Control": aboutAge},
			problems: []problemKind{kindMalformed, kindUnauthorized, kindForbidden}}},
		{http.MethodGet, "/v1/live", s.liveSocket, operation{
			id: "live", tag: "Live", summary: "Follow queues over a WebSocket", status: 101, description: aboutLive,
			params: liveSocketParams(),
			headers: map[string]string{
				"Upgrade": "`websocket`", "Connection": "`Upgrade`", "Sec-WebSocket-Accept": "See RFC 6455",
				"Sec-WebSocket-Protocol": "`shortline`, if offered",
			},
			problems: []problemKind{kindMalformed, kindUpgrade, kindUnauthorized, kindForbidden, kindTooManyConnections,
				kindNotReady}}},
		{http.MethodGet, "/v1/live/sse", s.liveEvents, operation{
			id: "liveEvents", tag: "Live", summary: "Follow queues over server-sent events", description: aboutEvents,
			params: liveEventsParams(),
			media:  map[string]*huma.MediaType{"text/event-stream": {Schema: &huma.Schema{Type: huma.TypeString}}},
			problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindTooManyConnections,
				kindNotReady}}},
		{http.MethodGet, "/v1/heatmap", s.getHeatmap, operation{
			id: "getHeatmap", tag: "Insight", summary: "Where the queues are, by H3 cell", params: []*huma.Param{
				{Name: "bbox", In: "query", Description: "`west,south,east,north` in degrees. " +
					"West is greater than east if the box crosses the antimeridian. The default is the whole Earth. " +
					"A cell is included if its centre is inside", Schema: &huma.Schema{Type: huma.TypeString}},
				{Name: "res", In: "query", Description: "H3 resolution. The default depends on the size of `bbox`",
					Schema: &huma.Schema{Type: huma.TypeInteger, Minimum: ptr(0.0), Maximum: ptr(float64(maxHeatRes))}},
				consistencyParam()},
			description: "Returns GeoJSON with at most 10,000 cells. A request for more is refused. " +
				"The sums are cached for a second, unless `consistency` or a token needs newer data.",
			answer: Heatmap{}, token: true, problems: []problemKind{
				kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindTokenLost, kindNotReady, kindBehind,
			}}},
		{http.MethodGet, "/v1/map", s.getMap, operation{
			id: "getMap", tag: "Find", summary: "All stores in an area, for maps", params: []*huma.Param{
				{Name: "bbox", In: "query", Description: "`west,south,east,north` in degrees. " +
					"West is greater than east if the box crosses the antimeridian. The default is the whole Earth",
					Schema: &huma.Schema{Type: huma.TypeString}},
				{Name: "limit", In: "query",
					Description: "The maximum number of stores. " +
						"If there are more, or far more just around the box, none is listed",
					Schema: &huma.Schema{Type: huma.TypeInteger, Minimum: ptr(1.0),
						Maximum: ptr(float64(maxMapStores)), Default: defaultMapStores}},
				consistencyParam()},
			description: "Returns each store's location, its wait and whether it is open, in columns. " +
				"A store takes about 12 bytes after compression. " +
				"For names and addresses, use `/v1/nearby` or get one store. For changes, use `/v1/live`.",
			answer: MapAnswer{}, token: true, problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized,
				kindForbidden, kindTokenLost, kindNotReady, kindBehind, kindTimeout}}},
		{http.MethodGet, "/v1/analytics/overview", s.getOverview, operation{
			id: "getOverview", tag: "Insight", summary: "All queues at a glance",
			params: []*huma.Param{consistencyParam()},
			description: "Returns totals, the busiest stores and the busiest cells, for dashboards. " +
				"The answer is cached for a second, unless `consistency` or a token needs newer data.",
			answer: OverviewAnswer{}, token: true, problems: []problemKind{
				kindMalformed, kindUnauthorized, kindForbidden, kindTokenLost, kindNotReady, kindBehind,
			}}},
		{http.MethodGet, "/healthz", bare(s.healthz), operation{
			id: "healthz", tag: "Service", summary: "Whether this node can serve reads", answer: Health{},
			problems: []problemKind{kindMalformed, kindNotReady}}},
	}
}

// adminRoutes returns the routes under /admin/v1/, each guarded by let.
func (s *Server) adminRoutes(let echo.MiddlewareFunc) []route {
	guard := func(next echo.HandlerFunc) echo.HandlerFunc { return s.audited(let(next)) }
	return append(append(s.operateRoutes(guard), s.explainRoutes(guard)...), []route{
		{http.MethodPost, "/admin/v1/keys", guard(bare(s.createKey)), operation{
			id: "createKey", tag: "Service", summary: "Make an API key", body: jsonBody(KeyRequest{}),
			scope:  shortline.ScopeAdmin,
			answer: NewKeyAnswer{}, status: 201, token: true, problems: writeProblems(kindTooLarge, kindMedia)}},
		{http.MethodGet, "/admin/v1/keys", guard(bare(s.listKeys)), operation{
			id: "listKeys", tag: "Service", summary: "List the API keys, without their secrets",
			scope:  shortline.ScopeAdmin,
			answer: KeysAnswer{}, problems: []problemKind{kindMalformed, kindNotReady}}},
		{http.MethodPost, "/admin/v1/keys/:id/rotate", guard(s.withKey(anyKey, s.rotateKey)), operation{
			id: "rotateKey", tag: "Service", summary: "Rotate an API key",
			body: optionalBody(RotateRequest{}), scope: shortline.ScopeAdmin,
			description: "Creates a new key with the same rights. " +
				"The old key expires after `overlap_s` seconds, unless its own expiry comes first.",
			answer: NewKeyAnswer{}, status: 201, token: true,
			problems: writeProblems(kindNotFound, kindTooLarge, kindMedia)}},
		{http.MethodDelete, "/admin/v1/keys/:id", guard(s.withKey(anyKey, s.revokeKey)), operation{
			id: "revokeKey", tag: "Service", summary: "Revoke an API key", scope: shortline.ScopeAdmin,
			answer: shortline.Key{}, token: true, problems: writeProblems(kindNotFound, kindPrecondition)}},
	}...)
}

// writeProblems returns the problems that any write can have, plus more.
func writeProblems(more ...problemKind) []problemKind {
	return append([]problemKind{kindMalformed, kindInvalid, kindNotReady, kindOverloaded, kindStoreUnavailable,
		kindUnknown}, more...)
}

func jsonBody(v any) *huma.RequestBody {
	return &huma.RequestBody{
		Required: true, Content: map[string]*huma.MediaType{"application/json": {Schema: bodySchema(v)}},
	}
}

func optionalBody(v any) *huma.RequestBody {
	b := jsonBody(v)
	b.Required = false
	return b
}

func nearbyParams() []*huma.Param {
	number := func(low, high float64) *huma.Schema {
		return &huma.Schema{Type: huma.TypeNumber, Minimum: &low, Maximum: &high}
	}
	text := func() *huma.Schema { return &huma.Schema{Type: huma.TypeString} }
	query := func(name, description string, schema *huma.Schema) *huma.Param {
		return &huma.Param{Name: name, In: "query", Description: description, Schema: schema}
	}
	required := func(p *huma.Param) *huma.Param { p.Required = true; return p }
	return []*huma.Param{
		required(query("lat", "Latitude in degrees", number(-90, 90))),
		required(query("lng", "Longitude in degrees", number(-180, 180))),
		query("radius",
			"Metres, or a number with m, km or mi: `800`, `1.5km`, `2mi`. At most 21,000 km, the whole Earth",
			&huma.Schema{Type: huma.TypeString, Default: "5km"}),
		query("limit", "How many stores at most",
			&huma.Schema{Type: huma.TypeInteger, Minimum: ptr(1.0), Maximum: ptr(100.0), Default: 5}),
		query("sort", "Sort by `distance`, by expected `wait`, or by `fastest`: travel time at `speed` plus expected "+
			"wait. With `wait` and `fastest`, three groups come last: stores with an unknown wait, then stores that "+
			"close before you are served, then closed stores by opening time. Ties are sorted by distance, then id",
			&huma.Schema{Type: huma.TypeString, Enum: []any{"distance", "wait", "fastest"}, Default: "distance"}),
		query("open_now", "Only stores that are known to be open", &huma.Schema{Type: huma.TypeBoolean}),
		query("closed", "`false` leaves out stores that are known to be closed. Stores with unknown hours stay",
			&huma.Schema{Type: huma.TypeBoolean, Default: true}),
		query("max_wait",
			"Only stores with a known expected wait of at most this many seconds. "+
				"Stores that close before the wait ends are left out",
			&huma.Schema{Type: huma.TypeInteger, Minimum: ptr(0.0)}),
		{Name: "tag", In: "query",
			Description: "Only stores with this tag. Repeat it to require up to 8 tags",
			Explode:     ptr(true),
			Schema:      &huma.Schema{Type: huma.TypeArray, Items: text(), MaxItems: ptr(maxTagFilters)}},
		query("brand", "Only stores of this brand. Case is ignored", text()),
		query("cursor", "The previous page's `next_cursor`. Keep the place, sort order and filters the same", text()),
		query("fields", "The members to return for each store, separated by commas: `id,name,distance_m,queue`. "+
			"`brand`, `tags`, `hours` and `phone` are returned only if you name them. "+
			"Members that you do not name are left out, even if `NearbyStore` requires them", text()),
		consistencyParam(),
		query("at", "A time within the next 14 days. `open` and `open_now` then refer to that time. "+
			"`sort` and `max_wait` use the line expected at that time. Each store shows that line as `expected`",
			&huma.Schema{Type: huma.TypeString, Format: "date-time"}),
		query("speed", "Travel speed in metres per second, for `sort=fastest`", &huma.Schema{
			Type: huma.TypeNumber, Minimum: ptr(minSpeed), Maximum: ptr(float64(maxSpeed)), Default: defaultSpeed,
		}),
	}
}

func consistencyParam() *huma.Param {
	return &huma.Param{Name: "consistency", In: "query",
		Description: "How fresh the answer must be. `eventual`: whatever this node has. " +
			"`session` (the default with a token): at least as new as the token. " +
			"`strong`: includes every write committed before the request",
		Schema: &huma.Schema{Type: huma.TypeString, Enum: []any{"eventual", "session", "strong"}}}
}

func idempotencyParam() *huma.Param {
	return &huma.Param{Name: "Idempotency-Key", In: "header",
		Schema: &huma.Schema{Type: huma.TypeString, MinLength: ptr(1), MaxLength: ptr(255)},
		Description: "Makes retries safe for 24 hours. " +
			"Requests with the same key and body are applied once and get the same answer"}
}

func ifNoneMatch() *huma.Param {
	return &huma.Param{Name: "If-None-Match", In: "header", Description: "The ETag of an earlier answer",
		Schema: &huma.Schema{Type: huma.TypeString}}
}
