package main

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/failover"
)

// controllerSteps are the points of a failover at which its controller is killed or frozen. They lie around its commits
// (intent, target, primary, finish) and its commands. If one call directly follows another, there is only one point
// between them.
var controllerSteps = []string{"before intent", "after intent", "before detach", "after detach", "after target",
	"after promote", "after primary", "after follow", "after finish"}

// stepped makes a controller kill or freeze its own process. The file "armed" in dir names the action and the step:
// "kill before target". At that step the file is renamed to "reached", and the file "pid" gets the process id.
func stepped(dir string) func(failover.Deps) failover.Deps {
	var mu sync.Mutex // members are detached concurrently
	at := func(step string) {
		mu.Lock()
		defer mu.Unlock()
		armed := filepath.Join(dir, "armed")
		text, err := os.ReadFile(armed)
		how, wanted, _ := strings.Cut(string(text), " ")
		if err != nil || wanted != step {
			return
		}
		if os.WriteFile(filepath.Join(dir, "pid"), []byte(strconv.Itoa(os.Getpid())), 0o600) != nil ||
			os.Rename(armed, filepath.Join(dir, "reached")) != nil {
			return
		}
		_ = syscall.Kill(os.Getpid(),
			map[string]syscall.Signal{"kill": syscall.SIGKILL, "freeze": syscall.SIGSTOP}[how])
	}
	return func(d failover.Deps) failover.Deps {
		database := d.Database
		d.Control = steppedControl{d.Control, at}
		d.Database = func(id regions.ID, r regions.RegionState) regions.Database {
			return steppedDatabase{database(id, r), at}
		}
		return d
	}
}

type steppedControl struct {
	failover.Control
	at func(step string)
}

func (c steppedControl) ProposeIn(ctx context.Context, term uint64, cmd regions.Command) error {
	step := ""
	switch {
	case cmd.Intent != nil:
		step = "intent"
	case cmd.Target != nil:
		step = "target"
	case cmd.NewPrimary != nil:
		step = "primary"
	case cmd.Finish != nil:
		step = "finish"
	}
	c.at("before " + step)
	err := c.Control.ProposeIn(ctx, term, cmd)
	if err == nil {
		c.at("after " + step)
	}
	return err
}

type steppedDatabase struct {
	regions.Database
	at func(step string)
}

func (d steppedDatabase) Detach(ctx context.Context, o regions.Order) (regions.DatabaseStatus, error) {
	d.at("before detach")
	defer d.at("after detach")
	return d.Database.Detach(ctx, o)
}

func (d steppedDatabase) Promote(ctx context.Context, o regions.Order, epoch uint64) (regions.Promotion, error) {
	d.at("before promote")
	defer d.at("after promote")
	return d.Database.Promote(ctx, o, epoch)
}

func (d steppedDatabase) Follow(
	ctx context.Context, o regions.Order, primary regions.ID, fork regions.LSN,
) (regions.DatabaseStatus, error) {
	d.at("before follow")
	defer d.at("after follow")
	return d.Database.Follow(ctx, o, primary, fork)
}

// TestPlanetFailoverSteps kills and freezes the controller at each step of a failover. It uses real processes, under a
// load whose writes are verified. The next leader must complete the failover.
func TestPlanetFailoverSteps(t *testing.T) {
	if !longTests {
		t.Skip("takes minutes; set SHORTLINE_TEST_LONG=1")
	}
	dir := t.TempDir()
	w := startWorld(t, 8, planet.Options{Env: []string{"SHORTLINE_TEST_STEPS=" + dir}})
	for _, step := range controllerSteps {
		for _, how := range []string{"kill ", "freeze "} {
			t.Run(how+step, func(t *testing.T) {
				c := &chaos{world: w.part(t), log: w.out, began: time.Now()}
				c.rest()
				c.zero(c.Region(c.Primary()).Nodes[0])
				l := c.load(w.Nodes(), true)
				c.eventually("writes are acknowledged", func() bool { return l.count() > 30 })
				c.check(os.WriteFile(filepath.Join(dir, "armed"), []byte(how+step), 0o600))
				c.failOverWithout(l, dir, how == "kill ")
				l.settle(t.Name())
			})
		}
	}
}

// failOverWithout kills the primary's database and agent. It then waits until the failover completes without its first
// controller.
func (c *chaos) failOverWithout(l *steadyLoad, dir string, dies bool) {
	old := c.Region(c.Primary())
	nodes := map[string]*planet.Node{} // by pid, recorded now because a dead node has none
	for _, n := range c.Nodes() {
		nodes[strconv.Itoa(n.PID())] = n
	}
	old.Postgres.Kill()
	c.eventually("the step is reached", func() bool {
		_, err := os.Stat(filepath.Join(dir, "reached"))
		return err == nil
	})
	c.check(os.Remove(filepath.Join(dir, "reached")))
	text, err := os.ReadFile(filepath.Join(dir, "pid"))
	c.check(err)
	controller := nodes[string(text)]
	if controller == nil {
		c.Fatalf("no node is the process %s", text)
	}
	c.moves(old.ID, l)
	if dies {
		c.check(c.revive(controller))
	} else {
		c.check(controller.Resume())
	}
	c.check(c.revive(old.Postgres))
	c.say("at rest after %v", c.rest().Round(10*time.Millisecond))
	before := l.count()
	c.eventually("writes go on", func() bool { return l.count() > before+30 })
}
