package agent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
)

// remembered is the state that must survive a crash of the agent.
type remembered struct {
	Region regions.ID    `json:"region"`
	System string        `json:"system,omitempty"` // the server's identity, "" until it was seen
	Order  regions.Order `json:"order"`            // the highest command seen
	// Role is the server's last commanded role. It is RoleRejoin while the server is being made a standby. Epoch is the
	// epoch of the primary that the server is, is becoming, or follows.
	Role     regions.Role `json:"role"`
	Epoch    uint64       `json:"epoch"`
	Upstream regions.ID   `json:"upstream,omitempty"`
	// Promoted is the last promotion that began here. It is complete if it has a Fork.
	Promoted *regions.Promotion `json:"promoted,omitempty"`
	// Confirmed means that a primary may take writes. It is cleared before each start.
	Confirmed bool         `json:"confirmed,omitempty"`
	Sync      []regions.ID `json:"sync"`
	Rejoin    *rejoin      `json:"rejoin,omitempty"`
	// Made says that the database was made here, and that no other region's server has been seen to share it.
	Made bool `json:"made,omitempty"`
	// Slots are the regions for which this server keeps WAL. The list lets it drop the slot of a removed region.
	Slots []regions.ID `json:"slots,omitempty"`
}

// rejoin is the saved state of a running rejoin. It lets the rejoin continue after a crash of the agent.
type rejoin struct {
	Primary regions.ID  `json:"primary"`
	Epoch   uint64      `json:"epoch"`
	Fork    regions.LSN `json:"fork"`
	// Copy says that only a base backup will do.
	Copy bool `json:"copy,omitempty"`
	// Rewinding means that pg_rewind was started. Until it succeeds, only another rewind can use the folder.
	Rewinding bool `json:"rewinding,omitempty"`
	// Rewound means that the rewind has succeeded, or that a copy has replaced the folder. It only remains to start the
	// server as a standby of Primary.
	Rewound bool `json:"rewound,omitempty"`
	// Spare means that the primary has everything in the folder. So the folder may be removed before the copy is made.
	Spare bool `json:"spare,omitempty"`
	// Failed means that a rewind, or the start after it, has failed once. That happens if either server is killed
	// meanwhile. A second failure forces a copy.
	Failed bool `json:"failed,omitempty"`
	// Saved means that the export is done. Exported is its file, or empty if nothing was lost. The name is saved before
	// the file is written, so an interrupted export rewrites the same file.
	Saved    bool   `json:"saved,omitempty"`
	Exported string `json:"exported,omitempty"`
	Lost     int    `json:"lost,omitempty"`
}

// memory keeps the remembered state in a file. It is safe for concurrent use.
type memory struct {
	path    string
	mu      sync.Mutex // held by update
	now     atomic.Pointer[remembered]
	written []byte // what this process last wrote to the file; guarded by mu
}

// openMemory reads the file, or begins without one. A file of another region is refused.
func openMemory(path string, region regions.ID) (*memory, error) {
	mem := &memory{path: path}
	r := &remembered{Region: region}
	text, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	case err == nil:
		err = json.Unmarshal(text, r)
	}
	if err != nil {
		return nil, fmt.Errorf("read what the agent remembers in %s: %w", path, err)
	}
	if r.Region != region {
		return nil, fmt.Errorf("%s is of the agent of %s, and this one is of %s: name another folder",
			path, r.Region, region)
	}
	mem.now.Store(r)
	return mem, nil
}

// get returns what is remembered; it must not be changed.
func (m *memory) get() *remembered { return m.now.Load() }

// update changes a copy of the state and saves it. If it returns nil, the change is on disk. Otherwise nothing has
// changed.
func (m *memory) update(change func(*remembered)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.writeLocked(change)
}

// updateAhead is like update, but does not wait for the disk. kept waits, and returns the result. Updates are written
// in the order in which they begin.
func (m *memory) updateAhead(change func(*remembered)) (kept func() error) {
	written := make(chan error, 1)
	m.mu.Lock()
	go func() {
		defer m.mu.Unlock()
		written <- m.writeLocked(change)
	}()
	return func() error { return <-written }
}

func (m *memory) writeLocked(change func(*remembered)) error {
	r := *m.get()
	change(&r)
	text, err := json.MarshalIndent(&r, "", " ")
	if err != nil {
		return err
	}
	if bytes.Equal(text, m.written) {
		return nil // on a busy disk each write costs a pause
	}
	if err := durable.WriteFile(m.path, append(text, '\n')); err != nil {
		return fmt.Errorf("remember in %s: %w", m.path, err)
	}
	m.written = text
	m.now.Store(&r)
	return nil
}

// admit refuses an order below the highest seen, and saves a higher one. The caller holds Agent.busy.
func (m *memory) admit(o regions.Order) error {
	kept, err := m.admitAhead(o)
	return errors.Join(err, kept())
}

// admitAhead is like admit, but does not wait for the disk. The caller must call kept before it responds. A crash may
// erase an order that was never confirmed, as if it had never come.
func (m *memory) admitAhead(o regions.Order) (kept func() error, err error) {
	nothing := func() error { return nil }
	seen := m.get().Order
	if o.Less(seen) {
		return nothing, fmt.Errorf("order %s after %s: %w", o, seen, regions.ErrOldOrder)
	}
	if o == seen {
		return nothing, nil
	}
	return m.updateAhead(func(r *remembered) { r.Order = o }), nil
}
