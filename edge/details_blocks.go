package edge

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/memory"
)

// detailBlocks stores encoded details back to back in large blocks. A million texts are then a few hundred objects,
// which the garbage collector does not scan. Stores that were first requested together lie together.
//
// The blocks form a queue. Over the bound, the oldest block is evicted. Its texts move to the newest block if they were
// requested since they were written or last moved. The others are dropped. So the stale text of a changed store is gone
// after one round at most.
//
// A slot holds the location of its details. Readers need no lock, because bytes in a block are never overwritten. A
// block is evicted only when no slot points to it, and the garbage collector frees it.
type detailBlocks struct {
	window atomic.Pointer[window]
	bytes  atomic.Int64 // total size of the blocks

	mu   sync.Mutex // held to write blocks or the window
	used int        // bytes used in the newest block; guarded by mu
}

// window is an immutable list of the current blocks.
type window struct {
	first  uint64 // number of the first block, counted from 1
	blocks [][]byte
}

// textPlace is the location of details: a block number and an offset. 0 means none.
type textPlace uint64

const (
	placeBits = 20
	// maxBlock is the usual block size. In a small cache, a block is a sixteenth of the bound.
	maxBlock = 1 << placeBits
	minBlock = 1 << 10
)

func blockSize(bound int64) int { return int(min(maxBlock, max(minBlock, bound/16))) }

// text returns the slot's encoded details, or "" if it has none.
func (b *detailBlocks) text(sl *slot) string {
	for {
		p := sl.details.Load()
		if p == 0 {
			return ""
		}
		if w := b.window.Load(); w != nil {
			if i := p>>placeBits - w.first; i < uint64(len(w.blocks)) {
				return textAt(w.blocks[i], int(p%maxBlock))
			}
		}
		// Retry. Either the block was evicted and the slot has changed, or the block is newer than this window.
	}
}

// prefetch asks the CPU to prefetch the slot's details.
func (b *detailBlocks) prefetch(sl *slot) {
	p := sl.details.Load()
	w := b.window.Load()
	if p == 0 || w == nil {
		return
	}
	if i := p>>placeBits - w.first; i < uint64(len(w.blocks)) {
		block, at := w.blocks[i], int(p%maxBlock)
		memory.PrefetchBlock(unsafe.Pointer(&block[at]))
		if at += memory.Block; at < len(block) { // most texts are longer; fetching too much is harmless
			memory.PrefetchBlock(unsafe.Pointer(&block[at]))
		}
	}
}

// textAt returns the encoded details that begin at this offset.
func textAt(block []byte, at int) string {
	n := int(binary.LittleEndian.Uint16(block[at:]))
	return unsafe.String(&block[at], n) // what is written in a block never changes
}

// keep stores details for a slot and evicts blocks to stay within bound. slots finds the slots of evicted texts.
func (b *detailBlocks) keep(sl *slot, text []byte, bound int64, slots func(geo.Ref) *slot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.fits(len(text)) {
		need := max(blockSize(bound), len(text))
		if int64(need) > bound {
			return
		}
		patience := 2 * int(bound) / need // evict in the end, even if every text is in constant use
		for ; b.bytes.Load()+int64(need) > bound; patience-- {
			b.retire(slots, patience > 0)
		}
		if !b.fits(len(text)) {
			b.grow(need)
		}
	}
	sl.details.Store(uint64(b.write(text)))
}

// keepIfRoom is keep without eviction. It reports whether there was room.
func (b *detailBlocks) keepIfRoom(sl *slot, text []byte, bound int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.fits(len(text)) {
		need := max(blockSize(bound), len(text))
		if b.bytes.Load()+int64(need) > bound {
			return false
		}
		b.grow(need)
	}
	sl.details.Store(uint64(b.write(text)))
	return true
}

// handOver gives a store's details to its new slot. It rewrites their ref, so the state must not be in service yet.
func (b *detailBlocks) handOver(from, to *slot, ref geo.Ref) {
	if p := from.details.Load(); p != 0 {
		w := b.window.Load()
		binary.LittleEndian.PutUint32(w.blocks[p>>placeBits-w.first][p%maxBlock+detailsRef:], uint32(ref))
		to.details.Store(p)
	}
}

// fits reports whether the newest block has room. The caller holds mu, as for all methods below.
func (b *detailBlocks) fits(n int) bool {
	w := b.window.Load()
	return w != nil && len(w.blocks) > 0 && b.used+n <= len(w.blocks[len(w.blocks)-1])
}

// grow adds an empty block.
func (b *detailBlocks) grow(size int) {
	w := window{first: 1}
	if old := b.window.Load(); old != nil {
		w = window{old.first, old.blocks[:len(old.blocks):len(old.blocks)]}
	}
	block := make([]byte, size)
	var huge memory.Huge
	huge.Add(unsafe.Pointer(&block[0]), size)
	huge.Advise()
	w.blocks = append(w.blocks, block)
	b.window.Store(&w)
	b.bytes.Add(int64(size))
	b.used = 0
}

// write appends a text to the newest block, which must have room.
func (b *detailBlocks) write(text []byte) textPlace {
	w := b.window.Load()
	last := len(w.blocks) - 1
	p := textPlace((w.first+uint64(last))<<placeBits | uint64(b.used))
	b.used += copy(w.blocks[last][b.used:], text)
	return p
}

// retire evicts the oldest block. If move is set, requested texts move to the newest block.
func (b *detailBlocks) retire(slots func(geo.Ref) *slot, move bool) {
	old := b.window.Load()
	block, end := old.blocks[0], len(old.blocks[0])
	if len(old.blocks) == 1 {
		end = b.used
		b.used = len(block) // moved texts need a new block
	}
	for at := 0; at+detailsHead <= end; {
		text := textAt(block, at)
		if text == "" {
			break // the end of what was written
		}
		p := uint64(old.first<<placeBits | uint64(at))
		at += len(text)
		sl := slots(geo.Ref(binary.LittleEndian.Uint32([]byte(text[detailsRef:]))))
		if sl.details.Load() != p {
			continue
		}
		to := uint64(0)
		if move && sl.asked.Load() != 0 {
			sl.asked.Store(0)
			if !b.fits(len(text)) {
				b.grow(len(block))
			}
			to = uint64(b.write([]byte(text)))
		}
		sl.details.CompareAndSwap(p, to) // fails if the store has just changed
	}
	w := b.window.Load()
	b.window.Store(&window{w.first + 1, slices.Clone(w.blocks[1:])})
	b.bytes.Add(-int64(len(block)))
}
