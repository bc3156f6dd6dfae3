package edge

import (
	"runtime"
	"strconv"
	"testing"

	"github.com/shortline/shortline"
)

// loadAndUseKeys loads n keys like a snapshot, then changes each as if its use were recorded.
func loadAndUseKeys(n int) {
	s := newState()
	for i := range n {
		s.LoadKeys([]shortline.Key{{ID: shortline.KeyID(strconv.Itoa(i)), Rev: 1}})
	}
	for i := range n {
		key := &shortline.Key{ID: shortline.KeyID(strconv.Itoa(i)), Rev: 2}
		s.Apply([]shortline.Change{{Kind: shortline.KeyPut, Key: key}})
	}
}

// Allocated bytes stand in for time. A copy of all keys for each change takes over 100 KB a key here.
func TestKeysAreNotCopiedForEachChange(t *testing.T) {
	const keys = 5000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	loadAndUseKeys(keys)
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / keys; each > 20_000 {
		t.Errorf("%d bytes were allocated for each key", each)
	}
}
