package memory

import "unsafe"

// hugePage is the size of a huge page on the processors that we know.
const hugePage = 2 << 20

// dense is how many bytes of a huge page must be in use before we ask for one. Otherwise the unused gaps would grow the
// process.
const dense = hugePage / 4

// Huge collects memory ranges that should use pages of two megabytes. Its zero value is empty.
//
// It does nothing if the system lacks huge pages, has run out of them, or has them disabled ("never" in
// /sys/kernel/mm/transparent_hugepage/enabled). The memory may be on Go's heap. The collector works as usual, and the
// runtime can still return freed memory to the system.
type Huge struct {
	used map[uintptr]int // bytes by number of the huge page
}

// Add records the n bytes at p.
func (s *Huge) Add(p unsafe.Pointer, n int) {
	if s.used == nil {
		s.used = map[uintptr]int{}
	}
	for at, end := uintptr(p), uintptr(p)+uintptr(n); at < end; {
		page := at / hugePage
		part := min(end, (page+1)*hugePage) - at
		s.used[page] += int(part)
		at += part
	}
}

// Advise asks for a huge page wherever the added ranges fill enough of one. It returns how many the system gave. Each
// page takes a few tenths of a millisecond.
func (s *Huge) Advise() (given int) {
	if len(s.used) == 0 || !wanted() {
		return 0
	}
	for page, used := range s.used {
		if used >= dense && advise(page*hugePage, hugePage) {
			given++
		}
	}
	return given
}
