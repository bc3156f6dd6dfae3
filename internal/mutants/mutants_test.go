package mutants

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestEdit(t *testing.T) {
	const source = `// Package a is for a test.
package a

func f(n int) bool { return n > 0 }
func g(n int) bool { return n > 1 }
`
	root := fstest.MapFS{"a/a.go": {Data: []byte(source)}}
	one := func(text, broken string) Mutant { return Mutant{Name: text, Edits: []Edit{{"a/a.go", text, broken}}} }
	for _, test := range []struct {
		name    string
		mutants []Mutant
		want    string // part of the edited file; "" if err is expected
		err     string
	}{
		{"two in one file", []Mutant{one("n > 1", "n > 1 || mutated"), one("n > 0", "mutated || n > 0")},
			`func f(n int) bool { return (mutantOfProcess == "n > 0") || n > 0 }
func g(n int) bool { return n > 1 || (mutantOfProcess == "n > 1") }`, ""},
		{"text that is gone", []Mutant{one("n > 2", "mutated")}, "", "0 times"},
		{"text that is there twice", []Mutant{one("return n", "return mutated || n")}, "", "2 times"},
		{"the same text", []Mutant{one("n > 0", "mutated"), one("> 0", "mutated")}, "", "two mutants change"},
		{"for every process", []Mutant{one("n > 0", "true")}, "", "for all"},
		{"no such file", []Mutant{{Name: "x", Edits: []Edit{{"b.go", "", "mutated"}}}}, "", "b.go"},
	} {
		files, err := edit(root, test.mutants)
		switch {
		case test.err != "":
			if err == nil || !strings.Contains(err.Error(), test.err) {
				t.Errorf("%s: %v, want %q", test.name, err, test.err)
			}
		case err != nil || !strings.Contains(files["a/a.go"], test.want):
			t.Errorf("%s: %v\n%s", test.name, err, files["a/a.go"])
		case !slices.Equal(slices.Sorted(maps.Keys(files)), []string{"a/a.go", "a/mutant_of_process.go"}):
			t.Errorf("%s: it changes %v", test.name, slices.Sorted(maps.Keys(files)))
		}
	}
}

// A test notices a mutant only if it fails with the expected words.
func TestJudge(t *testing.T) {
	m := Mutant{Tests: map[string]string{"TestA": "lost", "TestB/b": "twice"}}
	const failed = `--- FAIL: TestA (0.1s)
    a_test.go:1: 3 are lost
--- FAIL: TestB (0.1s)
    --- FAIL: TestB/b (0.1s)
        b_test.go:1: it came twice`
	for _, test := range []struct {
		name string
		code int
		out  string
		want string
	}{
		{"both notice", 1, failed, ""},
		{"they pass", 0, strings.ReplaceAll(failed, "FAIL", "PASS"), "the tests pass"},
		{"a panic", 2, failed + "\npanic: test timed out", "no judgement"},
		{"one passes", 1, strings.Replace(failed, "FAIL: TestB/b", "PASS: TestB/b", 1), "no judgement"},
		{"it ends by itself", 1, "it could not start", "no judgement"},
		{"other words", 1, strings.Replace(failed, "lost", "missing", 1), `TestA failed, but does not say "lost"`},
	} {
		if got := judge(m, test.code, test.out); test.want == "" && got != "" || !strings.Contains(got, test.want) {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}
