// Package memory speeds up random reads over hundreds of megabytes, if the system and the processor support it. Huge
// pages save page table walks, and prefetching saves waits for memory. The package also keeps the garbage collector
// from running more often than necessary.
//
// It promises that only speed depends on it. It must not know what the memory is for.
package memory

// Block is how many bytes PrefetchBlock fetches.
const Block = 256
