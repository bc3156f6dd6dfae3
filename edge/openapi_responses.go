package edge

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline"
)

// aboutHeaders describes the headers that many answers have.
var aboutHeaders = map[string]string{
	headerRegion:            "The region that answered",
	headerRequestID:         "The caller's request id, or a new one",
	headerToken:             "Send it to any node to read data that is at least this new",
	headerNearest:           "A region that would serve this client better",
	headerNearestURL:        "The base URL of that region",
	headerRelayed:           "The region that relayed the request because it could not serve it",
	"Location":              "The URL of the same request in a better region",
	"WWW-Authenticate":      "How to send the API key",
	"Upgrade":               "`websocket`",
	"Sec-WebSocket-Version": "`13`",
	"RateLimit":             "The requests left, and the seconds until more are allowed",
	"RateLimit-Policy":      "The limit, as a number of requests per number of seconds",
	"Retry-After":           "Seconds to wait before a retry",
}

// problemHeaders are the headers that come with a status.
var problemHeaders = map[int][]string{
	http.StatusUnauthorized:       {"WWW-Authenticate"},
	http.StatusUpgradeRequired:    {"Upgrade", "Sec-WebSocket-Version"},
	http.StatusTooManyRequests:    {"RateLimit", "RateLimit-Policy", "Retry-After"},
	http.StatusServiceUnavailable: {"Retry-After"},
}

// answerHeaders describes the named headers, and those that every answer has.
func answerHeaders(names ...string) map[string]*huma.Header {
	headers := map[string]*huma.Header{}
	for _, name := range append([]string{headerRegion, headerRequestID}, names...) {
		headers[name] = textParam("", "", aboutHeaders[name])
		if name == "Retry-After" {
			headers[name].Schema.Type = huma.TypeInteger
		}
	}
	return headers
}

// responses are all answers of a route, by status.
func (d *document) responses(r *route) map[string]*huma.Response {
	all := d.problems(&r.doc)
	success := &huma.Response{Description: "Done", Headers: answerHeaders(), Content: r.doc.media}
	if r.doc.token {
		success.Headers = answerHeaders(headerToken)
	}
	if r.steerable() {
		maps.Copy(success.Headers, answerHeaders(headerNearest, headerNearestURL, headerRelayed))
		all["307"] = d.share(http.StatusTemporaryRedirect, "Another region serves this client better",
			&huma.Response{Headers: answerHeaders(headerNearest, headerNearestURL, "Location")})
	}
	for name, description := range r.doc.headers {
		success.Headers[name] = textParam("", "", description)
	}
	if r.doc.answer != nil {
		success.Content = map[string]*huma.MediaType{"application/json": {Schema: d.schemaOf(r.doc.answer)}}
	}
	all[strconv.Itoa(cmp.Or(r.doc.status, http.StatusOK))] = success
	for status, description := range r.doc.also {
		again := *success
		again.Description = description
		if status == http.StatusNotModified {
			again.Content = nil
		}
		all[strconv.Itoa(status)] = &again
	}
	return all
}

// problems are the error answers of an operation. Each names the kinds of problem that it may carry.
func (d *document) problems(op *operation) map[string]*huma.Response {
	kinds := append([]problemKind{kindInternal, kindRateLimited}, op.problems...)
	if op.scope != "" {
		kinds = append(kinds, kindUnauthorized, kindForbidden)
	}
	byStatus := map[int][]string{}
	for _, k := range kinds {
		byStatus[k.status] = append(byStatus[k.status], fmt.Sprintf("`%s`: %s", k.name, k.title))
	}
	all := map[string]*huma.Response{}
	for status, lines := range byStatus {
		slices.Sort(lines)
		all[strconv.Itoa(status)] = d.share(status, strings.Join(slices.Compact(lines), "\n\n"), &huma.Response{
			Headers: answerHeaders(problemHeaders[status]...),
			Content: map[string]*huma.MediaType{
				"application/problem+json": {Schema: d.schemaOf(Problem{}), Example: exampleProblem(status)}},
		})
	}
	return all
}

// share keeps an answer that is the same for all operations among the components, and returns a reference to it.
func (d *document) share(status int, description string, answer *huma.Response) *huma.Response {
	answer.Description = http.StatusText(status)
	name := strings.ReplaceAll(answer.Description, " ", "")
	d.Components.Responses[name] = answer
	return &huma.Response{Ref: "#/components/responses/" + name, Description: description}
}

// exampleProblem is a problem of the first kind with that status.
func exampleProblem(status int) Problem {
	switch status {
	case http.StatusBadRequest:
		return asAPIError(malformed("lng", "is required")).problem()
	case http.StatusUnprocessableEntity:
		return asAPIError(shortline.CheckCoordinates("lat", 200, "lng", 0)).problem()
	}
	kinds := problemKinds()
	kind := kinds[slices.IndexFunc(kinds, func(k problemKind) bool { return k.status == status })]
	return (&apiError{kind: kind, detail: kind.remedy}).problem()
}
