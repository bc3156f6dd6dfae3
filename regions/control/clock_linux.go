package control

import (
	"time"

	"golang.org/x/sys/unix"
)

// Boottime returns the time since the machine booted, including suspend. So a lease also expires during a suspend. Go's
// monotonic clock may stop in that time.
func Boottime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("the clock CLOCK_BOOTTIME cannot be read: " + err.Error()) // Linux has it since 2.6.39
	}
	return time.Duration(t.Nano())
}
