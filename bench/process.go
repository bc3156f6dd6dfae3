package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/shortline/shortline/internal/launch"
)

// process is a server that the bench started.
type process struct {
	*launch.Process
	name   string
	cancel context.CancelFunc
	output *tail
	said   chan string // lines that it prints
}

// stop ends the process and waits until it is gone.
func (p *process) stop() {
	p.cancel()
	<-p.Exited
}

// tail keeps the end of a process's output, for error messages.
type tail struct {
	mu   sync.Mutex
	kept []byte // guarded by mu
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, p...)
	if extra := len(t.kept) - 2000; extra > 0 {
		t.kept = t.kept[extra:]
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if text := bytes.TrimSpace(t.kept); len(text) > 0 {
		return "\n" + string(text)
	}
	return ""
}

// lines is a writer that hands over the lines that a process prints.
type lines struct {
	c    chan string
	rest []byte
}

// Write drops lines that are not received.
func (l *lines) Write(p []byte) (int, error) {
	l.rest = append(l.rest, p...)
	for {
		line, rest, ok := bytes.Cut(l.rest, []byte("\n"))
		if !ok {
			return len(p), nil
		}
		l.rest = rest
		select {
		case l.c <- string(line):
		default:
		}
	}
}

// serveSelf starts this program again as a server. It returns the words after "ready" in the server's ready line.
func serveSelf(ctx context.Context, args ...string) (*process, []string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, fmt.Errorf("find this program: %w", err)
	}
	return serveProgram(ctx, exec.Command(self, args...))
}

// serveProgram is serveSelf for another program. It uses the environment and input of cmd.
//
// The program runs until stop is called or ctx ends. It then gets SIGTERM, and is killed if it still runs ten seconds
// later. On Linux it also gets the signal when this process dies. It has its own process group, so Ctrl-C reaches only
// this process, which then stops everything in order.
func serveProgram(ctx context.Context, cmd *exec.Cmd) (*process, []string, error) {
	ctx, cancel := context.WithCancel(ctx)
	p := &process{name: filepath.Base(cmd.Path) + " " + cmd.Args[1], cancel: cancel, output: new(tail),
		said: make(chan string, 16)}
	bound := exec.CommandContext(ctx, cmd.Path, cmd.Args[1:]...)
	bound.Env, bound.Stdin, bound.Stdout, bound.Stderr = cmd.Env, cmd.Stdin, &lines{c: p.said}, p.output
	bound.Cancel = func() error { return bound.Process.Signal(syscall.SIGTERM) }
	bound.WaitDelay = 10 * time.Second
	var err error
	if p.Process, err = launch.Start(bound, syscall.SIGTERM, nil); err != nil {
		cancel()
		return nil, nil, fmt.Errorf("start %s: %w", p.name, err)
	}
	for limit := time.After(10 * time.Minute); ; {
		select {
		case line := <-p.said:
			if rest, ok := strings.CutPrefix(line, "ready"); ok {
				return p, strings.Fields(rest), nil
			}
			continue
		case <-p.Exited:
			err = errors.Join(errors.New("it ended"), p.Err)
		case <-limit:
			err = errors.New("no line says so")
		}
		p.stop()
		return nil, nil, fmt.Errorf("%s is not ready: %w%s", p.name, err, p.output)
	}
}

// worker is a process that takes commands, a line each, and answers with a line of JSON.
type worker struct {
	*process
	in io.WriteCloser
}

// startWorker starts this program again.
func startWorker(ctx context.Context, env []string, args ...string) (*worker, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	cmd := exec.Command(self, args...)
	cmd.Env, cmd.Stdin = env, r
	p, _, err := serveProgram(ctx, cmd)
	if err != nil {
		_ = w.Close()
		return nil, err
	}
	return &worker{p, w}, nil
}

func (w *worker) stop() {
	_ = w.in.Close()
	w.process.stop()
}

// ask sends a line and reads the answer.
func (w *worker) ask(line string, into any) error {
	if _, err := io.WriteString(w.in, line+"\n"); err != nil {
		return fmt.Errorf("command %s: %w", w.name, err)
	}
	select {
	case text := <-w.said:
		return json.Unmarshal([]byte(text), into)
	case <-w.Exited:
		return fmt.Errorf("%s ended: %w%s", w.name, w.Err, w.output)
	case <-time.After(2 * time.Minute):
		return fmt.Errorf("%s does not answer", w.name)
	}
}

// ticks is the resolution of CPU time in Linux's /proc. USER_HZ is 100 on every architecture that Go supports.
const ticks = 100

// cpuOf is the CPU time, user and system, that a process has used with all its threads.
func cpuOf(pid int) (time.Duration, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, fmt.Errorf("read the CPU time of a process (this needs Linux): %w", err)
	}
	return parseStat(string(stat))
}

func parseStat(stat string) (time.Duration, error) {
	// The process name is in parentheses and may contain any character.
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("too few fields in %q", stat)
	}
	var sum int64
	for _, f := range fields[11:13] { // utime and stime
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("CPU time in %q: %w", stat, err)
		}
		sum += n
	}
	return time.Duration(sum) * (time.Second / ticks), nil
}

// firstLine runs a command that prints its version, and returns the first line.
func firstLine(name string, args ...string) string {
	out, _ := exec.Command(name, args...).CombinedOutput() // wrk exits with 1
	line, _, _ := strings.Cut(string(out), "\n")
	return strings.TrimSpace(line)
}

// skipped says why a part was not measured.
type skipped struct{ why string }

func (s *skipped) Error() string { return s.why }
