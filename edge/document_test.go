package edge_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/pb33f/libopenapi"
	validator "github.com/pb33f/libopenapi-validator"
	"github.com/pb33f/libopenapi-validator/config"
	"github.com/pb33f/libopenapi-validator/content"
	invalid "github.com/pb33f/libopenapi-validator/errors"
	v3 "github.com/pb33f/libopenapi/datamodel/high/v3"
)

// apiDocument is the service's OpenAPI document as a third party reads it.
type apiDocument struct {
	model *v3.Document
	mu    sync.Mutex // guards check, which is not safe for concurrent use
	check validator.Validator
	valid func() (bool, []*invalid.ValidationError) // whether it is valid OpenAPI
}

var (
	documentsMu sync.Mutex
	documents   = map[string]*apiDocument{} // guarded by documentsMu; by text
)

// readDocument fetches the node's document. Nodes with the same document share it, because compiling its schemas is
// slow.
func readDocument(t testing.TB, n *testNode) *apiDocument {
	t.Helper()
	text := n.with(t, n.plain, http.MethodGet, "/openapi.json", "").want(t, http.StatusOK).body
	documentsMu.Lock()
	defer documentsMu.Unlock()
	if d := documents[string(text)]; d != nil {
		return d
	}
	doc, err := libopenapi.NewDocument(closed(t, text))
	if err != nil {
		t.Fatalf("read the document: %v", err)
	}
	model, err := doc.BuildV3Model()
	if err != nil {
		t.Fatalf("understand the document: %v", err)
	}
	check, errs := validator.NewValidator(doc, config.WithFormatAssertions(), config.WithStrictMode(),
		config.WithStrictIgnoredHeadersExtra("Access-Control-Allow-Origin", "Access-Control-Expose-Headers",
			"X-Content-Type-Options", "Strict-Transport-Security", "RateLimit", "RateLimit-Policy",
			// Problems may have these headers too. faults checks them on successes.
			"Shortline-Token", "Shortline-Nearest-Region", "Shortline-Nearest-Url", "Shortline-Relayed"),
		config.WithBodyDecoder("application/x-ndjson", asText), // the validator would parse it as JSON
		// The schemas refuse unknown members themselves. Strict mode misreads a reference that has a description.
		config.WithStrictIgnorePaths("$.body.**"))
	if len(errs) > 0 {
		t.Fatalf("compile the document: %v", errs)
	}
	d := &apiDocument{model: &model.Model, check: check, valid: check.ValidateDocument}
	documents[string(text)] = d
	return d
}

// closed forbids the members that the document does not name. Clients must expect more, but this version sends none.
func closed(t testing.TB, text []byte) []byte {
	t.Helper()
	tree := parseJSON(t, text)
	walkJSON(tree, "", func(at string, o object) {
		if strings.HasPrefix(at, "/components/schemas/") && o["type"] == "object" && o["additionalProperties"] == nil {
			o["additionalProperties"] = false
		}
	})
	text, err := json.MarshalIndent(tree, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// leftOutByFields reports whether the only fault is that stores lack members, as fields= requests.
func leftOutByFields(e *invalid.ValidationError) bool {
	for _, s := range e.SchemaValidationErrors {
		if strings.ReplaceAll(s.KeywordLocation, "/$ref", "") != "/properties/stores/items/required" {
			return false
		}
	}
	return len(e.SchemaValidationErrors) > 0
}

// operation returns the document's entry for a call, or nil.
func (d *apiDocument) operation(method, path string) *v3.Operation {
	for pair := d.model.Paths.PathItems.First(); pair != nil; pair = pair.Next() {
		if matchPath(pair.Key(), path) {
			if op, ok := pair.Value().GetOperations().Get(strings.ToLower(method)); ok {
				return op
			}
		}
	}
	return nil
}

func matchPath(template, path string) bool {
	want, got := strings.Split(template, "/"), strings.Split(path, "/")
	return slices.EqualFunc(want, got, func(w, g string) bool { return w == g || strings.HasPrefix(w, "{") && g != "" })
}

// checkedTransport validates traffic on the public port against the document: every response, and every request that
// the service accepted.
type checkedTransport struct {
	t    testing.TB
	node *testNode
	next http.RoundTripper
	once sync.Once
	doc  *apiDocument
}

// lenient is a context key that exempts an accepted request from validation.
type lenient struct{}

// lenientRequest is a pseudo-header for a request that the service accepts although the document forbids it.
const lenientRequest = "lenient"

func (c *checkedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(c.node.api, "http://"+req.URL.Host) {
		return c.next.RoundTrip(req)
	}
	c.once.Do(func() { c.doc = readDocument(c.t, c.node) })
	var sent []byte
	if req.Body != nil {
		var err error
		if sent, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
		req = req.Clone(req.Context())
		req.Body = io.NopCloser(bytes.NewReader(sent))
	}
	res, err := c.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	got, err := io.ReadAll(res.Body)
	_ = res.Body.Close()
	if err != nil {
		return nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(got))
	for _, fault := range c.doc.faults(req, sent, res, got) {
		c.t.Errorf("%s %s answered %d, against the document: %s\n\tsent %.300s\n\tgot %.600s",
			req.Method, req.URL.RequestURI(), res.StatusCode, fault, sent, got)
	}
	return res, nil
}

// faults lists how an exchange differs from the document.
func (d *apiDocument) faults(req *http.Request, sent []byte, res *http.Response, got []byte) []string {
	method := req.Method
	if method == http.MethodHead { // the document describes only GET
		method, got = http.MethodGet, nil
	}
	op := d.operation(method, req.URL.Path)
	if op == nil || req.Method == http.MethodHead {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []string
	shadow := func(body []byte) *http.Request {
		r := req.Clone(context.WithoutCancel(req.Context()))
		r.Method, r.Body = method, io.NopCloser(bytes.NewReader(body))
		return r
	}
	answer := *res
	answer.Header = res.Header.Clone()
	answer.Body = io.NopCloser(bytes.NewReader(got))
	if res.Header.Get("Content-Encoding") == "" {
		if ok, errs := d.check.ValidateHttpResponse(shadow(sent), &answer); !ok {
			if req.URL.Query().Has("fields") {
				errs = slices.DeleteFunc(errs, leftOutByFields)
			}
			all = append(all, explain("answer", errs)...)
		}
	}
	if res.StatusCode < 400 && req.Context().Value(lenient{}) == nil {
		if ok, errs := d.check.ValidateHttpRequestSync(shadow(sent)); !ok {
			all = append(all, explain("request", errs)...)
		}
	}
	declared := op.Responses.Codes.GetOrZero(fmt.Sprint(res.StatusCode))
	if declared == nil {
		return append(all, fmt.Sprintf("the status %d is not in it", res.StatusCode))
	}
	for name := range res.Header { // our own headers must be documented
		if declared.Headers == nil || declared.Headers.GetOrZero(name) == nil {
			if strings.HasPrefix(name, "Shortline-") && res.StatusCode < 400 || name == "X-Request-Id" ||
				name == "Shortline-Region" {
				all = append(all, "the header "+name+" is not in it")
			}
		}
	}
	if len(got) > 0 && declared.Content.GetOrZero(res.Header.Get("Content-Type")) == nil {
		all = append(all, fmt.Sprintf("the type %s is not in it", res.Header.Get("Content-Type")))
	}
	return all
}

func explain(what string, errs []*invalid.ValidationError) []string {
	var all []string
	for _, e := range errs {
		text := what + ": " + e.Message + ": " + e.Reason
		for _, s := range e.SchemaValidationErrors {
			text += fmt.Sprintf("; %s at %s", s.Reason, s.KeywordLocation)
		}
		all = append(all, text)
	}
	return all
}

// asText is the decoder of bodies that the document describes as text.
var asText = content.DecoderFunc(func(in *content.DecodeInput) (any, error) {
	text, err := io.ReadAll(in.Body)
	return string(text), err
})
