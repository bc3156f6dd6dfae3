package planet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
)

// kept holds what a kept planet needs to start again.
type kept struct {
	Regions []regions.ID `json:"regions"`
	Nodes   int          `json:"nodes"`
	// Key is the admin key, Cluster is the cluster key, and Password is the password of the database roles.
	Key      string `json:"key"`
	Cluster  string `json:"cluster"`
	Password string `json:"password"`
	// Files is the folder of the databases.
	Files string `json:"files"`
	// Ports lists each program's ports. A port that is taken at the next start is replaced.
	Ports map[string][]int `json:"ports"`
}

// keptFile is written to the planet's folder once the planet has fully started. lockFile stays as long as the folder.
const keptFile, lockFile = "kept.json", "planet.lock"

// again loads what Options.Keep left in the folder, and updates o to match. It returns nil if nothing was kept.
func (o *Options) again() (*kept, error) {
	if o.Dir == "" {
		return nil, nil
	}
	text, err := os.ReadFile(filepath.Join(o.Dir, keptFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	k := new(kept)
	if err == nil {
		err = json.Unmarshal(text, k)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("read what was kept in %s: %w", o.Dir, err)
	case len(o.Regions) > 0 && !slices.Equal(o.Regions, k.Regions):
		return nil, fmt.Errorf("the planet in %s has the regions %v: leave them out, or name another folder",
			o.Dir, k.Regions)
	case o.Nodes != 0 && o.Nodes != k.Nodes:
		return nil, fmt.Errorf("the planet in %s has %d nodes a region: leave that out, or name another folder",
			o.Dir, k.Nodes)
	}
	o.Regions, o.Nodes, o.Keep = k.Regions, k.Nodes, true
	return k, nil
}

// cleanUpTime is how long the guard of a planet that was killed may take.
const cleanUpTime = 10 * time.Second

// lockFolder locks a kept folder until this process and its guard have ended.
func lockFolder(dir string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), cleanUpTime)
	defer cancel()
	if await(ctx, nil, func(context.Context) error {
		return syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}) != nil {
		return nil, errors.Join(fmt.Errorf("a planet runs in %s: end it first, or name another folder", dir),
			lock.Close())
	}
	return lock, nil
}

// remember writes keptFile, for the next start.
func (p *Planet) remember() error {
	if !p.o.Keep {
		return nil
	}
	k := kept{Regions: p.o.Regions, Nodes: p.o.Nodes, Key: p.key, Cluster: p.ClusterKey(), Password: p.password,
		Files: p.files, Ports: map[string][]int{}}
	for _, s := range p.programs() {
		for _, r := range s.reserved {
			k.Ports[s.name] = append(k.Ports[s.name], r.port)
		}
	}
	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(p.dir, keptFile), append(text, '\n'))
}

// programs are all nodes and agents.
func (p *Planet) programs() []*program {
	var all []*program
	for _, r := range p.regions {
		all = append(all, &r.Postgres.program)
		for _, n := range r.Nodes {
			all = append(all, &n.program)
		}
	}
	if p.witness != nil {
		all = append(all, &p.witness.program)
	}
	return all
}

// Kept tells whether the folder stays at the end.
func (p *Planet) Kept() bool { return p.o.Keep }
