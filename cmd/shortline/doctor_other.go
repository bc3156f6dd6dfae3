//go:build !linux

package main

func kernelLimits() []kernelLimit { return nil }

// clock only warns: this system cannot say whether its clock is synchronized.
func clock(found *findings) {
	found.add("clock", warn, "compare with --admin-server of a node",
		"whether it is set by NTP is not known on this system")
}
