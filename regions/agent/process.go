package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/shortline/shortline/internal/launch"
)

// process is a server that this agent or an earlier one started.
type process struct {
	*launch.Process
	safe  bool // started so that only the agent can connect
	began time.Time
}

func (p *process) running() bool { return p != nil && p.Running() }

// adopt returns the server that an earlier agent left running, or nil.
func (a *Agent) adopt(ctx context.Context) *process {
	lines, err := launch.LockFile(a.cfg.Data)
	if err != nil || len(lines) < 5 {
		return nil
	}
	pid, err := strconv.Atoi(lines[0])
	if err != nil || !serves(pid, a.cfg.Data) {
		return nil
	}
	p := &process{&launch.Process{PID: pid, Exited: make(chan struct{})}, len(lines) < 6 || lines[5] == "", time.Now()}
	a.tasks.Go(func() {
		defer close(p.Exited)
		for ctx.Err() == nil && serves(pid, a.cfg.Data) {
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
		}
	})
	return p
}

// stop ends the server and waits until it is gone. It tries a fast shutdown, and after limit an immediate one. A server
// that does not answer is killed at once, whether it is frozen or not. The caller holds busy.
func (a *Agent) stop(ctx context.Context, limit time.Duration) error {
	p := a.server.Load()
	if !p.running() {
		return nil
	}
	probe, cancel := context.WithTimeout(ctx, 2*time.Second)
	answers := a.probe(probe) == nil
	cancel()
	if answers {
		_ = syscall.Kill(p.PID, syscall.SIGINT)
		select {
		case <-p.Exited:
			return nil
		case <-time.After(limit):
		}
		a.cfg.Log.Warn("the server does not stop in time and is stopped at once", "limit", limit)
		_ = syscall.Kill(p.PID, syscall.SIGQUIT)
		select {
		case <-p.Exited:
			return nil
		case <-time.After(6 * time.Second):
		}
	}
	return a.kill(p)
}

// kill ends the server and all its processes, stopped ones too.
func (a *Agent) kill(p *process) error {
	_ = syscall.Kill(p.PID, syscall.SIGKILL)
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		left := descendants(p.PID, a.cfg.Data)
		for _, pid := range left {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		if len(left) == 0 && !p.running() {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("processes %v of the server do not die", left)
		}
	}
}

// endOrphans kills the processes whose server was killed. They serve nobody, and some wait forever for a client or a
// standby. It leaves a live server's processes alone. It returns the remaining processes.
func (a *Agent) endOrphans() (left []int) {
	if lines, err := launch.LockFile(a.cfg.Data); err == nil && len(lines) > 0 {
		// A "-" before the pid means single-user mode.
		if pid, err := strconv.Atoi(strings.TrimPrefix(lines[0], "-")); err == nil && serves(pid, a.cfg.Data) {
			return descendants(0, a.cfg.Data)
		}
	}
	for end := time.Now().Add(5 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		if left = descendants(0, a.cfg.Data); len(left) == 0 || time.Now().After(end) {
			return left
		}
		for _, pid := range left {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// start starts the server in its role, and returns once the process exists (see ready). A primary starts fenced. With
// safe, only the agent can connect and nothing can be written. The caller holds busy.
func (a *Agent) start(safe bool) error {
	if a.server.Load().running() {
		return errors.New("start the server: it runs already")
	}
	if left := a.endOrphans(); len(left) > 0 {
		return fmt.Errorf("start the server: processes %v of the last one are still there", left)
	}
	if err := a.writeSettings(safe); err != nil {
		return fmt.Errorf("start the server: %w", err)
	}
	host, port, _ := splitAddr(a.cfg.Listen)
	if safe {
		host = ""
	}
	// The server's identity goes on the command line. In a file, a backup or rewind would replace it with another
	// server's.
	args := []string{"-D", a.cfg.Data, "-c", "listen_addresses=" + host, "-c", "port=" + port,
		"-c", "unix_socket_directories=" + a.sockets(),
		"-c", "unix_socket_permissions=0700", "-c", "cluster_name=" + string(a.cfg.Region)}
	if safe {
		args = append(args, "-c", "default_transaction_read_only=on", "-c", "synchronous_standby_names="+nobody,
			"-c", "max_logical_replication_workers=0", "-c", "autovacuum=off")
	}
	if a.isStandby() {
		more, err := a.enough(context.Background())
		if err != nil {
			return fmt.Errorf("start the server: %w", err)
		}
		args = append(args, more...)
	}
	cmd := a.fitting().Command("postgres", args...)
	log, err := os.OpenFile(a.logPath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o640)
	if err != nil {
		return fmt.Errorf("start the server: %w", err)
	}
	defer func() { _ = log.Close() }()
	cmd.Stdout, cmd.Stderr = log, log
	var death syscall.Signal
	if a.cfg.Bound {
		death = syscall.SIGQUIT
	}
	started, err := launch.Start(cmd, death, nil)
	if err != nil {
		return fmt.Errorf("start the server: %w", err)
	}
	a.tasks.Go(func() { <-started.Exited })
	p := &process{started, safe, time.Now()}
	a.server.Store(p)
	a.metrics.starts.Inc()
	a.cfg.Log.Info("server started", "pid", p.PID, "safe", safe)
	return nil
}

// ready waits until the server takes SQL. The error has the last lines of its log.
func (a *Agent) ready(ctx context.Context) error {
	return a.readyUnless(ctx, func() error { return nil })
}

// readyUnless is like ready, but gives up when hopeless returns an error.
func (a *Agent) readyUnless(ctx context.Context, hopeless func() error) error {
	p := a.server.Load()
	err := poll(ctx, "the server takes SQL", 20*time.Millisecond, func(ctx context.Context) (bool, error) {
		if !p.running() {
			return false, fmt.Errorf("it ended: %s", a.lastLog())
		}
		if err := hopeless(); err != nil {
			return false, err
		}
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return a.probe(ctx) == nil, nil
	})
	return err
}

func (a *Agent) logPath() string { return filepath.Join(a.cfg.Dir, "postgres.log") }

// logSize returns the size of the server's log, or 0 if there is none.
func (a *Agent) logSize() int64 {
	info, err := os.Stat(a.logPath())
	if err != nil {
		return 0
	}
	return info.Size()
}

// logSince returns up to a megabyte of the server's log, starting at the offset size.
func (a *Agent) logSince(size int64) string {
	f, err := os.Open(a.logPath())
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	text, _ := io.ReadAll(io.NewSectionReader(f, size, 1<<20))
	return string(text)
}

// lastLog returns the logged reason why the server exited, for error messages.
func (a *Agent) lastLog() string { return reason(a.logSince(max(0, a.logSize()-16<<10))) }

// reason returns the last error in a server's log with its details, if only the server's exit follows it. Otherwise it
// returns the last lines.
func reason(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	last := lines[max(0, len(lines)-5):]
	for i := len(lines) - 1; i >= max(0, len(lines)-25); i-- {
		if !strings.Contains(lines[i], " FATAL: ") && !strings.Contains(lines[i], " PANIC: ") ||
			strings.Contains(lines[i], "the database system is") ||
			strings.Contains(lines[i], "terminating connection") ||
			strings.Contains(lines[i], "connection to client lost") { // messages to clients
			continue
		}
		end := i + 1
		for end < len(lines) && (strings.HasPrefix(lines[end], "\t") || strings.Contains(lines[end], " DETAIL: ") ||
			strings.Contains(lines[end], " HINT: ") || strings.Contains(lines[end], " CONTEXT: ")) {
			end++
		}
		if strings.Contains(strings.Join(lines[end:], "\n"), " terminated by signal ") { // that error was not the cause
			break
		}
		last = lines[i:end]
		break
	}
	for i := range last {
		last[i] = strings.TrimSpace(last[i])
	}
	return strings.Join(last, "; ")
}
