package planet

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/shortline/shortline/internal/launch"
)

// process is a running program. Waiting for Exited joins its goroutine.
type process struct {
	*launch.Process
	cmd   *exec.Cmd
	asked atomic.Bool // this package asked it to end
}

// spawn starts cmd in the namespace; see launch.Start.
func spawn(cmd *exec.Cmd, death syscall.Signal, space *namespace) (*process, error) {
	var enter func() error
	if space != nil {
		enter = space.enter
	}
	p, err := launch.Start(cmd, death, enter)
	if err != nil {
		return nil, err
	}
	return &process{Process: p, cmd: cmd}, nil
}

// run runs a program to its end; if ctx ends first, it is killed. The error has the last lines that it printed.
func run(ctx context.Context, cmd *exec.Cmd, out *output) error {
	out.forget()
	cmd.Stdout, cmd.Stderr = out, out
	if err := launch.Run(ctx, cmd); err != nil {
		return fmt.Errorf("%s: %w%s", cmd.Args[0], err, out.last())
	}
	return nil
}

// freeze stops the program and all its descendants, and returns their ids. It follows parent ids and not the process
// group, because each PostgreSQL backend has its own session.
func (p *process) freeze() ([]int, error) { return freeze(p.tree) }

// freeze stops the listed processes, and repeats until no new ones appear.
func freeze(list func() ([]entry, error)) ([]int, error) {
	var stopped []int
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(time.Millisecond) {
		tree, err := list()
		if err != nil {
			return stopped, err
		}
		stopped = stopped[:0]
		still := false
		for _, e := range tree {
			if e.state == 'Z' || e.state == 'X' {
				continue
			}
			stopped = append(stopped, e.pid)
			if e.state != 'T' { // new, or not stopped yet
				still = true
				if err := syscall.Kill(e.pid, syscall.SIGSTOP); err != nil && !errors.Is(err, syscall.ESRCH) {
					return stopped, fmt.Errorf("stop process %d: %w", e.pid, err)
				}
			}
		}
		if !still {
			return stopped, nil
		}
		if time.Now().After(deadline) {
			return stopped, errors.New("its processes do not stop")
		}
	}
}

// thaw resumes everything that freeze stopped, descendants first.
func (p *process) thaw() error { return thaw(p.tree) }

func thaw(list func() ([]entry, error)) error {
	tree, err := list()
	for _, e := range slices.Backward(tree) {
		if err := syscall.Kill(e.pid, syscall.SIGCONT); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("continue process %d: %w", e.pid, err)
		}
	}
	return err
}

// kill ends the program and all its descendants at once and waits for that.
func (p *process) kill() {
	all, _ := p.freeze() // processes that did not stop are killed anyway
	for _, pid := range all {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	_ = p.cmd.Process.Kill()
	<-p.Exited
}

// tree lists the program and its descendants, parents before children; nothing once it has ended.
func (p *process) tree() ([]entry, error) {
	if !p.Running() {
		return nil, nil
	}
	return treeOf(p.PID)
}

func treeOf(pid int) ([]entry, error) {
	all, err := processes()
	if err != nil {
		return nil, fmt.Errorf("list the processes: %w", err)
	}
	var tree []entry
	for _, e := range all {
		if e.pid == pid {
			tree = append(tree, e)
		}
	}
	for i := 0; i < len(tree); i++ {
		for _, e := range all {
			if e.parent == tree[i].pid {
				tree = append(tree, e)
			}
		}
	}
	return tree, nil
}

// entry is a line of the system's table of processes.
type entry struct {
	pid, parent int
	state       byte // 'T' stopped, 'Z' or 'X' ended
}

// server is what PostgreSQL and Redis have in common. Its methods may be called from several goroutines.
type server struct {
	name  string
	out   *output
	guard *guard
	death syscall.Signal // ends it at once
	space *namespace     // in which it runs
	kept  []*reservation // of its ports

	mu       sync.Mutex
	proc     *process // guarded by mu: the one started last, or nil
	starting bool     // guarded by mu
}

func (s *server) current() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.proc
}

// onPorts reserves n free ports in s.kept and calls start, for a server's first start. It retries if another process
// takes a port first.
func (s *server) onPorts(at *site, n int, start func() error) (err error) {
	for try := 1; ; try++ {
		if s.kept, err = reserve(at, n); err != nil {
			return err
		}
		err = start()
		if err == nil || try == 5 || s.Running() || !strings.Contains(err.Error(), "Address already in use") {
			return err
		}
		releaseAll(s.kept)
	}
}

// launch starts cmd and tells the guard.
func (s *server) launch(cmd *exec.Cmd) (*process, error) {
	s.mu.Lock()
	busy := s.starting || s.proc != nil && s.proc.Running()
	s.starting = s.starting || !busy
	s.mu.Unlock()
	if busy {
		return nil, fmt.Errorf("start %s: it runs already", s.name)
	}
	s.out.forget()
	cmd.Stdout, cmd.Stderr = s.out, s.out
	p, err := spawn(cmd, s.death, s.space)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.starting = false
	if s.proc != nil { // it may have ended by itself
		s.guard.remove(s.proc.PID)
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", s.name, err)
	}
	s.proc = p
	s.guard.add(p.PID, s.death)
	return p, nil
}

// end asks the server to stop, kills it if it has not within limit, and waits until it is gone. A paused one is
// resumed.
func (s *server) end(signal syscall.Signal, limit time.Duration) error {
	p := s.current()
	if p == nil {
		return nil
	}
	p.asked.Store(true)
	if p.Running() {
		_ = p.cmd.Process.Signal(signal) // it may be gone by now
		_ = p.thaw()
		select {
		case <-p.Exited:
		case <-time.After(limit):
			_ = p.cmd.Process.Signal(syscall.SIGQUIT) // a Go program prints what it is waiting for
			select {
			case <-p.Exited:
			case <-time.After(2 * time.Second):
			}
			p.kill()
			s.guard.remove(p.PID)
			return fmt.Errorf("%s had not stopped %v after %v, and was killed%s", s.name, limit, signal, s.out.last())
		}
	}
	s.guard.remove(p.PID)
	return nil
}

// Kill ends the server and all its processes with SIGKILL, as a crash of its machine would, and waits until they are
// gone. It does nothing to a server that does not run.
func (s *server) Kill() {
	if p := s.current(); p != nil {
		p.asked.Store(true)
		p.kill()
		s.guard.remove(p.PID)
	}
}

// Pause freezes all processes of the server with SIGSTOP. The kernel still accepts connections, but they get no answer.
func (s *server) Pause() error {
	p := s.current()
	if p == nil || !p.Running() {
		return fmt.Errorf("pause %s: it does not run", s.name)
	}
	if _, err := p.freeze(); err != nil {
		return fmt.Errorf("pause %s: %w", s.name, err)
	}
	return nil
}

// Resume lets a paused server go on.
func (s *server) Resume() error {
	p := s.current()
	if p == nil || !p.Running() {
		return fmt.Errorf("resume %s: it does not run", s.name)
	}
	if err := p.thaw(); err != nil {
		return fmt.Errorf("resume %s: %w", s.name, err)
	}
	return nil
}

// Running tells whether the server's process is there; a paused one counts.
func (s *server) Running() bool {
	p := s.current()
	return p != nil && p.Running()
}

// PID is the server's process, or 0 if it does not run.
func (s *server) PID() int {
	if p := s.current(); p != nil && p.Running() {
		return p.PID
	}
	return 0
}

// Exited returns a channel that is closed when the server ends, for any reason. Each restart has a new channel.
func (s *server) Exited() <-chan struct{} {
	if p := s.current(); p != nil {
		return p.Exited
	}
	ended := make(chan struct{})
	close(ended)
	return ended
}
