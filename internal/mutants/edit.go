package mutants

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// beside is the extra file that each mutated package gets.
const beside = `

import (
	"os"
	"strings"
)

var mutantOfProcess = os.Getenv(%q)

func mutatedText(mutated bool, text, old, new string) string {
	if mutated {
		return strings.Replace(text, old, new, 1)
	}
	return text
}
`

var (
	packageName = regexp.MustCompile(`(?m)^package (\w+)`)
	mutated     = regexp.MustCompile(`\bmutated\b`)
)

// edit applies the edits of all mutants and returns the changed files. It adds a file to each package that reads which
// mutant is active.
func edit(root fs.FS, all []Mutant) (map[string]string, error) {
	type piece struct {
		from, to int
		text     string
	}
	sources, pieces := map[string]string{}, map[string][]piece{}
	var faults []error
	for _, m := range all {
		for _, e := range m.Edits {
			source, err := fs.ReadFile(root, e.File)
			if err != nil {
				return nil, err
			}
			sources[e.File] = string(source)
			from := strings.Index(sources[e.File], e.Text)
			switch n := strings.Count(sources[e.File], e.Text); {
			case n != 1:
				faults = append(faults, fmt.Errorf("mutant %q: %s has this text %d times, not once: %s",
					m.Name, e.File, n, e.Text))
				continue
			case !mutated.MatchString(e.Broken):
				faults = append(faults, fmt.Errorf("mutant %q: it changes %s for all, as it does not say mutated: %s",
					m.Name, e.File, e.Broken))
				continue
			}
			text := mutated.ReplaceAllLiteralString(e.Broken, "(mutantOfProcess == "+strconv.Quote(m.Name)+")")
			pieces[e.File] = append(pieces[e.File], piece{from, from + len(e.Text), text})
		}
	}
	files := map[string]string{}
	for name, edits := range pieces {
		slices.SortFunc(edits, func(a, b piece) int { return cmp.Compare(a.from, b.from) })
		var text strings.Builder
		at := 0
		for _, p := range edits {
			if p.from < at {
				faults = append(faults, fmt.Errorf("%s: two mutants change the same text: %s",
					name, sources[name][p.from:p.to]))
				continue
			}
			text.WriteString(sources[name][at:p.from] + p.text)
			at = p.to
		}
		files[name] = text.String() + sources[name][at:]
		pkg := packageName.FindStringSubmatch(sources[name])[1]
		files[path.Join(path.Dir(name), "mutant_of_process.go")] = "package " + pkg + fmt.Sprintf(beside, variable)
	}
	return files, errors.Join(faults...)
}

// moduleRoot is the folder of go.mod above the working folder.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("there is no go.mod above the working folder")
		}
	}
	return "", err
}
