package edge

import (
	"context"
	"net/http"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/textindex"
)

const (
	defaultMatches = 10
	maxSearchText  = 200 // characters
)

// SearchAnswer is the answer to GET /v1/search.
type SearchAnswer struct {
	Stores []SearchStore `json:"stores" doc:"The best and nearest matches first"`
}

// SearchStore is a store that matches.
type SearchStore struct {
	ID        shortline.StoreID  `json:"id" doc:"The store's id" example:"berlin-7"`
	Name      *string            `json:"name" doc:"null only while the database cannot be read" example:"Alexanderplatz"`
	Lat       float64            `json:"lat" doc:"Latitude in degrees" example:"52.5219"`
	Lng       float64            `json:"lng" doc:"Longitude in degrees" example:"13.4132"`
	DistanceM float64            `json:"distance_m,omitempty" doc:"Metres from lat and lng, if given" example:"412.5"`
	Address   *shortline.Address `json:"address" doc:"May be empty; null only while the database cannot be read"`
}

// TransformSchema adds what tags cannot say: the address is an object or null.
func (SearchStore) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	orNull(s, "address")
	return s
}

func (s *Server) searchRoute() route {
	param := func(name, description string, example any, schema huma.Schema) *huma.Param {
		return &huma.Param{Name: name, In: "query", Required: name == "q", Description: description, Example: example,
			Schema: &schema}
	}
	return route{http.MethodGet, "/v1/search", s.searchStores, operation{
		id: "searchStores", tag: "Find", summary: "Find stores by name or address",
		description: "Every word of `q` must begin a word of the name, brand, street, postcode or city. " +
			"Case and accents do not count. Chinese, Japanese, Korean and Thai match anywhere in a word. " +
			"Whole words rank before beginnings, and names before addresses; a much nearer store outranks both. " +
			"At most 50,000 matches are ranked. A node's first search takes longer, because it reads all stores.",
		params: []*huma.Param{
			param("q", "What the user has typed", "alex",
				huma.Schema{Type: huma.TypeString, MinLength: ptr(1), MaxLength: ptr(maxSearchText)}),
			param("lat", "Latitude of the user in degrees; needs `lng`", 52.52,
				huma.Schema{Type: huma.TypeNumber, Minimum: ptr(-90.0), Maximum: ptr(90.0)}),
			param("lng", "Longitude of the user in degrees; needs `lat`", 13.405,
				huma.Schema{Type: huma.TypeNumber, Minimum: ptr(-180.0), Maximum: ptr(180.0)}),
			param("limit", "How many stores at most", 5, huma.Schema{
				Type: huma.TypeInteger, Minimum: ptr(1.0), Maximum: ptr(float64(maxLimit)), Default: defaultMatches}),
			consistencyParam()},
		answer: SearchAnswer{}, token: true,
		problems: []problemKind{kindMalformed, kindInvalid, kindUnauthorized, kindForbidden, kindTokenLost,
			kindNotReady, kindBehind, kindTimeout, kindStoreUnavailable}}}
}

var searchParameters = []string{"q", "lat", "lng", "limit", "consistency"}

func parseSearch(raw string) (q textindex.Query, level consistency, err error) {
	q.Limit = defaultMatches
	var at geo.Point
	sent, err := parameters(raw, searchParameters, "", func(name, value string) (err error) {
		switch name {
		case "q":
			q.Text = value
			if n := utf8.RuneCountInString(value); n < 1 || n > maxSearchText {
				err = invalid(name, "has %d characters; 1 to %d are allowed", n, maxSearchText)
			}
		case "lat":
			at.Lat, err = parseNumber(name, value)
		case "lng":
			at.Lng, err = parseNumber(name, value)
		case "limit":
			q.Limit, err = parseWhole(name, value, 1, maxLimit)
		case "consistency":
			level, err = parseConsistency(value)
		}
		return err
	})
	if sent.has("lat") || sent.has("lng") {
		q.Near, err = &at, joinFaults(err, sent.place(at))
	}
	return q, level, joinFaults(err, sent.require("q", "the words to look for, such as q=main+street"))
}

// searchStores answers GET /v1/search.
func (s *Server) searchStores(c echo.Context) error {
	r := c.Request()
	q, level, err := parseSearch(r.URL.RawQuery)
	if err != nil {
		return err
	}
	pos, err := s.read(r, level)
	if err != nil {
		return err
	}
	var sc scratch
	if sc.found, err = s.matchStores(r.Context(), pos.state, q); err != nil {
		return err
	}
	s.cover(&pos)
	s.fetchDetails(r.Context(), pos.state, &sc)
	s.coverDetails(r.Context(), &pos, &sc)

	shown := nearbyQuery{fields: fieldID | fieldName | fieldLat | fieldLng | fieldAddress}
	b := []byte(`{"stores":[`)
	for i, f := range sc.found {
		if i > 0 {
			b = append(b, ',')
		}
		if q.Near != nil {
			shown.fields |= fieldDistance
			f.distance = geo.Distance(*q.Near, geo.Point{Lat: f.record.lat, Lng: f.record.lng})
		}
		b = appendFields(b, &f, &shown, s.now())
	}
	return s.answer(c, http.StatusOK, pos.token, listText(append(b, "]}"...)))
}

// matchStores returns the stores that match, best first.
func (s *Server) matchStores(ctx context.Context, st *state, q textindex.Query) ([]found, error) {
	words, err := s.loadWords(ctx, st)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReadLimit)
	defer cancel()
	release, err := s.takeLongSearch(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	if q.Near != nil {
		st.index.Nearby(*q.Near, geo.Search{Within: maxRadius}, func(nearest geo.Hit) bool {
			q.Start = nearest.Ref
			return false
		})
	}
	q.ID = func(ref geo.Ref) (shortline.StoreID, bool) {
		rec := st.record(ref)
		return rec.id, rec.attrs != nil
	}
	hits, err := words.Search(ctx, q)
	matches := make([]found, 0, len(hits))
	for _, hit := range hits {
		if rec := st.record(hit.Ref); rec.attrs != nil {
			matches = append(matches, found{ref: hit.Ref, slot: st.slot(hit.Ref), record: rec})
		}
	}
	return matches, err
}
