package house

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/shortline/shortline"

// packages has a row for every package that may exist. A row lists:
//   - the package's folder;
//   - our packages that it may import ("." is the root, "*" is all except commands);
//   - after a bar, the other modules that it may import ("std" is none; no bar means all that are not reserved).
//
// Tests may import any of our packages except commands, and any module that is not reserved. The root package's tests
// do not get this exception.
const packages = `
.                      | std
geo                    . internal/memory | github.com/uber/h3-go github.com/oschwald/maxminddb-golang
replication            . geo internal/span
replication/postgres   . geo replication
replication/sqlite     . geo replication internal/durable
replication/rediscache . geo replication
replication/storetest  . geo replication internal/mutants
regions                . geo
regions/gossip         . geo regions internal/gauge internal/peer
regions/dnsserver      . geo regions
regions/control        . geo regions internal/durable internal/gauge internal/peer internal/pki
regions/agent          . geo regions internal/durable internal/gauge internal/launch internal/peer
regions/failover       . geo regions internal/peer
insight                . geo
edge                   . geo replication regions insight edge/client edge/console edge/forward storefile almanac \
                       openinghours internal/peer internal/pki internal/span internal/memory internal/textindex
edge/forward           . regions replication internal/peer internal/pki internal/span
edge/client            .
edge/console           .
storefile              . almanac openinghours
almanac                .
openinghours           . | std
internal/demo          . | std
internal/demo/gen      . internal/demo
internal/durable       | std
internal/gauge         | github.com/prometheus/client_golang
internal/house         | std
internal/launch        | std
internal/memory        | std
internal/mutants       | std
internal/node          . geo edge edge/forward internal/demo internal/durable internal/peer internal/pki \
                       regions regions/agent regions/control regions/dnsserver regions/failover regions/gossip \
                       replication replication/postgres replication/rediscache replication/sqlite
internal/peer          internal/pki internal/span | go.opentelemetry.io/otel
internal/pki           internal/durable | std
internal/span          | go.opentelemetry.io/otel go.opentelemetry.io/contrib
internal/textindex     . geo | golang.org/x/text
internal/plan          | go.yaml.in/yaml
internal/planet        . geo replication regions edge/client internal/durable internal/launch internal/pki
bench                  *
cmd/shortline          *
`

// reserved lists modules, each followed by the only packages that may import it. So an engine can be replaced in one
// place. If a row names a file, only that file and its package's tests may import the module.
//
// bench imports echo to compare it with a bare handler. In cmd/shortline only tests use dns, to answer an ACME
// authority. In storefile only tests use excelize, to write workbooks.
const reserved = `
github.com/uber/h3-go                geo/cell.go
github.com/oschwald/maxminddb-golang geo/geoip.go
github.com/ringsaturn/tzf-rel-lite   almanac
github.com/labstack/echo             edge bench
github.com/danielgtaylor/huma        edge
github.com/mattn/go-sqlite3          replication/sqlite
github.com/jackc/pgx                 replication/postgres regions/agent internal/planet bench
github.com/redis/go-redis            replication/rediscache internal/planet bench
github.com/hashicorp/raft            regions/control
go.etcd.io/bbolt                     regions/control
github.com/hashicorp/memberlist      regions/gossip
github.com/hashicorp/serf            regions/gossip
github.com/gobwas/ws                 edge edge/client bench cmd/shortline
github.com/miekg/dns                 regions/dnsserver cmd/shortline
github.com/letsencrypt/pebble        cmd/shortline
github.com/spf13/cobra               cmd/shortline
github.com/spf13/pflag               cmd/shortline
github.com/vbauerster/mpb            cmd/shortline
github.com/xuri/excelize             storefile
github.com/yuin/goldmark             internal/house
`

// noNames are banned names, because they say nothing about the contents.
var noNames = []string{"util", "utils", "common", "helper", "helpers", "model", "models"}

// table reads rows by their first word. A backslash joins a row with the next line.
func table(text string) map[string][]string {
	rows := map[string][]string{}
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		if f := strings.Fields(line); len(f) > 0 {
			rows[f[0]] = f[1:]
		}
	}
	return rows
}

func TestHouse(t *testing.T) {
	got, err := violations(os.DirFS("../.."))
	if _, elsewhere := os.Stat("../../go.mod"); err != nil || elsewhere != nil {
		t.Fatal(err, elsewhere)
	}
	for _, v := range got {
		t.Error(v)
	}
}

// violations returns one line for each rule violation in the module's Go files, regardless of build constraints. Like
// the go command, it skips testdata, vendor, nested modules, and names that begin with a dot or an underscore.
func violations(tree fs.FS) (all []string, err error) {
	rows, owners := table(packages), table(reserved)
	undocumented := map[string]string{} // by folder: how its package comment must begin, or "" once found
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	err = fs.WalkDir(tree, ".", func(p string, d fs.DirEntry, err error) error {
		name, dir := path.Base(p), path.Dir(p)
		passed := p != "." && (name[0] == '.' || name[0] == '_')
		switch {
		case err != nil:
			return err
		case d.IsDir():
			_, nested := fs.Stat(tree, path.Join(p, "go.mod"))
			if passed || p != "." && nested == nil ||
				slices.Contains([]string{"testdata", "vendor", "node_modules"}, name) {
				return fs.SkipDir
			}
			return nil
		case passed || path.Ext(name) != ".go":
			return nil
		}
		src, err := fs.ReadFile(tree, p)
		if err != nil {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), p, src, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return fmt.Errorf("parse: %w", err)
		}
		test := strings.HasSuffix(name, "_test.go")
		if !test {
			begin := "Package " + f.Name.Name + " "
			if f.Name.Name == "main" {
				begin = "Command " + path.Base(dir) + " "
			}
			if _, seen := undocumented[dir]; strings.HasPrefix(f.Doc.Text(), begin) {
				undocumented[dir] = ""
			} else if !seen {
				undocumented[dir] = begin
			}
		}
		for _, n := range []string{path.Base(dir), strings.TrimSuffix(f.Name.Name, "_test")} {
			if slices.Contains(noNames, n) {
				say("%s: no package is called %s; name it after what it is about", dir, n)
			}
		}
		row, known := rows[dir]
		if !known {
			say("%s: a new package needs a reason: put the code into a package that exists, or give this one a row in "+
				"internal/house/rules_test.go and a line in docs/architecture.md", dir)
		}
		for _, i := range f.Imports {
			imp := strings.Trim(i.Path.Value, "\"`")
			if why := importFault(p, test, known, row, owners, imp); why != "" {
				say("%s imports %s: %s", p, imp, why)
			}
		}
		return nil
	})
	for dir, begin := range undocumented {
		if begin != "" {
			say("%s: no package comment beginning %q: say what it is for, what it promises, what it must not know",
				dir, begin)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), err
}

// importFault tells why the file p may not import imp, or "".
func importFault(p string, test, known bool, row []string, owners map[string][]string, imp string) string {
	dir := path.Dir(p)
	own, others := row, []string(nil)
	if bar := slices.Index(row, "|"); bar >= 0 {
		own, others = row[:bar], row[bar+1:]
	}
	if folder, ours := strings.CutPrefix(imp+"/", module+"/"); ours {
		folder = path.Clean(folder)
		switch {
		case within(folder, "cmd"):
			return "nobody imports a command"
		case folder == "internal/mutants" && !test && dir != "replication/storetest":
			return "only tests may"
		case folder != dir && (!test || dir == ".") && known && !slices.Contains(own, folder) &&
			!slices.Contains(own, "*"):
			return fmt.Sprintf("%s may import only [%s] of ours", dir, strings.Join(own, ", "))
		}
		return ""
	}
	// "C" is not part of the standard library.
	if first, _, _ := strings.Cut(imp, "/"); !strings.Contains(first, ".") && imp != "C" {
		return ""
	}
	for m, by := range owners {
		may := func(o string) bool { return o == dir || o == p || test && path.Ext(o) == ".go" && path.Dir(o) == dir }
		if within(imp, m) && !slices.ContainsFunc(by, may) {
			return fmt.Sprintf("only %s may", strings.Join(by, ", "))
		}
	}
	listed := slices.ContainsFunc(others, func(m string) bool { return within(imp, m) })
	if others != nil && (!test || dir == ".") && !listed {
		return fmt.Sprintf("%s may import only [%s] of other modules", dir, strings.Join(others, ", "))
	}
	return ""
}

// within tells whether the path is the folder or lies below it.
func within(p, folder string) bool { return p == folder || strings.HasPrefix(p, folder+"/") }
