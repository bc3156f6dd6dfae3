//go:build amd64 || arm64

package memory

import "unsafe"

// Prefetch asks the processor to fetch the cache line at p, which will probably be read soon. It does not wait. p need
// not point to valid memory.
//
//go:noescape
func Prefetch(p unsafe.Pointer)

// PrefetchBlock is Prefetch for the next Block bytes.
//
//go:noescape
func PrefetchBlock(p unsafe.Pointer)
