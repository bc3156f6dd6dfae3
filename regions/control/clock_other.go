//go:build !linux

package control

import "time"

// Boottime returns the time since this process started. It may stop during suspend. Systems other than Linux are for
// development only.
func Boottime() time.Duration { return time.Since(started) }

var started = time.Now()
