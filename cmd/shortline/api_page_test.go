package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestAPIPage pastes the blocks of docs/api.md into one shell. Each must print what the page shows below it.
func TestAPIPage(t *testing.T) {
	for _, program := range []string{"curl", "node"} {
		if _, err := exec.LookPath(program); err != nil && os.Getenv("SHORTLINE_REQUIRE_SERVERS") != "1" {
			t.Skip(err)
		}
	}
	dir := t.TempDir()
	p := start(t, filepath.Join(dir, "shortline-data"), "--demo")
	blocks, err := blocksOf(strings.ReplaceAll(apiPage(t), "http://127.0.0.1:8080", p.api))
	if err != nil || len(blocks) < 10 {
		t.Fatalf("%d blocks: %v", len(blocks), err)
	}
	const end = "\x1e"
	var script string
	last := len(blocks) - 1
	for _, b := range blocks[:last] {
		script += b.text + "printf " + end + "\n"
	}
	var printed safeBuffer
	shell := exec.Command("sh", "-c", script+"exec "+blocks[last].text) // the last one follows a stream
	shell.Dir, shell.Stdout, shell.Stderr = dir, &printed, &printed
	keepRunning(t, shell)
	defer func() { t.Logf("the shell printed:\n%s", &printed) }()
	for i, b := range blocks {
		anything := strings.NewReplacer("…", ".*", "\n", `\s*`)
		want := regexp.MustCompile(anything.Replace(regexp.QuoteMeta(b.want)))
		var parts []string
		soon(t, fmt.Sprint("the output of line ", b.line), func() bool {
			parts = strings.Split(printed.String(), end)
			return len(parts) > i+1 || i == last && want.MatchString(parts[i])
		})
		if b.want == "" || !want.MatchString(parts[i]) {
			t.Errorf("line %d prints\n%s\nbut the page shows\n%s", b.line, parts[i], b.want)
		}
	}
}

// The sizes in the page's table are exact: one byte more is refused.
func TestAPIPageLimits(t *testing.T) {
	p := start(t, filepath.Join(t.TempDir(), "data"))
	p.stores(1)
	rows := regexp.MustCompile("(?m)^\\| (`[^|]+)\\| (\\d+) KiB").FindAllStringSubmatch(apiPage(t), -1)
	if len(rows) < 5 {
		t.Fatalf("the table has %d rows", len(rows))
	}
	calls := regexp.MustCompile("`(\\w+) (.+?)`")
	for _, row := range rows {
		kib, _ := strconv.Atoi(row[2])
		for _, call := range calls.FindAllStringSubmatch(strings.ReplaceAll(row[1], "{id}", "s0"), -1) {
			for over := range 2 {
				status, _ := p.do(call[1], call[2], "application/json", "{}"+strings.Repeat(" ", kib<<10-2+over))
				if (status == http.StatusRequestEntityTooLarge) != (over == 1) {
					t.Errorf("%s answers %d to %d KiB and %d bytes", call[0], status, kib, over)
				}
			}
		}
	}
}

func apiPage(t *testing.T) string {
	text, err := os.ReadFile("../../docs/api.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
