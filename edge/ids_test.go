package edge

import (
	"math/rand/v2"
	"testing"

	"github.com/shortline/shortline/geo"
)

// A table finds exactly the refs that were added, even among many equal or adjacent hashes.
func TestIDTable(t *testing.T) {
	for _, spread := range []uint32{1, 7, 1 << 10, 1<<32 - 1} {
		rnd := rand.New(rand.NewPCG(1, uint64(spread)))
		var table idTable
		hashes := map[geo.Ref]uint32{}
		if _, ok := table.find(0, func(geo.Ref) bool { return true }); ok {
			t.Fatal("an empty table finds something")
		}
		for ref := range geo.Ref(2000) {
			hash := ^rnd.Uint32N(spread) // the highest hashes, so that probes wrap around
			hashes[ref] = hash
			table.put(hash, ref)
		}
		for ref, hash := range hashes {
			is := func(r geo.Ref) bool { return r == ref }
			if got, ok := table.find(hash, is); !ok || got != ref {
				t.Fatalf("%d hashes: %d has become %d, %v", spread, ref, got, ok)
			}
			if _, ok := table.find(hash-1<<31, is); ok {
				t.Fatalf("%d hashes: %d is found by another hash", spread, ref)
			}
		}
		if _, ok := table.find(hashes[0], func(geo.Ref) bool { return false }); ok {
			t.Fatalf("%d hashes: what is not there is found", spread)
		}
		if room := len(table.entries); room > 2*table.used+16 {
			t.Errorf("%d hashes: %d entries for %d refs", spread, room, table.used)
		}
	}
}
