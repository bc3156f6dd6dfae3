package pki

import (
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// lookEvery is the minimum time between checks of the files. Readers do the check, so no background goroutine runs.
const lookEvery = time.Second

// reloaded is a value that is reloaded when one of its files changes. If that fails, the old value stays in force.
type reloaded[T any] struct {
	paths []string
	read  func() (T, error)
	log   *slog.Logger

	current atomic.Pointer[T]
	looked  atomic.Int64 // Unix nanoseconds

	mu     sync.Mutex
	stamps []stamp // guarded by mu; as of the last attempt to read
}

// stamp distinguishes versions of a file.
type stamp struct {
	size     int64
	modified time.Time
	file     fs.FileInfo
}

func newReloaded[T any](paths []string, log *slog.Logger, read func() (T, error)) (*reloaded[T], error) {
	r := &reloaded[T]{paths: paths, read: read, log: log, stamps: stampsOf(paths)}
	v, err := read()
	if err != nil {
		return nil, err
	}
	r.current.Store(&v)
	r.looked.Store(time.Now().UnixNano())
	return r, nil
}

// get returns the value, which is at most a second stale.
func (r *reloaded[T]) get() *T {
	now := time.Now().UnixNano()
	if last := r.looked.Load(); now-last > int64(lookEvery) && r.looked.CompareAndSwap(last, now) {
		r.look()
	}
	return r.current.Load()
}

func (r *reloaded[T]) look() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := stampsOf(r.paths)
	if same(now, r.stamps) {
		return
	}
	r.stamps = now
	v, err := r.read()
	if err != nil {
		r.log.Error("files that changed cannot be used; the ones before stay in force", "files", r.paths, "err", err)
		return
	}
	r.current.Store(&v)
	r.log.Info("read again", "files", r.paths)
}

func stampsOf(paths []string) []stamp {
	out := make([]stamp, len(paths))
	for i, p := range paths {
		if info, err := os.Stat(p); err == nil {
			out[i] = stamp{info.Size(), info.ModTime(), info}
		}
	}
	return out
}

func same(a, b []stamp) bool {
	for i := range a {
		if (a[i].file == nil) != (b[i].file == nil) {
			return false
		}
		if a[i].file != nil &&
			(a[i].size != b[i].size || !a[i].modified.Equal(b[i].modified) || !os.SameFile(a[i].file, b[i].file)) {
			return false
		}
	}
	return true
}
