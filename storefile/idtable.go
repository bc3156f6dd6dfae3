package storefile

import "math/bits"

// idTable records the line where each id first appeared. It stores a 56-bit hash instead of the id. Of files with a
// million ids, about one in a hundred thousand has a collision.
type idTable struct {
	shards [256]idShard // by the first bits, so that growing needs little extra memory
}

type idShard struct {
	high []uint32 // of the hash; both parts are 0 in a free slot
	low  []uint16
	line []uint32
	used int
}

// add returns the line where id first appeared, or 0 if it is new.
func (t *idTable) add(id string, line int) (first int) {
	h := hashID(id)
	s, key := &t.shards[h>>56], max(1, h<<8>>16)
	if 5*(s.used+1) > 4*len(s.line) {
		s.grow()
	}
	i := s.find(key)
	if s.key(i) == key {
		return int(s.line[i])
	}
	s.set(i, key, uint32(line))
	s.used++
	return 0
}

func (s *idShard) key(i int) uint64 { return uint64(s.high[i])<<16 | uint64(s.low[i]) }

func (s *idShard) set(i int, key uint64, line uint32) {
	s.high[i], s.low[i], s.line[i] = uint32(key>>16), uint16(key), line
}

// find returns the slot of a key, or the free slot where it belongs.
func (s *idShard) find(key uint64) int {
	at, _ := bits.Mul64(key<<16, uint64(len(s.line)))
	i := int(at)
	for have := s.key(i); have != 0 && have != key; have = s.key(i) {
		if i++; i == len(s.line) {
			i = 0
		}
	}
	return i
}

func (s *idShard) grow() {
	old := *s
	size := max(16, len(old.line)+len(old.line)/4)
	s.high, s.low, s.line = make([]uint32, size), make([]uint16, size), make([]uint32, size)
	for i := range old.line {
		if key := old.key(i); key != 0 {
			s.set(s.find(key), key, old.line[i])
		}
	}
}

// hashID is FNV-1a with its bits mixed once more.
func hashID(id string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(id) {
		h = (h ^ uint64(id[i])) * 1099511628211
	}
	h = (h ^ h>>32) * 0x9fb21c651e98df25
	return h ^ h>>29
}
