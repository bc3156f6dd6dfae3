package memory

import (
	"os"
	"strings"
	"syscall"
)

const (
	madviseHuge     = 14 // MADV_HUGEPAGE: use huge pages later, on first touch or in the background
	madviseCollapse = 25 // MADV_COLLAPSE, since Linux 6.1: convert the existing pages now
)

// wanted reports whether the system's settings let processes ask for huge pages.
func wanted() bool {
	setting, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	return err == nil && !strings.Contains(string(setting), "[never]")
}

func advise(at, n uintptr) bool {
	if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, at, n, madviseHuge); errno != 0 {
		return false
	}
	_, _, errno := syscall.Syscall(syscall.SYS_MADVISE, at, n, madviseCollapse)
	return errno == 0
}
