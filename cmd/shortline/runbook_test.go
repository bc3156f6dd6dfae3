package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// page says how to run a page of docs/operations. Its blocks run in order in one shell, which stops at the first error.
type page struct {
	name string
	none string // why this test skips the page
	long bool   // runs only with SHORTLINE_TEST_LONG=1
	// headings name the sections that are run; none: the whole page.
	headings []string
	// at lists, for each block, the regions in which it runs in turn. The last entry applies to all later blocks.
	at     []string
	before func(*world)         // sets up the situation that the page is about
	shell  string               // sets up variables and files that the page assumes
	cannot map[string]string    // programs that are not run here, and why
	after  map[int]func(*world) // steps that the page gives in prose after a block, counted from 1
}

// sections are the parts of the page's text that are run.
func (p page) sections(text string) (parts string) {
	for _, heading := range p.headings {
		_, part, _ := strings.Cut(text, "\n## "+heading+"\n")
		part, _, _ = strings.Cut(part, "\n## ")
		parts += part
	}
	if p.headings == nil {
		return text
	}
	return parts
}

// block is a block of commands with the output that the page shows below it.
type block struct {
	line       int
	text, want string
}

// blocksOf reads a page. A block without a language is the output of the commands above it.
func blocksOf(text string) (all []block, err error) {
	language, open, begun := "", false, 0
	var body strings.Builder
	for i, line := range strings.Split(text, "\n") {
		word, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && !open:
			if word == "" && language != "sh" {
				return nil,
					fmt.Errorf("line %d: a block without a language is the output of the commands above it, "+
						"and there are none", i+1)
			}
			language, open, begun = word, true, i+1
			body.Reset()
		case fence:
			open = false
			if language == "sh" {
				all = append(all, block{line: begun, text: body.String()})
			} else if language == "" {
				all[len(all)-1].want = body.String()
			}
		case open:
			body.WriteString(line + "\n")
		}
	}
	return all, nil
}

var (
	figures = regexp.MustCompile(`\d+([.:,]\d+)*`)
	places  = regexp.MustCompile(`us-east|eu-west|ap-southeast`)
)

// shape is a line without its figures, the names of regions and the width of its columns.
func shape(line string) string {
	return strings.Join(strings.Fields(figures.ReplaceAllString(places.ReplaceAllString(line, "R"), "0")), " ")
}

// shows reports whether a line of output matches the first line of want. There, … matches anything.
func shows(output, want string) bool {
	first, _, _ := strings.Cut(strings.TrimSpace(want), "\n")
next:
	for line := range strings.Lines(output) {
		rest := shape(line)
		for part := range strings.SplitSeq(shape(first), "…") {
			_, after, ok := strings.Cut(rest, strings.TrimSpace(part))
			if !ok {
				continue next
			}
			rest = after
		}
		return true
	}
	return false
}

func TestShows(t *testing.T) {
	const output = "REGION   ROLE  LAG\nus-east  primary  12 KiB\nsl_abc_def\n"
	for want, ok := range map[string]bool{"REGION ROLE   LAG\nxx": true, "us-east primary 1.5 KiB": true,
		"us-east … KiB": true, "sl_…": true, "REGION LAG": false, "ap-southeast standby": false} {
		if shows(output, want) != ok {
			t.Errorf("%q: %v", want, !ok)
		}
	}
}

// program defines shortline for a page's commands. serve and db only check their settings. tls/node.pem stands for the
// certificate of the command's region.
const program = `
settings() {
	if [ -f "tls/$3-node-1.pem" ]; then cp "tls/$3-node-1.pem" tls/node.pem; cp "tls/$3-node-1.key" tls/node.key; fi
	SHORTLINE_TEST_SETTINGS=1 "$PROGRAM" "$@"
}
shortline() { case $1 in serve|db) settings "$@";; *) "$PROGRAM" "$@";; esac; }
`

// played maps a machine's services to parts of the planet, which the test starts and stops. If a page starts an agent
// or a node directly, the test restarts the planet's.
const played = program + `
tell() {
	echo "$R $*" >&3
	read -r SHORTLINE_ADMIN_SERVER SHORTLINE_SERVER answer <&4
	[ "$answer" = ok ] || { echo "$answer"; return 1; }
}
systemctl() { tell systemctl "$@"; }
shortline() {
	case "$1 $2" in
	"db upgrade") "$PROGRAM" "$@";;
	"serve "*) settings "$@" && (R=$3 && systemctl restart shortline);;
	"db "*) settings "$@" && (R=$3 && systemctl restart shortline-db);;
	*) "$PROGRAM" "$@";;
	esac
}
export SHORTLINE_ADMIN_SERVER SHORTLINE_SERVER SHORTLINE_CONFIRM
`

// run runs a page.
func (w *world) run(p page) {
	w.Helper()
	text, err := os.ReadFile("../../docs/operations/" + p.name + ".md")
	w.check(err)
	blocks, err := blocksOf(p.sections(string(text)))
	w.check(err)
	if len(blocks) < len(p.headings) {
		w.Fatalf("%s has no commands under one of %q", p.name, p.headings)
	}
	if len(blocks) == 0 {
		w.Skip("it has no commands")
	}
	if p.before != nil {
		p.before(w)
	}
	script := "set -e\n" + played
	for name := range p.cannot {
		script += name + "() { :; }\n"
	}
	at := "ap-southeast"
	blocks[0].text = p.shell + "\n" + blocks[0].text
	for i, b := range blocks {
		if i < len(p.at) {
			at = p.at[i]
		}
		for id := range strings.FieldsSeq(at) {
			machine, names := w.machine(regions.ID(id))
			script += fmt.Sprintf("R=%s SHORTLINE_CONFIRM=%[1]s\ncd %s\necho '\x01%d'\ntell begin %[3]d\n%s\n"+
				"tell end %[3]d\n", id, machine, i+1, names.Replace(b.text))
		}
	}
	out := w.play(p, script)
	for i, b := range blocks {
		said := ""
		for part := range strings.SplitSeq(out, "\x01") {
			if number, rest, _ := strings.Cut(part, "\n"); number == fmt.Sprint(i+1) {
				said += rest
			}
		}
		if b.want != "" && !shows(said, b.want) {
			w.Errorf("line %d: the page shows\n%s\nand the commands print\n%s", b.line, b.want, said)
		}
	}
}

// machine returns the folder that stands for a region's machines, and a replacer for the paths in a page.
func (w *world) machine(id regions.ID) (string, *strings.Replacer) {
	w.Helper()
	r := w.Region(id)
	dir := filepath.Join(w.Dir(), "machines", string(id))
	w.check(os.MkdirAll(filepath.Join(dir, "etc", "shortline"), 0o700))
	root, err := filepath.Abs("../..")
	w.check(err)
	return dir, strings.NewReplacer("…", "0123456789abcdef", "/usr/share/doc/shortline/examples", root+"/deploy/debian",
		"deploy/", root+"/deploy/",
		"/var/lib/shortline-db", filepath.Dir(r.Postgres.Data()), "/var/lib/shortline", nodeFolder(w, r),
		"/etc/", dir+"/etc/")
}

// play runs a script and does what it asks for. It returns what the commands printed.
func (w *world) play(p page, script string) string {
	w.Helper()
	asked, ask, err := os.Pipe()
	w.check(err)
	answer, answers, err := os.Pipe()
	w.check(err)
	defer func() { _ = errors.Join(asked.Close(), answers.Close()) }()
	out := new(safeBuffer)
	cmd := exec.CommandContext(w.Context(), "sh", "-c", script)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = out, out, []*os.File{ask, answer}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + w.Dir(), "PROGRAM=" + testProgram(w.T),
		"SHORTLINE_TEST_MAIN=1", "SHORTLINE_KEY=" + w.AdminKey(),
		"SHORTLINE_CLUSTER_KEY=" + w.ClusterKey(), "SHORTLINE_DEPLOYMENT=planet",
		"SHORTLINE_CA_DIR=" + filepath.Join(w.Dir(), "ca"), "SHORTLINE_YES=true"}
	defer func() {
		if w.Failed() || testing.Verbose() { // -v shows the outputs that the pages quote
			w.Logf("the commands said:\n%s", strings.ReplaceAll(out.String(), "\x01", "block "))
		}
	}()
	w.check(cmd.Start())
	w.check(errors.Join(ask.Close(), answer.Close()))
	for lines := bufio.NewScanner(asked); lines.Scan(); {
		words := strings.Fields(lines.Text())
		said := "ok"
		if err := w.act(p, regions.ID(words[0]), words[1], words[2:]); err != nil {
			said = err.Error()
		}
		_, err = fmt.Fprintln(answers, w.up().Admin(), w.up().API(), said)
		w.check(err)
	}
	if err := cmd.Wait(); err != nil {
		w.Fatalf("a command failed: %v", err)
	}
	return out.String()
}

// act does what a script asks for at a region's machines.
func (w *world) act(p page, id regions.ID, what string, args []string) error {
	var service interface {
		Running() bool
		Stop() error
		Start(context.Context) error
	}
	switch last := args[len(args)-1]; {
	case what == "begin":
		return nil
	case what == "end":
		i, err := strconv.Atoi(last)
		if then := p.after[i]; then != nil {
			then(w)
		}
		return err
	case last == "shortline":
		service = w.Region(id).Nodes[0]
	case last == "shortline-db":
		service = w.Region(id).Postgres
	default:
		return nil // not one of our services
	}
	if args[0] == "stop" || args[0] == "restart" {
		if err := service.Stop(); err != nil {
			return err
		}
	}
	if args[0] == "stop" || service.Running() {
		return nil
	}
	return service.Start(w.deadline())
}

// age gives a planet a past: it moves the primary, copies one database again, and renews every certificate.
func (w *world) age() {
	w.Helper()
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	w.switchTo("eu-west")
	rebuilt := w.Region("ap-southeast").Postgres
	w.check(rebuilt.Stop())
	w.check(os.RemoveAll(rebuilt.Data()))
	w.check(rebuilt.Start(w.deadline()))
	for _, r := range w.Regions() {
		for _, name := range []string{r.Nodes[0].Name(), string(r.ID) + "-db"} {
			_, err := w.Identity(r.ID, name)
			w.check(err)
		}
	}
}

// well waits until all regions follow the primary, and a standby confirms writes through each. It undrains held regions
// and acknowledges a failover, as an operator would.
func (w *world) well() {
	w.Helper()
	w.eventually("all regions follow, and each write is confirmed", func() bool {
		for _, r := range w.Regions() {
			if w.held(r.ID) {
				w.verb("regions/" + string(r.ID) + "/undrain")
				w.verb("ack")
			}
		}
		for _, r := range w.Regions() {
			if r.ID != w.Primary() && !w.follows(r.ID) {
				return false
			}
		}
		return w.durable()
	})
	w.check(w.writes())
}

// Every page of docs/operations works on a planet with a past, and writes work after each page.
func TestOperations(t *testing.T) {
	files, err := filepath.Glob("../../docs/operations/*.md")
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for _, p := range pages {
		known[p.name] = true
	}
	for _, file := range files {
		if name := strings.TrimSuffix(filepath.Base(file), ".md"); !known[name] {
			t.Errorf("%s is in no test: give it a place in the table of pages", file)
		}
	}
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 3, planet.Options{Nodes: 1, NodeArgs: []string{"--public-addr", "192.0.2.1"}})
	w.age()
	for _, p := range pages {
		t.Run(p.name, func(t *testing.T) {
			if p.none != "" || p.long && !longTests {
				t.Skip(cmp.Or(p.none, "with SHORTLINE_TEST_LONG=1"))
			}
			w := w.part(t)
			w.well()
			w.run(p)
		})
	}
	w.well()
}

// "serve" and "db" accept the settings that the pages give for several nodes and regions.
func TestPagesStartNodes(t *testing.T) {
	for _, part := range []struct {
		file, from, to string
		starts         int // the number of such commands
	}{
		{"../../docs/operations/nodes.md", "## Start them", "\n## ", 2},
		{"../../docs/operations/regions.md", "## What runs", "\n## ", 3},
	} {
		text, err := os.ReadFile(part.file)
		if err != nil {
			t.Fatal(err)
		}
		_, section, _ := strings.Cut(string(text), part.from)
		section, _, _ = strings.Cut(section, part.to)
		blocks, err := blocksOf(section)
		if err != nil {
			t.Fatal(err)
		}
		script := "set -e\n" + program + "createdb() { :; }\n: >roles.sql\n"
		for _, b := range blocks {
			script += strings.ReplaceAll(b.text, "…", "0123456789abcdef")
		}
		cmd := exec.Command("sh", "-c", script)
		cmd.Dir = t.TempDir()
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "PROGRAM=" + testProgram(t), "SHORTLINE_TEST_MAIN=1"}
		said, err := cmd.CombinedOutput()
		if n := strings.Count(string(said), "would take them"); err != nil || n != part.starts {
			t.Errorf("%s: %v, %d commands are taken, want %d:\n%s", part.file, err, n, part.starts, said)
		}
	}
}
