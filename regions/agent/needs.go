package agent

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A standby must allow at least as many connections, processes and locks as its primary. Otherwise PostgreSQL refuses
// to start it, or pauses its replay if it is running. A paused standby still receives WAL, but serves stale data and
// cannot be promoted. The WAL carries the primary's limits, and the data folder records them.

// needed maps pg_controldata's names for these settings to PostgreSQL's.
var needed = map[string]string{
	"max_connections setting":      "max_connections",
	"max_worker_processes setting": "max_worker_processes",
	"max_wal_senders setting":      "max_wal_senders",
	"max_prepared_xacts setting":   "max_prepared_transactions",
	"max_locks_per_xact setting":   "max_locks_per_transaction",
}

// enough returns the start arguments that raise a standby's configured limits to what it needs.
func (a *Agent) enough(ctx context.Context) (args []string, err error) {
	c, err := a.control(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(c.needs)) {
		has, err := a.configured(ctx, name)
		if err != nil {
			return nil, err
		}
		if has < c.needs[name] {
			a.cfg.Log.Warn("a standby has to allow what its primary does", "setting", name, "configured", has,
				"needed", c.needs[name])
			args = append(args, "-c", fmt.Sprintf("%s=%d", name, c.needs[name]))
		}
	}
	return args, nil
}

// usual has PostgreSQL's defaults.
var usual = map[string]int{"max_connections": 100, "max_worker_processes": 8, "max_wal_senders": 10,
	"max_prepared_transactions": 0, "max_locks_per_transaction": 64}

// configured returns the value that one of these settings would have after a start. The files usually tell. PostgreSQL
// knows it exactly, but asking it costs a process each time.
func (a *Agent) configured(ctx context.Context, name string) (int, error) {
	text := map[string]string{}
	for _, file := range []string{autoConf, ownConf, "postgresql.conf"} { // the first that has it wins
		all, err := os.ReadFile(filepath.Join(a.cfg.Data, file))
		if err != nil && !os.IsNotExist(err) {
			return 0, err
		}
		text[file] = string(all)
		if value := settingsIn(string(all))[name]; value != "" && file != "postgresql.conf" {
			return strconv.Atoi(value)
		}
	}
	if main := text["postgresql.conf"]; !strings.Contains(main, name) && strings.Count(main, "include") == 1 {
		return usual[name], nil
	}
	value, err := a.byFile(ctx, name)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(value)
}

// needsEvery is how often the agent checks why a standby's replay is paused.
const needsEvery = time.Second

// outgrown restarts a standby whose replay paused because the primary raised a limit. The standby then starts with the
// higher limit. A standby that an operator paused is left alone. The caller holds busy.
func (a *Agent) outgrown(ctx context.Context) error {
	p := a.server.Load()
	a.cache.mu.Lock()
	last := a.cache.last
	a.cache.mu.Unlock()
	if !p.running() || !last.Paused || last.PID != p.PID || time.Since(a.weighedAt) < needsEvery {
		return nil
	}
	a.weighedAt = time.Now()
	c, err := a.control(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	for name, least := range c.needs {
		var has int
		if err := a.ask(ctx, "SELECT current_setting($1)::int", []any{name}, &has); err != nil {
			return err
		}
		if has < least {
			a.cfg.Log.Warn("the primary allows more than this standby, which is restarted with enough", "setting", name,
				"has", has, "needed", least)
			a.outdated.Store(p)
			return nil
		}
	}
	return nil
}
