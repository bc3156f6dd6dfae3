package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// usual is Go's default GOGC: collect when the heap has doubled since the last collection.
const usual = 100

// CollectEvery collects garbage only after at least so many bytes were allocated. By default, a program with a small
// heap and many requests collects several times a second. A large heap keeps Go's default, unless most of it is
// text. Text costs a collection nothing, so garbage then grows only to a third of the heap. GOGC in the environment
// overrides this, and GOMEMLIMIT still holds.
func CollectEvery(least uint64) {
	if os.Getenv("GOGC") == "" {
		(&collector{least: least, percent: usual}).watch()
	}
}

// CollectAfter makes the garbage collector run after about this many bytes of allocation, whatever the heap's size. By
// default garbage grows as large as the live heap, which is too much for a program that should leave room for others.
// GOGC in the environment overrides this.
func CollectAfter(bytes uint64) {
	if os.Getenv("GOGC") == "" {
		(&collector{least: bytes, always: true, percent: usual}).watch()
	}
}

// collector keeps GOGC in step with the heap.
type collector struct {
	least   uint64
	always  bool // use the same interval for a large heap
	percent int
}

// watch arranges a call of adjust after each collection. It detects a collection by an unreachable object being freed.
func (c *collector) watch() {
	c.adjust()
	gone := &struct{ self *collector }{c} // the pointer keeps this object from sharing a block with others
	runtime.AddCleanup(gone, func(c *collector) { c.watch() }, c)
}

// share is GOGC for a heap with so many bytes in use, of which a collection scans some.
func (c *collector) share(live, scanned uint64) int {
	percent := int(100 * c.least / live)
	if c.always {
		return max(10, percent)
	}
	if scanned < live/2 {
		return max(usual/3, percent)
	}
	return max(usual, percent)
}

func (c *collector) adjust() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(live)
	percent := usual
	if live[0].Value.Kind() == metrics.KindUint64 && live[1].Value.Kind() == metrics.KindUint64 {
		percent = c.share(max(1<<20, live[0].Value.Uint64()), live[1].Value.Uint64())
	}
	// Setting GOGC briefly stops the world, so ignore small differences.
	if diff := percent - c.percent; diff > c.percent/8 || -diff > c.percent/8 || percent == usual && diff != 0 {
		c.percent = percent
		debug.SetGCPercent(percent)
	}
}
