package edge

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline"
)

// maxManaged is how many stores the managers' page can show, in its table or in a preview.
const maxManaged = 100_000

// manageRoutes are the calls that were made for the managers' page.
func (s *Server) manageRoutes() []route {
	days := &huma.Param{Name: "days", In: "query", Description: "How many days", Schema: &huma.Schema{
		Type: huma.TypeInteger, Minimum: ptr(1.0), Maximum: ptr(float64(maxPastDays)), Default: defaultPastDays}}
	return []route{
		{http.MethodGet, "/v1/lines", s.getLines, operation{
			id: "getLines", tag: "Queues", summary: "Every store's current and usual line",
			description: "Returns up to 100,000 stores from memory, in columns. GET /v1/stores has their names.",
			params:      []*huma.Param{consistencyParam()}, scope: shortline.ScopeStoresWrite,
			answer: LinesAnswer{}, token: true,
			problems: []problemKind{kindMalformed, kindTokenLost, kindNotReady, kindBehind, kindTimeout}}},
		{http.MethodGet, "/v1/stores/:id/days", s.getDays, operation{
			id: "getDays", tag: "Insight", summary: "A store's last days, hour by hour",
			description: "Waits are the reported lengths multiplied by the store's current time to serve one person.",
			params:      []*huma.Param{days, consistencyParam()}, scope: shortline.ScopeStoresWrite,
			answer: DaysAnswer{}, token: true,
			problems: []problemKind{kindMalformed, kindInvalid, kindNotFound, kindTokenLost, kindNotReady, kindBehind,
				kindStoreUnavailable}}},
		{http.MethodPost, `/v1/stores\:preview`, s.previewImport, operation{
			id: "previewImport", tag: "Stores", summary: "What an import would do",
			description: "Reads a file as POST /v1/stores:import does, and writes nothing. " +
				"It takes up to 100,000 stores, or 64 MiB of them as JSON.",
			params: importParams(), body: importBody(), scope: shortline.ScopeStoresWrite, answer: PreviewAnswer{},
			problems: []problemKind{kindMalformed, kindMedia, kindTooLarge, kindNotReady, kindStoreUnavailable}}},
		{http.MethodGet, "/v1/addresses", bare(s.getAddresses), operation{
			id: "getAddresses", tag: "Service", summary: "Where other devices may reach this node",
			scope: shortline.ScopeStoresWrite, answer: AddressesAnswer{},
			problems: []problemKind{kindMalformed, kindNotReady}}},
	}
}
