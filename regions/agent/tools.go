package agent

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/shortline/shortline/internal/launch"
)

// tools are PostgreSQL's programs.
type tools struct{ launch.Postgres }

// fitting are the programs of the version that made the data folder. If they are missing, control says so.
func (a *Agent) fitting() tools {
	programs, _ := a.tools.For(a.cfg.Data)
	return tools{programs}
}

// unsynced adds the option that turns off a program's fsyncs, if they are off for the server too.
func (a *Agent) unsynced(args []string) []string {
	if a.cfg.Settings["fsync"] == "off" {
		args = append(args, "--no-sync")
	}
	return args
}

// run runs a program to its end and returns its output. line, if not nil, gets each line of stderr as it comes. The
// program is killed if ctx ends or this process dies.
func (t tools) run(ctx context.Context, cmd *exec.Cmd, line func(string)) (string, error) {
	var out bytes.Buffer
	lines := &lineWriter{line: line}
	cmd.Stdout, cmd.Stderr = &out, lines
	if err := launch.Run(ctx, cmd); err != nil {
		return out.String(), fmt.Errorf("%s: %w", filepath.Base(cmd.Path), saying(err, strings.Join(lines.last, "; ")))
	}
	return out.String(), nil
}

// saying adds a program's output to its exit error.
func saying(err error, said string) error {
	if said == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, said)
}

// lineWriter forwards lines that end in \n, or in the \r of a progress report. It remembers the last lines other than
// progress reports.
type lineWriter struct {
	line func(string)
	part []byte
	last []string
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.part = append(w.part, p...)
	for {
		i := bytes.IndexAny(w.part, "\r\n")
		if i < 0 && len(w.part) < 64<<10 {
			return len(p), nil
		}
		if i < 0 {
			i = len(w.part) - 1
		}
		text := strings.TrimSpace(string(w.part[:i]))
		w.part = bytes.Clone(w.part[i+1:])
		if text == "" {
			continue
		}
		if w.line != nil {
			w.line(text)
		}
		if !progressLine.MatchString(text) {
			w.last = append(w.last, text)
			w.last = w.last[max(0, len(w.last)-6):]
		}
	}
}

// progressLine matches the progress reports of pg_basebackup and pg_rewind: "123/456 kB (26%) …".
var progressLine = regexp.MustCompile(`^\s*(\d+)/(\d+) kB \(`)

// folder creates a folder that only the server's user may enter, or checks and restricts an existing one.
func (t tools) folder(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	uid := uint32(os.Geteuid())
	st, ok := info.Sys().(*syscall.Stat_t)
	if !info.IsDir() || ok && st.Uid != uid && (t.As == nil || st.Uid != t.As.Uid) {
		return fmt.Errorf("%s is not a folder of this user's", path)
	}
	if err := os.Chmod(path, 0o700); err != nil {
		return err
	}
	return t.Own(path)
}
