package planet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/shortline/shortline/regions"
)

// program is a shortline process that prints a ready line: a node or a database agent.
type program struct {
	server
	planet  *Planet
	command func() (*exec.Cmd, error) // called for each start
	limit   time.Duration             // how long it may take to end before it is killed

	reserved []*reservation

	readyMu sync.Mutex
	ready   chan struct{} // guarded by readyMu; closed at the ready line, and replaced for each process
}

// prepare names the program and reserves its ports, in the network of its region.
func (p *program) prepare(planet *Planet, region regions.ID, name string, ports int) ([]*reservation, error) {
	p.planet, p.name, p.guard, p.death, p.out = planet, name, planet.guard, syscall.SIGKILL, newOutput(name, planet.out)
	p.out.each = p.heard
	site := planet.network.site(region)
	p.space = site.space
	var wanted []int
	if planet.before != nil {
		wanted = planet.before.Ports[name]
	}
	all, err := reserve(site, ports, wanted...)
	p.reserved, planet.reserved = all, append(planet.reserved, all...)
	return all, err
}

// heard looks for the ready line. It hides the hints for people who start the program by hand.
func (p *program) heard(line string) (show bool) {
	if strings.HasPrefix(line, "ready ") {
		p.readyMu.Lock()
		defer p.readyMu.Unlock()
		select {
		case <-p.ready:
		default:
			close(p.ready)
		}
	}
	return line != "" && !strings.HasPrefix(line, "  ")
}

// Restart stops the program if it runs and starts it with the same addresses and folder. It returns when the program
// serves.
func (p *program) Restart(ctx context.Context) error {
	if err := p.Stop(); err != nil {
		return err
	}
	return p.Start(ctx)
}

// Start starts a program that does not run, and returns when it serves.
func (p *program) Start(ctx context.Context) error {
	ctx, cancel := within(ctx, p.planet.o.Timeout)
	defer cancel()
	return p.start(ctx)
}

// Stop ends the program as an operator does. It can be started again.
func (p *program) Stop() error { return p.end(syscall.SIGTERM, p.limit) }

// start starts the program and returns when it has printed its ready line.
func (p *program) start(ctx context.Context) error {
	cmd, err := p.command()
	if err != nil {
		return err
	}
	p.readyMu.Lock()
	ready := make(chan struct{})
	p.ready = ready
	p.readyMu.Unlock()
	proc, err := p.launch(cmd)
	if err != nil {
		return err
	}
	select {
	case <-ready:
		return nil
	case <-proc.Exited:
		return fmt.Errorf("start %s: it ended: %w%s",
			p.name, cmp.Or(proc.Err, errors.New("exit status 0")), p.out.last())
	case <-ctx.Done():
		return fmt.Errorf("wait until %s serves: %w%s", p.name, context.Cause(ctx), p.out.last())
	}
}
