package edge

// With a million stores, a search waits for memory longer than it computes. These choices follow:
//
//   - An index node has 256 bytes, with balls in single precision (geo/node.go). A leaf has up to 32 points. The node
//     fills four cache lines. Bounds allow for rounding, and distances stay in double precision. Rejected: single
//     precision in leaves, other leaf sizes, loops of variable length: no gain. A start grid: 0.2 µs, but updates must
//     maintain it.
//   - Searches prefetch (amd64, arm64), and data lies in huge pages (Linux). Each saves the index about 10 %. The
//     memory of a changed store may stay until the next snapshot. Rejected: one block for each store: records are
//     replaced whole to avoid locks, and details come and go.
//   - The id table holds only hashes and places (edge/ids.go). A snapshot packs neighbours and texts together. A Go map
//     took 55 bytes a store, and scattered texts pinned 80 MB. A cold lookup is 10 % slower. Rejected: library maps
//     keep the key. A map of hashes needs 16 bytes, not 8, and collision lists.
//   - Everything stays in Go's heap. The collector knows when the last reader has gone. Rejected: mmap.
