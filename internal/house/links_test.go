package house

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// Every link in a Markdown file leads to a file of the repository, and to a heading if it names one. Links to other
// hosts are not followed.
func TestLinks(t *testing.T) {
	tree := os.DirFS("../..")
	pages := readPages(t, tree)
	if len(pages["README.md"].links) == 0 {
		t.Fatal("found no link in README.md")
	}
	for _, fault := range brokenLinks(tree, pages) {
		t.Error(fault)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	const target = "# Rule 1: `make it_so`, [Zoë](b.md)!\n## Twice\n## Twice\n```\n# Comment\n```\n<a id=\"own\"></a>\n"
	for source, want := range map[string]int{
		"[a](b.md) [b](../docs/) [c](/docs/b.md) [d](c%20d.png) [e](https://example.org/gone)": 0,
		"[a](b.md#rule-1-make-it_so-zoë) [b](b.md#twice-1) [c](b.md#own)":                      0,

		"# Here\n[a](#here)":                      0,
		"`[a](gone.md)`\n```\n[b](gone.md)\n```":  0,
		"[two\nlines](gone.md) ![b](gone.png)":    2,
		"[a][b]\n\n[b]: gone.md":                  1,
		"| a |\n|---|\n| [b](gone.md) |":          1,
		"<img src=\"gone.png\">":                  1,
		"see <a href=\"gone.md\">this</a>":        1,
		"[a](b.md#twice-2) [b](b.md#comment)":     2,
		"[a](#twice) [b](../docs#twice)":          2,
		"[a](B.md) [b](../../docs/b.md) [c](%zz)": 3,
	} {
		tree := fstest.MapFS{
			"docs/a.md":         {Data: []byte(source)},
			"docs/b.md":         {Data: []byte(target)},
			"docs/c d.png":      {},
			"node_modules/a.md": {Data: []byte("[a](gone.md)")},
		}
		if got := brokenLinks(tree, readPages(t, tree)); len(got) != want {
			t.Errorf("%q: want %d broken links, got %q", source, want, got)
		}
	}
}

// page holds the links and the anchors of one Markdown file.
type page struct{ links, anchors []string }

// readPages parses all Markdown files, except those that tools install or write.
func readPages(t *testing.T, tree fs.FS) map[string]page {
	t.Helper()
	skipped := []string{".git", ".terraform", "node_modules", "vendor", "dist", "test-results", "playwright-report"}
	pages := map[string]page{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skipped, d.Name()):
			return fs.SkipDir
		case d.IsDir() || path.Ext(name) != ".md":
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		var p page
		p.collect(goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source)), source)
		pages[name] = p
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// collect adds the links and anchors of n and its children, and returns their text.
func (p *page) collect(n ast.Node, source []byte) string {
	var words strings.Builder
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		words.WriteString(p.collect(child, source))
	}
	switch n := n.(type) {
	case *ast.Text:
		words.Write(n.Value(source))
	case *ast.Link:
		p.links = append(p.links, string(n.Destination))
	case *ast.Image:
		p.links = append(p.links, string(n.Destination))
	case *ast.Heading:
		p.addHeading(words.String())
	case *ast.HTMLBlock:
		p.addHTML(n.Lines().Value(source))
	case *ast.RawHTML:
		p.addHTML(n.Segments.Value(source))
	}
	return words.String()
}

var (
	notInAnchor   = regexp.MustCompile(`[^\pL\pM\pN_ -]`)
	htmlAttribute = regexp.MustCompile(`\s(href|src|id|name)="([^"]*)"`)
)

// addHeading names the anchor as GitHub does. Repeated headings get a number.
func (p *page) addHeading(title string) {
	base := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
	anchor := base
	for i := 1; slices.Contains(p.anchors, anchor); i++ {
		anchor = fmt.Sprintf("%s-%d", base, i)
	}
	p.anchors = append(p.anchors, anchor)
}

func (p *page) addHTML(html []byte) {
	for _, m := range htmlAttribute.FindAllStringSubmatch(string(html), -1) {
		if m[1] == "href" || m[1] == "src" {
			p.links = append(p.links, m[2])
		} else {
			p.anchors = append(p.anchors, m[2])
		}
	}
}

func brokenLinks(tree fs.FS, pages map[string]page) (faults []string) {
	for name, p := range pages {
		for _, link := range p.links {
			if err := followLink(tree, pages, name, link); err != nil {
				faults = append(faults, fmt.Sprintf("%s links to %s: %v", name, link, err))
			}
		}
	}
	slices.Sort(faults)
	return faults
}

func followLink(tree fs.FS, pages map[string]page, from, link string) error {
	u, err := url.Parse(link)
	if err != nil || u.Scheme != "" || u.Host != "" {
		return err
	}
	target := from
	if path.IsAbs(u.Path) {
		target = path.Join(".", u.Path)
	} else if u.Path != "" {
		target = path.Join(path.Dir(from), u.Path)
	}
	info, err := fs.Stat(tree, target)
	if err != nil {
		return err
	}
	if info.IsDir() {
		target = path.Join(target, "README.md")
	}
	if u.Fragment != "" && path.Ext(target) == ".md" && !slices.Contains(pages[target].anchors, u.Fragment) {
		return fmt.Errorf("%s has no such heading", target)
	}
	return nil
}
