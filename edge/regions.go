package edge

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/regions"
)

// RouteAnswer is the answer to GET /v1/route.
type RouteAnswer struct {
	Regions     []RouteRegion `json:"regions" doc:"In the order in which this client should try them"`
	Client      RouteClient   `json:"client" doc:"The client's assumed location"`
	Explanation string        `json:"explanation" doc:"Why the first region was chosen"`
	Region      string        `json:"region" doc:"The region that answered"`
}

// RouteClient is the client's assumed location.
type RouteClient struct {
	Lat    float64 `json:"lat" minimum:"-90" maximum:"90" doc:"Latitude in degrees"`
	Lng    float64 `json:"lng" minimum:"-180" maximum:"180" doc:"Longitude in degrees"`
	Source string  `json:"source" enum:"query,header,geoip,region" doc:"The source of the location: the request's coordinates, a trusted proxy's header, the client's address, or else this node's region"`
	Header string  `json:"header,omitempty" doc:"The header's name, if source is header"`
	Addr   string  `json:"addr,omitempty" doc:"The client's address as this node knows it"`
}

// RouteRegion is one region for a client.
type RouteRegion struct {
	Name      regions.ID `json:"name" doc:"The region's name"`
	DistanceM float64    `json:"distance_m" minimum:"0" doc:"Great-circle distance in metres"`
	Health    string     `json:"health" enum:"healthy,unhealthy" doc:"Whether any of its nodes is ready"`
	State     string     `json:"state" enum:"active,draining,drained" doc:"Only an active region takes clients"`
	URL       string     `json:"url" doc:"Base URL; empty where none is known"`
	Use       bool       `json:"use" doc:"Whether it suits this client now. If not, it is only a last resort"`
	Why       string     `json:"why" doc:"Why, in words"`
}

// RegionsAnswer is the answer to GET /v1/regions.
type RegionsAnswer struct {
	Regions []RegionInfo `json:"regions" doc:"Every region that this node knows"`
	Primary *regions.ID  `json:"primary" nullable:"true" doc:"The region that takes writes; null while there is none"`
	Epoch   uint64       `json:"epoch" doc:"Counts the changes of the primary; 0 where there is no control plane"`
	Region  string       `json:"region" doc:"The region that answered, as it sees the others"`
	AsOf    time.Time    `json:"as_of" doc:"When the node saw them like this"`
}

// RegionInfo is one region.
type RegionInfo struct {
	Name        regions.ID `json:"name" doc:"The region's name"`
	Role        string     `json:"role" enum:"primary,standby,witness" doc:"The primary takes writes; a witness votes"`
	State       string     `json:"state" enum:"active,draining,drained" doc:"Only an active region takes clients"`
	Health      string     `json:"health" enum:"healthy,unhealthy" doc:"Whether any of its nodes is ready"`
	Lat         float64    `json:"lat" minimum:"-90" maximum:"90" doc:"Latitude in degrees"`
	Lng         float64    `json:"lng" minimum:"-180" maximum:"180" doc:"Longitude in degrees"`
	URL         string     `json:"url" doc:"Base URL; empty where none is known"`
	LagS        float64    `json:"lag_s" minimum:"0" doc:"How far its most advanced node may be behind the primary"`
	RTTMS       *float64   `json:"rtt_ms" nullable:"true" doc:"Estimated round trip from this node; null if unknown"`
	Load        float64    `json:"load" minimum:"0" doc:"Part of its capacity in use; 0 where no capacity is set"`
	CapacityRPS float64    `json:"capacity_rps" minimum:"0" doc:"Its capacity in requests a second; 0 if not set"`
	Spill       float64    `json:"spill" minimum:"0" maximum:"1" doc:"Share of its nearest clients sent elsewhere"`
	Nodes       []NodeInfo `json:"nodes" doc:"The region's nodes"`
}

// NodeInfo is one node of a region.
type NodeInfo struct {
	Name    string   `json:"name" doc:"The node's name"`
	Health  string   `json:"health" enum:"healthy,starting,unhealthy,stopping,dead,flapping,silent" doc:"Its health"`
	Reason  string   `json:"reason,omitempty" doc:"Why it is not healthy"`
	URL     string   `json:"url" doc:"Base URL; empty where none is known"`
	Addrs   []string `json:"addrs,omitempty" doc:"Its public addresses, for DNS"`
	Version string   `json:"version" doc:"The version of its program"`
	LagS    float64  `json:"lag_s" minimum:"0" doc:"Seconds that it may be behind the primary"`
	RTTMS   float64  `json:"rtt_ms" minimum:"0" doc:"Estimated round trip from the answering node; 0 if unknown"`
	LoadRPS float64  `json:"load_rps" minimum:"0" doc:"Requests a second"`
	SkewMS  float64  `json:"skew_ms" doc:"How far its clock is ahead of the answering node's"`
	AgeS    float64  `json:"age_s" minimum:"0" doc:"Seconds since its last status report"`
}

// regionRoutes are the calls about regions.
func (s *Server) regionRoutes() []route {
	number := func(low, high float64) *huma.Schema {
		return &huma.Schema{Type: huma.TypeNumber, Minimum: &low, Maximum: &high}
	}
	return []route{
		{http.MethodGet, "/v1/route", s.getRoute, operation{
			id: "route", tag: "Regions", summary: "The regions in the order this client should use them",
			answer: RouteAnswer{},
			description: "Usable regions come first, sorted by great-circle distance. " +
				"Regions that are down, drained or far behind come last. An overloaded region sends some of its " +
				"clients to the next one. Without `lat` and `lng`, the client's location comes from a trusted " +
				"proxy's headers, or else from its IP address. If both fail, this node's region is used. " +
				"`client.source` names the source.",
			params: []*huma.Param{
				{Name: "lat", In: "query", Description: "Latitude of the client in degrees; goes with `lng`",
					Schema: number(-90, 90)},
				{Name: "lng", In: "query", Description: "Longitude of the client in degrees; goes with `lat`",
					Schema: number(-180, 180)}},
			problems: []problemKind{kindMalformed, kindInvalid}}},
		{http.MethodGet, "/v1/regions", bare(s.getRegions), operation{
			id: "regions", tag: "Regions", summary: "Every region as this node sees it", answer: RegionsAnswer{},
			description: "Lists the role, state, health, lag and nodes of every region. " +
				"One node's view is only a hint and may be a few seconds old. " +
				"It does not decide which region takes writes.",
			problems: []problemKind{kindMalformed}}},
	}
}

// explainRoutes let an operator get the route of any address.
func (s *Server) explainRoutes(guard echo.MiddlewareFunc) []route {
	text := func(name, description string) *huma.Param {
		return &huma.Param{
			Name: name, In: "query", Description: description, Schema: &huma.Schema{Type: huma.TypeString},
		}
	}
	return []route{{http.MethodGet, "/admin/v1/route", guard(s.explainRoute), operation{
		id: "explainRoute", tag: "Regions",
		summary: "The order of regions for a given location or IP address", scope: shortline.ScopeAdmin,
		answer: RouteAnswer{},
		params: []*huma.Param{
			text("lat", "Latitude in degrees; goes with `lng`"), text("lng", "Longitude in degrees; goes with `lat`"),
			text("addr", "An IP address, instead of coordinates"),
		},
		problems: []problemKind{kindMalformed, kindInvalid}}}}
}

// explainRoute answers GET /admin/v1/route.
func (s *Server) explainRoute(c echo.Context) error {
	var addr netip.Addr
	raw, given := cutParameter(c.Request().URL.RawQuery, "addr")
	if given {
		values, err := url.ParseQuery(c.Request().URL.RawQuery)
		if err != nil || raw != "" || len(values["addr"]) != 1 {
			return malformed("addr", "stands alone, and once")
		}
		if addr, err = netip.ParseAddr(values.Get("addr")); err != nil {
			return malformed("addr", "%q is not an IP address", clip(values.Get("addr")))
		}
	}
	said, err := parseRoutePlace(raw)
	if err != nil {
		return err
	}
	t := s.steering
	if !given {
		return s.answerRoute(c, t.locate(c.Request(), said))
	}
	loc := location{at: t.cfg.Point, source: sourceRegion, addr: addr.Unmap().WithZone("")}
	if t.geoIP != nil {
		if p, ok := t.geoIP(loc.addr); ok {
			loc.at, loc.source = p, sourceGeoIP
		}
	}
	return s.answerRoute(c, loc)
}

// getRoute answers GET /v1/route.
func (s *Server) getRoute(c echo.Context) error {
	r := c.Request()
	said, err := parseRoutePlace(r.URL.RawQuery)
	if err != nil {
		return err
	}
	return s.answerRoute(c, s.steering.locate(r, said))
}

func (s *Server) answerRoute(c echo.Context, loc location) error {
	t := s.steering
	route := t.route(t.look(), loc, nil)
	answer := RouteAnswer{Regions: []RouteRegion{}, Region: s.cfg.Region, Explanation: route.Explain(),
		Client: RouteClient{Lat: loc.at.Lat, Lng: loc.at.Lng, Source: string(loc.source), Header: loc.detail}}
	if loc.addr.IsValid() {
		answer.Client.Addr = loc.addr.String()
	}
	key := regions.ClientKey(network(loc.addr))
	for i := range route.Choices {
		choice := &route.Choices[i]
		answer.Regions = append(answer.Regions, RouteRegion{
			Name: choice.Place.ID, DistanceM: float64(choice.Distance), Health: placeHealth(choice.Place),
			State: placeState(choice.Place),
			URL:   s.urlOf(c, choice.Place, key), Use: choice.Fault == regions.Fit, Why: choice.Why()})
	}
	return s.answer(c, http.StatusOK, "", answer)
}

// urlOf is urlFor with one exception. If this node's region advertises no URL that the visitor can use, it returns the
// URL that the visitor used.
func (s *Server) urlOf(c echo.Context, p *regions.Place, key uint64) string {
	r, t := c.Request(), s.steering
	base := urlFor(p, key, outsider(r))
	if p.ID != t.region || base != "" && !t.cfg.URLGuessed {
		return base
	}
	from, trusted := t.client(r)
	switch {
	case proxied(r) && !trusted:
		return "" // scheme and path are unknown, and a wrong URL is worse than none
	case proxied(r), base == "", loopbackURL(base) && !from.IsLoopback(): // the last: a container's published port
		return s.ownURL(r)
	}
	return base
}

func parseRoutePlace(raw string) (*geo.Point, error) {
	var p geo.Point
	sent, err := parameters(raw, []string{"lat", "lng"}, "", func(name, value string) (err error) {
		if name == "lat" {
			p.Lat, err = parseNumber(name, value)
		} else {
			p.Lng, err = parseNumber(name, value)
		}
		return err
	})
	if sent.bits == 0 {
		return nil, err
	}
	if err := joinFaults(err, sent.place(p)); err != nil {
		return nil, err
	}
	return &p, nil
}

func placeHealth(p *regions.Place) string {
	if p.Ready > 0 {
		return "healthy"
	}
	return "unhealthy"
}

func placeState(p *regions.Place) string { return string(cmp.Or(p.State.Duty, regions.Active)) }

// getRegions answers GET /v1/regions.
func (s *Server) getRegions(c echo.Context) error {
	v, outside := s.steering.look(), outsider(c.Request())
	answer := RegionsAnswer{Regions: []RegionInfo{}, Epoch: v.Epoch, Region: s.cfg.Region, AsOf: v.At.UTC()}
	if id, ok := v.Primary(); ok {
		answer.Primary = &id
	}
	for i := range v.Places {
		p := &v.Places[i]
		info := RegionInfo{Name: p.ID, Role: "standby", State: placeState(p), Health: placeHealth(p), Lat: p.Point.Lat,
			Lng: p.Point.Lng, URL: s.urlOf(c, p, 0),
			LagS: p.Lag.Seconds(), Load: p.Load, CapacityRPS: p.Capacity, Spill: p.Spill, Nodes: []NodeInfo{}}
		switch {
		case p.Primary:
			info.Role = "primary"
		case p.State.Witness:
			info.Role = "witness"
		}
		if p.RTT > 0 {
			info.RTTMS = ptr(milliseconds(p.RTT))
		}
		for j := range p.Nodes {
			info.Nodes = append(info.Nodes, nodeInfo(&p.Nodes[j], v.At, outside))
		}
		answer.Regions = append(answer.Regions, info)
	}
	return s.answer(c, http.StatusOK, "", answer)
}

func nodeInfo(n *regions.Node, now time.Time, outside bool) NodeInfo {
	info := NodeInfo{Name: n.Name, Health: string(n.Health), Reason: n.Reason, URL: shownURL(n.API, outside),
		Version: n.Version, LagS: n.Lag.Seconds(), RTTMS: milliseconds(n.RTT),
		LoadRPS: n.Load, SkewMS: milliseconds(n.Skew), AgeS: max(0, now.Sub(n.Heard).Seconds())}
	for _, a := range n.Addrs {
		if !outside || !a.IsLoopback() {
			info.Addrs = append(info.Addrs, a.String())
		}
	}
	switch {
	case !n.Alive && n.Health != regions.Stopping:
		info.Health, info.Reason = "dead", "it does not answer"
	case n.Flapping:
		info.Health, info.Reason = "flapping", "it came and went too often lately"
	case n.Silent:
		info.Health, info.Reason = "silent", "it answers probes but does not tell of itself"
	}
	switch info.Health {
	case "healthy", "starting", "unhealthy", "stopping", "dead", "flapping", "silent":
	default: // a value from a later version
		info.Health = "unhealthy"
	}
	return info
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
