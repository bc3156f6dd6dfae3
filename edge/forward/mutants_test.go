package forward

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
)

func TestMutants(t *testing.T) {
	mutants.Check(t, []mutants.Mutant{{
		Name: "a condition is not forwarded",
		Edits: []mutants.Edit{{File: "edge/forward/wire.go",
			Text: "if item.If != nil {", Broken: "if item.If != nil && !mutated {"}},
		Tests: map[string]string{"TestForwardAnswersAsALocalWriteDoes": "locally"},
	}, {
		Name: "a condition stands beside its write",
		Edits: []mutants.Edit{{File: "edge/forward/wire.go",
			Text: "= encodeConditional(item)", Broken: "= encodeConditional(item); if mutated { it.Put = item.Put }"}},
		Tests: map[string]string{"TestForwardToAnOlderNode": "<nil>"},
	}})
}
