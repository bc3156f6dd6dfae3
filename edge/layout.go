package edge

// With a million stores, a search waits for memory longer than it computes. That explains the memory layout.
//
// An inner index node has 256 bytes, or four cache lines (geo/node.go). Its bounding balls are in single precision and
// allow for rounding. Distances stay in double precision. A leaf has up to 32 points. Rejected:
//   - Single precision in leaves, other leaf sizes, and loops of variable length gain nothing.
//   - A grid of starting points saves 0.2 µs, but updates would have to maintain it.
//
// Searches prefetch (amd64, arm64), and data lies in huge pages (Linux). Each saves about 10 % of the index's time. The
// memory of a changed store may stay allocated until the next snapshot. Rejected:
//   - One block per store does not fit. Records are replaced whole to avoid locks, and details come and go.
//
// The id table holds only hashes and refs (edge/ids.go), because a Go map took 55 bytes a store. A cold lookup is 10 %
// slower. A snapshot packs neighbours and texts together, because scattered texts pinned 80 MB. Rejected:
//   - Library maps store the key.
//   - A map keyed by hash needs 16 bytes instead of 8, and collision lists.
//
// Everything stays in Go's heap and not in mmap, because the collector knows when the last reader has gone.
