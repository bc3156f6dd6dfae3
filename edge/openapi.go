package edge

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline"
)

// apiVersion is the version of the API, not of the program. Its minor part grows with each release that adds to it.
const apiVersion = "1.1.0"

// operation is what the OpenAPI document says of a route beyond its method and path.
type operation struct {
	id, summary, description, tag string
	params                        []*huma.Param
	body                          *huma.RequestBody
	// scope is what the API key needs; empty: none.
	scope shortline.Scope
	// answer is the body of the success answer (nil: none), with status (0: 200).
	answer any
	status int
	// media is the success answer's body where it is not JSON.
	media map[string]*huma.MediaType
	// also lists more success responses with the same body.
	also map[int]string
	// headers describes the headers of success responses, besides those that every response has.
	headers map[string]string
	// problems are the error answers, besides those that every call may give.
	problems []problemKind
	// token says that the call answers with a Shortline-Token; reads also take one.
	token bool
}

const apiDescription = "Shortline finds the nearest store with the shortest line.\n\n" +
	"Distances are metres along a great circle, waits are seconds, times are RFC 3339, and coordinates are WGS 84 " +
	"degrees. Errors are `application/problem+json` (RFC 9457). Unknown parameters and members of a request are " +
	"refused. Answers may gain members, so ignore those that you do not know."

// document is the OpenAPI document of a node.
type document struct {
	*huma.OpenAPI
	calls []documentedCall // in the order of the routes
}

type documentedCall struct {
	Method, Path string
	*huma.Operation
	example callExample
}

// newDocument describes the routes. build is the version of the program.
func newDocument(build string, routes []route) (*document, error) {
	examples, err := readExamples()
	if err != nil {
		return nil, err
	}
	d := &document{OpenAPI: emptyDocument(build)}
	for _, r := range routes {
		call := documentedCall{r.method, openAPIPath(r.path), d.operation(&r), examples[r.doc.id]}
		call.example.addTo(call.Operation)
		item := cmp.Or(d.Paths[call.Path], &huma.PathItem{})
		switch r.method {
		case http.MethodGet:
			item.Get = call.Operation
		case http.MethodPut:
			item.Put = call.Operation
		case http.MethodPost:
			item.Post = call.Operation
		case http.MethodDelete:
			item.Delete = call.Operation
		default:
			return nil, fmt.Errorf("openapi: no place for the method %s of %s", r.method, call.Path)
		}
		d.Paths[call.Path], d.calls = item, append(d.calls, call)
	}
	d.addLiveMessages()
	d.finishSchemas()
	return d, nil
}

func emptyDocument(build string) *huma.OpenAPI {
	return &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{Title: "Shortline", Version: apiVersion, Description: apiDescription,
			License:    &huma.License{Name: "Apache-2.0", Identifier: "Apache-2.0"},
			Extensions: map[string]any{"x-build": build}},
		Servers: []*huma.Server{{URL: "/"}},
		Tags: []*huma.Tag{
			{Name: "Find", Description: "Which store near me has the shortest line?"},
			{Name: "Queues", Description: "Live queue lengths."},
			{Name: "Live", Description: "Queues as they change."},
			{Name: "Insight", Description: "Usual queues and forecasts."},
			{Name: "Stores", Description: "The stores themselves."},
			{Name: "Regions", Description: "Which region to use, and the state of each."},
			{Name: "Service", Description: "The node and its keys."},
		},
		Components: &huma.Components{Schemas: newRegistry(), Responses: map[string]*huma.Response{},
			// Not "key": in generated code that name belongs to the schema Key.
			SecuritySchemes: map[string]*huma.SecurityScheme{"apiKey": {Type: "http", Scheme: "bearer",
				BearerFormat: "sl_…", Description: "An API key, made with: shortline keys create"}}},
		Paths: map[string]*huma.PathItem{},
	}
}

// openAPIPath turns /v1/stores/:id and its escaped colons into /v1/stores/{id}.
func openAPIPath(path string) string {
	parts := strings.Split(strings.ReplaceAll(path, `\:`, "\x00"), "/")
	for i, p := range parts {
		if name, ok := strings.CutPrefix(p, ":"); ok {
			parts[i] = "{" + name + "}"
		}
	}
	return strings.ReplaceAll(strings.Join(parts, "/"), "\x00", ":")
}

func (d *document) operation(r *route) *huma.Operation {
	op := &huma.Operation{OperationID: r.doc.id, Summary: r.doc.summary, Tags: []string{r.doc.tag},
		Parameters: r.parameters(), RequestBody: r.doc.body, Responses: d.responses(r)}
	var access string
	switch {
	case r.doc.scope != "":
		op.Security = []map[string][]string{{"apiKey": {}}}
		access = fmt.Sprintf("Needs an API key with the scope `%s`.", r.doc.scope)
	case slices.Contains(r.doc.problems, kindUnauthorized):
		// Every node says the same, so that a client made from one node's document works with all.
		op.Security = []map[string][]string{{"apiKey": {}}, {}}
		access = "Needs an API key with the scope `read` if the node runs with `--require-key-for-reads`."
	default:
		op.Security = []map[string][]string{}
		access = "Needs no API key."
	}
	op.Description = strings.TrimSpace(r.doc.description + "\n\n" + access)
	return op
}

// parameters returns copies of the route's own parameters, and those that follow from its path and kind.
func (r *route) parameters() []*huma.Param {
	var all []*huma.Param
	if strings.Contains(r.path, "/:id") {
		id := textParam("path", "id", "The store's id")
		if strings.Contains(r.path, "keys/") {
			id.Description = "The key's id"
		}
		id.Required, id.Schema.MaxLength = true, ptr(64)
		all = append(all, id)
	}
	for _, p := range r.doc.params {
		all = append(all, ptr(*p))
	}
	if r.doc.token && r.method == http.MethodGet {
		all = append(all, textParam("header", headerToken, "A token from an earlier answer, to read nothing older"))
	}
	if r.steerable() {
		all = append(all, textParam("query", steeredParam, "Set by a redirect, to prevent a second redirect"))
	}
	return all
}

// steerable reports whether the call may be steered to another region.
func (r *route) steerable() bool { return r.method == http.MethodGet && steerable(r.path) }

func textParam(in, name, description string) *huma.Param {
	return &huma.Param{Name: name, In: in, Description: description, Schema: &huma.Schema{Type: huma.TypeString}}
}

func ptr[T any](v T) *T { return &v }
