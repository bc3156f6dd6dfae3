package edge

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// writeNow is write(2) on a non-blocking socket. The call takes a few microseconds and bypasses the runtime. On a busy
// machine it takes longer, and the runtime would hand off this thread's processor. A goroutine that writes for
// thousands of clients would then have to wait for another one.
func writeNow(fd uintptr, b []byte) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall(syscall.SYS_WRITE, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))),
		uintptr(len(b)))
	return int(n), errno
}

// limitUnsent makes the kernel refuse writes to a connection while it holds this many unsent bytes.
func limitUnsent(raw syscall.RawConn, bytes int) {
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
	})
}
