package edge

import "github.com/shortline/shortline/geo"

// idTable finds a store's ref by the hash of its id. The caller compares the ids, which are in the records. The table
// takes 11 to 16 bytes per store, while a Go map keyed by id takes 55. Refs are never removed. The zero value is an
// empty table.
//
// It is a hash table with linear probing. Entries lie roughly in hash order, so resizing accesses memory sequentially.
type idTable struct {
	entries []idEntry
	used    int
}

// idEntry is one ref. next is the ref + 1, so that 0 is an empty entry.
type idEntry struct{ hash, next uint32 }

// home is where the search for a hash begins.
func (t *idTable) home(hash uint32) int { return int(uint64(hash) * uint64(len(t.entries)) >> 32) }

// find returns the ref that has this hash and for which is(ref) is true.
func (t *idTable) find(hash uint32, is func(geo.Ref) bool) (geo.Ref, bool) {
	if t.used == 0 {
		return 0, false
	}
	for i := t.home(hash); ; i++ {
		if i == len(t.entries) {
			i = 0
		}
		e := t.entries[i]
		if e.next == 0 {
			return 0, false
		}
		if ref := geo.Ref(e.next - 1); e.hash == hash && is(ref) {
			return ref, true
		}
	}
}

// put adds a ref, which must not be in the table yet.
func (t *idTable) put(hash uint32, ref geo.Ref) {
	if 4*(t.used+1) > 3*len(t.entries) {
		t.resize(t.used + t.used/2 + 8)
	}
	t.add(idEntry{hash, uint32(ref) + 1})
	t.used++
}

func (t *idTable) add(e idEntry) {
	i := t.home(e.hash)
	for t.entries[i].next != 0 {
		if i++; i == len(t.entries) {
			i = 0
		}
	}
	t.entries[i] = e
}

// resize makes room for n refs in all.
func (t *idTable) resize(n int) {
	old := t.entries
	t.entries = make([]idEntry, n+n/3+1)
	for _, e := range old {
		if e.next != 0 {
			t.add(e)
		}
	}
}

// renumber replaces each ref by moved[ref], and gives back spare room.
func (t *idTable) renumber(moved []geo.Ref) {
	t.resize(t.used)
	for i, e := range t.entries {
		if e.next != 0 {
			t.entries[i].next = uint32(moved[e.next-1]) + 1
		}
	}
}
