package edge_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pb33f/jsonschema/v6"

	"github.com/shortline/shortline"
)

type object = map[string]any

func parseJSON(t testing.TB, text []byte) (v any) {
	t.Helper()
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatalf("%v in %.200s", err, text)
	}
	return v
}

// walkJSON visits every object of a document with its JSON pointer, but not those inside examples.
func walkJSON(v any, at string, visit func(at string, o object)) {
	switch v := v.(type) {
	case object:
		visit(at, v)
		for name, member := range v {
			if name != "example" && name != "examples" {
				walkJSON(member, at+"/"+strings.ReplaceAll(name, "/", "~1"), visit)
			}
		}
	case []any:
		for i, item := range v {
			walkJSON(item, fmt.Sprint(at, "/", i), visit)
		}
	}
}

// validatorOf returns a function that validates a value against the schema at a JSON pointer of the document.
func validatorOf(t *testing.T, document []byte) func(at string, v any) error {
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	if err := c.AddResource("urn:document", parseJSON(t, closed(t, document))); err != nil {
		t.Fatal(err)
	}
	return func(at string, v any) error {
		schema, err := c.Compile("urn:document#" + at)
		if err != nil {
			return err
		}
		return schema.Validate(v)
	}
}

var (
	// nullLists are the only lists that a node may send as null.
	nullLists = regexp.MustCompile(`/(Operation/.*/members|ServerSettings/.*/settings|NearbyStore/.*/tags)$`)
	requestAt = regexp.MustCompile(`/requestBody/|/(QueueBody|StoreReport)$`)
	answerAt  = regexp.MustCompile(`/responses/\w+/content/[^/]+$`)
)

// unpleasant lists what a developer would miss in a document, or trip over.
func unpleasant(t *testing.T, document []byte) (faults []string) {
	validate := validatorOf(t, document)
	walkJSON(parseJSON(t, document), "", func(at string, o object) {
		say := func(wrong bool, what ...any) {
			if wrong {
				faults = append(faults, at+": "+fmt.Sprint(what...))
			}
		}
		if members, ok := o["properties"].(object); ok && o["type"] == "object" {
			for name, member := range members {
				say(member.(object)["description"] == nil, name, " has no sentence; give it the tag doc")
			}
		}
		types, _ := o["type"].([]any)
		say(slices.Contains(types, "array") && !nullLists.MatchString(at), "the list may be null")
		say(o["additionalProperties"] == false && !requestAt.MatchString(at), "it can never gain a member")
		say(o["operationId"] != nil && o["security"] == nil, "it does not say whether it needs a key")
		say(o["in"] != nil && o["description"] == nil, "the parameter has no sentence")

		const noExample = "no example; add the call to openapi_examples.json"
		say((answerAt.MatchString(at) || o["in"] != nil && o["required"] == true) && o["example"] == nil, noExample)
		say(strings.HasSuffix(at, "/requestBody") && !strings.Contains(fmt.Sprint(o), "map[example:"), noExample)
		if example := o["example"]; example != nil {
			err := validate(at+"/schema", example)
			say(err != nil, "the example does not fit: ", err)
		}
		examples, _ := o["examples"].([]any)
		for _, example := range examples {
			err := validate(at, example)
			say(err != nil, "the example does not fit: ", err)
		}
	})
	return faults
}

func TestDocumentIsPleasant(t *testing.T) {
	n := newTestNode(t)
	document := string(n.get(t, "/openapi.json").want(t, 200).body)
	for _, fault := range unpleasant(t, []byte(document)) {
		t.Error(fault)
	}
	if v := readDocument(t, n).model.Info.Version; !regexp.MustCompile(`^1\.\d+\.\d+$`).MatchString(v) {
		t.Errorf("the version is %q", v)
	}

	mutations := map[string][2]string{
		"postcode has no sentence":  {`"description": "The postal code",`, ``},
		"parameter has no sentence": {`"description": "The key's id",`, ``},
		"may be null":               {`"type": "array"`, `"type": ["array", "null"]`},
		"never gain":                {`"Address": {`, `"Address": {"additionalProperties": false,`},
		"needs a key":               {`"security": [],`, ``},
		"no example":                {`"example": "example-cafe",`, ``},
		"does not fit":              {`"length": 7`, `"length": "7"`},
	}
	for _, m := range mutations {
		document = strings.Replace(document, m[0], m[1], 1)
	}
	found := fmt.Sprint(unpleasant(t, []byte(document)))
	for want := range mutations {
		if !strings.Contains(found, want) {
			t.Errorf("a mutant goes unnoticed: %s", want)
		}
	}
}

// A route refuses requests without a key exactly if the document says that it may.
func TestDocumentSaysWhoNeedsAKey(t *testing.T) {
	for _, keyForReads := range []bool{false, true} {
		n := newTestNode(t, func(s *nodeSetup) { s.edge.RequireKeyForReads = keyForReads })
		doc := readDocument(t, n)
		for _, e := range readExamples(t) {
			req, op := doc.request(t, n, e)
			res, err := n.plain.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			_ = res.Body.Close()
			needed := len(op.Security) == 1 || len(op.Security) == 2 && keyForReads
			if (res.StatusCode == 401) != needed {
				t.Errorf("%s answers %s; reads need a key: %v", e.Operation, res.Status, keyForReads)
			}
		}
	}
}

func TestLiveMessagesFitTheirSchemas(t *testing.T) {
	var p planet
	p.usual()
	n := newTestNode(t, inUSEast(&p))
	validate := validatorOf(t, n.get(t, "/openapi.json").body)
	n.put(t, shortline.Store{ID: "a", Name: "Closes soon", Hours: "Mo-Su 08:00-09:05", Timezone: "UTC"})
	n.put(t, shortline.Store{ID: "b", Name: "Closed", Hours: "Mo-Su 12:00-13:00", Timezone: "UTC"})
	s := dialLive(t, n.api)
	defer func() { _ = s.Close() }()
	expect := func(event string) {
		s.until(t, event, func(e liveEvent) bool {
			message := parseJSON(t, e.text).(object)
			if err := validate("/components/schemas/LiveEvent", message); err != nil {
				t.Errorf("%s: %v", e.text, err)
			}
			if message["more"] = 1; validate("/components/schemas/LiveEvent", message) == nil {
				t.Errorf("%s: another member goes unnoticed", e.text)
			}
			return e.Event == event
		})
	}
	ask := func(command, event string) {
		err := validate("/components/schemas/LiveCommand", parseJSON(t, []byte(command)))
		if (err != nil) != (event == "error") {
			t.Errorf("%s: %v", command, err)
		}
		s.send(t, command)
		expect(event)
	}
	ask(`{"op":"subscribe","stores":["a","b","none"]}`, "subscribed")
	n.report(t, "a", `{"wait_s":900}`)
	expect("queue")
	n.write(t, "DELETE", "/v1/stores/b", "").want(t, 204)
	expect("removed")
	ask(`{"op":"subscribe","lat":0,"lng":0,"radius":"2km","limit":3}`, "subscribed")
	ask(`{"op":"unsubscribe"}`, "unsubscribed")
	ask(`{"op":"ping"}`, "pong")
	ask(`{"op":"dance"}`, "error")
	n.stop()
	expect("reconnect")
}
