// Package mutants builds a package with safeguards broken, and says whether its tests notice.
//
// A test of a safety promise proves something only if it fails without the safeguard. A package's tests have a table of
// mutants, which are edits of the source, so the source itself needs no switch. One build has all mutants of a package;
// an environment variable that only this build reads chooses one for each process.
//
// Only tests import it.
package mutants

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// Mutant is one broken safeguard.
type Mutant struct {
	Name  string // what is broken, in words
	Edits []Edit
	// Tests maps each test that must fail to a part of its output. Names are as for -run ("TestContract/Stores").
	Tests map[string]string
}

// Edit is a piece of the source and its replacement. In Broken, mutated is true only in the mutant's processes. For SQL
// there is mutatedText(mutated, text, old, new), which replaces old in those processes.
type Edit struct {
	File   string // from the root of the module
	Text   string // the file has it exactly once
	Broken string
}

// Check runs the tests of the package in the working folder once for each mutant, in a separate process. They must fail
// with the mutant, and pass in the same build without it. Check calls t.Parallel after starting the build, so that
// other tests run meanwhile. shared holds environment variables that name resources shared by the processes. If there
// are any, the processes run one after another.
func Check(t *testing.T, all []Mutant, shared ...string) {
	t.Helper()
	dir, built := t.TempDir(), make(chan error, 1)
	go func() { built <- build(t.Context(), dir, all, "test", "-c") }()
	t.Parallel()
	if err := <-built; err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, programName)
	sound := Mutant{Tests: map[string]string{}}
	for _, m := range all {
		maps.Copy(sound.Tests, m.Tests)
	}
	sideBySide := func(t *testing.T) {
		if len(shared) == 0 {
			t.Parallel()
		}
	}
	t.Run("none", func(t *testing.T) {
		sideBySide(t)
		if code, out := run(t, program, sound, shared); code != 0 || !reports(out, "PASS", sound) {
			t.Errorf("without a mutant the tests do not pass; exit status %d:\n%s", code, out)
		}
	})
	for _, m := range all {
		t.Run(m.Name, func(t *testing.T) {
			sideBySide(t)
			code, out := run(t, program, m, shared)
			if why := judge(m, code, out); why != "" {
				t.Error(why)
			}
		})
	}
}

// judge says why a run does not show that the tests notice a mutant, or "".
func judge(m Mutant, code int, out string) string {
	switch {
	case code == 0:
		return "the tests pass without the safeguard:\n" + out
	case code != 1 || !reports(out, "FAIL", m):
		return fmt.Sprintf("there is no judgement of the tests; exit status %d:\n%s", code, out)
	}
	for test, says := range m.Tests {
		if says == "" || !strings.Contains(out, says) {
			return fmt.Sprintf("%s failed, but does not say %q:\n%s", test, says, out)
		}
	}
	return ""
}

// reports tells whether every test of a mutant has a result.
func reports(out, result string, m Mutant) bool {
	for test := range m.Tests {
		if !strings.Contains(out, "--- "+result+": "+test+" (") {
			return false
		}
	}
	return len(m.Tests) > 0
}

// run runs the tests of a mutant and returns the exit status and the output.
func run(t *testing.T, program string, m Mutant, env []string) (code int, out string) {
	var patterns []string
	for _, test := range slices.Sorted(maps.Keys(m.Tests)) {
		parts := strings.Split(regexp.QuoteMeta(test), "/")
		patterns = append(patterns, "^"+strings.Join(parts, "$/^")+"$")
	}
	args := []string{"-test.v", "-test.run", strings.Join(patterns, "|")}
	if end, ok := t.Deadline(); ok { // time out before this process does
		args = append(args, "-test.timeout", (time.Until(end) * 9 / 10).String())
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(append(cmd.Environ(), env...), m.Env())
	text, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(bytes.TrimSpace(text))
}
