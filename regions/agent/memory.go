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

// remembered is what an agent must know after its own death.
type remembered struct {
	Region regions.ID    `json:"region"`
	System string        `json:"system,omitempty"` // the server's identity, "" until it was seen
	Order  regions.Order `json:"order"`            // the highest command seen
	// Role is what the server was last commanded to be; RoleRejoin while it is made a standby. Epoch is that of the primary that
	// it is, is being made, or follows.
	Role     regions.Role `json:"role"`
	Epoch    uint64       `json:"epoch"`
	Upstream regions.ID   `json:"upstream,omitempty"`
	// Promoted is the last promotion that was begun here. With a Fork it is complete.
	Promoted *regions.Promotion `json:"promoted,omitempty"`
	// Confirmed says that a primary may take writes; it is taken back before each start.
	Confirmed bool         `json:"confirmed,omitempty"`
	Sync      []regions.ID `json:"sync"`
	Rejoin    *rejoin      `json:"rejoin,omitempty"`
	// Made says that the database was made here, and that no other region's server has been seen to share it.
	Made bool `json:"made,omitempty"`
	// Slots are the regions for which this server keeps log, so that it can stop when one is removed.
	Slots []regions.ID `json:"slots,omitempty"`
}

// rejoin is a rejoin under way, so that it goes on after a crash of the agent.
type rejoin struct {
	Primary regions.ID  `json:"primary"`
	Epoch   uint64      `json:"epoch"`
	Fork    regions.LSN `json:"fork"`
	// Copy says that only a base backup will do.
	Copy bool `json:"copy,omitempty"`
	// Rewinding says that pg_rewind was started and has not ended well: the folder is of use to nothing but another rewind.
	Rewinding bool `json:"rewinding,omitempty"`
	// Rewound says that it has ended well since, or that a copy has taken the folder's place: all that is left is to start the server
	// behind Primary.
	Rewound bool `json:"rewound,omitempty"`
	// Spare says that the primary has all that the folder has, so that it may go before the copy comes.
	Spare bool `json:"spare,omitempty"`
	// Failed says that a rewind, or the start after it, has failed once, as it does when either server is killed meanwhile. The
	// second time only a copy will do.
	Failed bool `json:"failed,omitempty"`
	// Saved says that the export is done; Exported is its file, which is named before it is written so that an export that was cut
	// off writes the same one again; empty where nothing was lost.
	Saved    bool   `json:"saved,omitempty"`
	Exported string `json:"exported,omitempty"`
	Lost     int    `json:"lost,omitempty"`
}

// memory keeps it in a file. Its methods may be called from several goroutines.
type memory struct {
	path    string
	mu      sync.Mutex // held by update
	now     atomic.Pointer[remembered]
	written []byte // what the file holds, as far as it was written here; guarded by mu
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

// update changes a copy and keeps it. When it returns nil, that is on disk; else nothing has changed.
func (m *memory) update(change func(*remembered)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.writeLocked(change)
}

// updateAhead is update that does not wait for the disk: kept does, and returns what came of it. Updates that begin later are written later.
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

// admit refuses an order that is older than one seen before, and keeps a newer one. The caller holds Agent.busy.
func (m *memory) admit(o regions.Order) error {
	kept, err := m.admitAhead(o)
	return errors.Join(err, kept())
}

// admitAhead is admit that does not wait for the disk. Whoever carries the order out calls kept before the answer: an order that nobody was told
// is done may be forgotten in a crash, as if it had never come.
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
