package internal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// program is the path of the shortline binary.
var program string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "shortline-deploy-")
	if err != nil {
		panic(err)
	}
	program = filepath.Join(dir, "shortline")
	build := exec.Command("go", "build", "-o", program, "./cmd/shortline")
	build.Dir = "../.."
	status := 1
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build shortline: %v\n%s", err, out)
	} else {
		status = m.Run()
	}
	_ = os.RemoveAll(dir)
	os.Exit(status)
}

// elsewhere matches another machine's address in a setting or a DSN.
var elsewhere = regexp.MustCompile(`[a-z0-9.-]+:(?:5432|6379|7946|808[23]|8090)\b|@[a-z0-9.-]+/`)

// nobody replaces the addresses in a setting with unused local ones, because the check connects to them.
func nobody(setting string, seen map[string]string) string {
	return elsewhere.ReplaceAllStringFunc(setting, func(addr string) string {
		at := fmt.Sprintf("127.0.0.%d:1", len(seen)+2)
		if strings.HasPrefix(addr, "@") {
			at = "@" + at + "/"
		}
		seen[addr] = cmp.Or(seen[addr], at)
		return seen[addr]
	})
}

// configCheck returns the faults that "shortline config check" finds, except unreachable addresses. It looks for files
// in root.
func configCheck(t *testing.T, root string, args []string, env map[string]string) (faults []string) {
	t.Helper()
	seen := map[string]string{}
	line := []string{"config", "check", args[0], "-o", "json", "--"}
	for _, arg := range args[1:] {
		if name, _, _ := strings.Cut(arg, "="); !strings.HasSuffix(name, "-listen") {
			arg = nobody(arg, seen)
		}
		line = append(line, arg)
	}
	cmd := exec.CommandContext(t.Context(), program, line...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	for name, value := range env {
		if !strings.HasSuffix(name, "_LISTEN") {
			value = nobody(value, seen)
		}
		if _, err := os.Stat(root + value); strings.HasPrefix(value, "/") && err == nil {
			value = root + value
		}
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	out, err := cmd.Output()
	var said struct {
		Findings []struct{ Check, Verdict, Detail string }
	}
	if bad := json.Unmarshal(out, &said); bad != nil || len(said.Findings) == 0 {
		t.Fatalf("shortline %s: %v, %v\n%s", strings.Join(line, " "), err, bad, out)
	}
	for _, f := range said.Findings {
		if f.Verdict != "OK" && !strings.HasPrefix(f.Check, "reach ") {
			faults = append(faults, f.Check+": "+f.Detail)
		}
	}
	return faults
}
