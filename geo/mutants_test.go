package geo

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
)

// The tests must notice bounds that are too tight, near and far.
func TestMutants(t *testing.T) {
	near := map[string]string{"TestBounds/near": "searches wrong"}
	far := map[string]string{"TestBounds/far": "searches wrong"}
	mutants.Check(t, []mutants.Mutant{
		{Name: "balls of nine tenths", Tests: near, Edits: []mutants.Edit{{
			File:   "geo/ball.go",
			Text:   "return ball{c, math.Sqrt(r2) + roundOff}",
			Broken: "if mutated { r2 *= 0.81 }; return ball{c, math.Sqrt(r2) + roundOff}",
		}}},
		{Name: "no radius far away", Tests: far, Edits: []mutants.Edit{{
			File:   "geo/index_search.go",
			Text:   "beyond(b ball) Mark {",
			Broken: "beyond(b ball) Mark { if mutated { b.r = 0 };",
		}}},
		{Name: "nine tenths of it far away", Tests: far, Edits: []mutants.Edit{{
			File:   "geo/index_search.go",
			Text:   "anti := math.Sqrt(l.q.antiChord2(b.c)) + b.r",
			Broken: "if mutated { b.r *= 0.9 }; anti := math.Sqrt(l.q.antiChord2(b.c)) + b.r",
		}}},
	})
}
