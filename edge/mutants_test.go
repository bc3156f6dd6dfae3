package edge_test

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
)

func TestMutants(t *testing.T) {
	mutant := func(name, file, text, broken, test, says string) mutants.Mutant {
		return mutants.Mutant{Name: name, Tests: map[string]string{test: says},
			Edits: []mutants.Edit{{File: file, Text: text, Broken: broken}}}
	}
	mutants.Check(t, []mutants.Mutant{
		mutant("managers reach every key", "edge/keys.go", "!visible(key)", "!mutated && !visible(key)",
			"TestTillKeysLeaveOtherKeysAlone", "404"),
		mutant("tills read every store", "edge/access.go", "s.readsOnly(r) == id",
			`s.readsOnly(r) == id || mutated && s.readsOnly(r) != ""`, "TestScopes", "queue:write of a it answers 200"),
		mutant("tills follow every store", "edge/live_ops.go", "(c.only, o); err != nil",
			"(c.only, o); err != nil && !mutated", "TestTillKeysFollowTheirStoreAlone", "a till key follows"),
		mutant("conditions do not reach the commit", "edge/condition.go", "err != nil || match == nil",
			"err != nil || mutated || match == nil", "TestRacingWriters", "[200 200"),
		mutant("refused bodies stay unread", "edge/body_linger.go", "r.ProtoMajor == 1",
			"!mutated && r.ProtoMajor == 1", "TestRefusalReachesASender", "the sender to"),
		mutant("preloaded details keep their old slot", "edge/catalog_arrange.go", "(from, to, geo.Ref(i))",
			"(from, to, map[bool]geo.Ref{true: o.ref, false: geo.Ref(i)}[mutated])",
			"TestPreloadedDetailsAreBoundedAndEvicted", "points to an evicted block"),
		mutant("searches miss changes", "edge/catalog.go", "words != nil", "words != nil && !mutated",
			"TestTextSearch", `"tea" finds`),
	})
}
