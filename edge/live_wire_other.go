//go:build !unix

package edge

import "syscall"

// rawWriter is a stub outside Unix. Here every write gets its own goroutine.
type rawWriter struct{}

func newRawWriter() *rawWriter { return nil }

func (*rawWriter) write(syscall.RawConn, []byte) (int, error) { return 0, nil }

func limitUnsent(syscall.RawConn, int) {}

func openFiles() int { return 10_000 }
