package client

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
)

func TestMutants(t *testing.T) {
	// never makes a condition false.
	never := func(file, condition string) []mutants.Edit {
		return []mutants.Edit{{File: "edge/client/" + file, Text: condition, Broken: "!mutated && " + condition}}
	}
	mutants.Check(t, []mutants.Mutant{
		{Name: "older values are told", Edits: never("live_told.go", "t.behind[q.ID]"),
			Tests: map[string]string{"TestLiveDoesNotGoBack": "a node that is behind"}},
		{Name: "Retry-After is ignored", Edits: never("live.go", "pause > 0"),
			Tests: map[string]string{"TestLiveKeepsToRetryAfter": "it came back after"}},
		{Name: "the named server is dropped", Edits: never("live_route.go", "!slices.Contains(urls, named)"),
			Tests: map[string]string{"TestNamedServerStays": "want"}},
		{Name: "a lost answer becomes a conflict", Edits: never("call.go", "maybeApplied && "),
			Tests: map[string]string{"TestOwnWriteIsNoConflict": "a write that was applied"}},
	})
}
