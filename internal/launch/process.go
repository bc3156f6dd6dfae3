// Package launch starts programs that must end with this process. It also runs PostgreSQL's programs as a suitable
// user.
//
// It promises that on Linux a program gets a signal when this process dies, however it dies. It must not know what the
// programs are for.
package launch

import (
	"cmp"
	"context"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// Process is a program that runs.
type Process struct {
	PID    int
	Exited chan struct{} // closed once the program has ended
	Err    error         // may be read once Exited is closed
}

// Running reports whether the program has not ended yet. A stopped program counts as running. p may be nil.
func (p *Process) Running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.Exited:
		return false
	default:
		return true
	}
}

// Start starts cmd in its own process group, so that Ctrl-C in a terminal does not reach it. Waiting for Exited joins
// its goroutine. After the program ends, its descendants may keep its output open for cmd.WaitDelay (2 s).
//
// On Linux the program gets the signal death (0: none) when this process dies. The kernel sends it when the forking
// thread dies, so the forking goroutine stays locked to its thread until the program ends. If enter is set, it is
// called on that thread first, and the thread ends with the program.
func Start(cmd *exec.Cmd, death syscall.Signal, enter func() error) (*Process, error) {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Setpgid = true
	dieWithParent(cmd.SysProcAttr, death)
	cmd.WaitDelay = cmp.Or(cmd.WaitDelay, 2*time.Second)
	p := &Process{Exited: make(chan struct{})}
	started := make(chan error)
	go func() {
		defer close(p.Exited)
		runtime.LockOSThread()
		var err error
		if enter == nil {
			defer runtime.UnlockOSThread()
		} else {
			err = enter()
		}
		if err == nil {
			err = cmd.Start()
		}
		started <- err
		if err == nil {
			p.Err = cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		<-p.Exited
		return nil, err
	}
	p.PID = cmd.Process.Pid
	return p, nil
}

// Run runs cmd to completion. If ctx ends first, Run kills the program and returns the cause of ctx. The program is
// also killed if this process dies.
func Run(ctx context.Context, cmd *exec.Cmd) error {
	p, err := Start(cmd, syscall.SIGKILL, nil)
	if err != nil {
		return err
	}
	select {
	case <-p.Exited:
		return p.Err
	case <-ctx.Done():
		_ = syscall.Kill(-p.PID, syscall.SIGKILL) // the group: pg_basebackup has a child
		<-p.Exited
		return context.Cause(ctx)
	}
}
