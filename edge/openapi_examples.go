package edge

import (
	_ "embed"
	"encoding/json"
	"fmt"

	"github.com/danielgtaylor/huma/v2"
)

// examplesJSON has one call of each operation. People write the requests. TestExamples sends them to a node in their
// order, and records the answers that are missing.
//
//go:embed openapi_examples.json
var examplesJSON []byte

// callExample is a request and its answer.
type callExample struct {
	Operation  string          `json:"operation"`
	Parameters map[string]any  `json:"parameters,omitempty"`
	Body       json.RawMessage `json:"body,omitempty"`
	CSV        string          `json:"csv,omitempty"` // the body, where it is a file
	Answer     json.RawMessage `json:"answer,omitempty"`
}

// readExamples returns the examples by the ids of their operations.
func readExamples() (map[string]callExample, error) {
	var all []callExample
	if err := json.Unmarshal(examplesJSON, &all); err != nil {
		return nil, fmt.Errorf("read the examples: %w", err)
	}
	byID := map[string]callExample{}
	for _, e := range all {
		byID[e.Operation] = e
	}
	return byID, nil
}

func (e *callExample) addTo(op *huma.Operation) {
	for _, p := range op.Parameters {
		if value, ok := e.Parameters[p.Name]; ok {
			p.Example = value
		}
	}
	if e.CSV != "" {
		op.RequestBody.Content["text/csv"].Example = e.CSV
	}
	if e.Body != nil {
		for _, media := range op.RequestBody.Content {
			media.Example = e.Body
		}
	}
	for _, answer := range op.Responses { // problems are references, without content
		for _, media := range answer.Content {
			media.Example = e.Answer
		}
	}
}
