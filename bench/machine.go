package main

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// machine describes the machine on which the figures were measured.
type machine struct {
	lines []string
	began usage
}

// usage is the total CPU time of the machine and of this process, each since its start.
type usage struct{ busy, stolen, idle, total, own time.Duration }

// usageNow returns the current usage. Values that are not available are zero.
func usageNow() usage {
	var u usage
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var r unix.Rusage
		if unix.Getrusage(who, &r) == nil {
			u.own += time.Duration(r.Utime.Nano() + r.Stime.Nano())
		}
	}
	text, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(text), "\n")
	for i, f := range strings.Fields(line) {
		n, _ := strconv.ParseInt(f, 10, 64) // the first field is a name and gives 0
		d := time.Duration(n) * (time.Second / ticks)
		switch i {
		case 1, 2, 3, 6, 7: // user, nice, system, irq, softirq
			u.busy += d
		case 8:
			u.stolen += d
		case 4:
			u.idle += d
		case 5: // iowait
		default: // guest time is already part of user time
			continue
		}
		u.total += d
	}
	return u
}

// disturbed returns the share of the machine's CPU time that others have used since the run began, or NaN if it is
// unknown. Others are processes on this machine and machines on the same host. All processes that this run started must
// have ended.
func (m *machine) disturbed() float64 {
	now := usageNow()
	others := (now.busy - m.began.busy) - (now.own - m.began.own) + (now.stolen - m.began.stolen)
	return max(0, float64(others)/float64(now.total-m.began.total))
}

// add adds a line once.
func (m *machine) add(line string) {
	if line != "" && !slices.Contains(m.lines, line) {
		m.lines = append(m.lines, line)
	}
}

func describeMachine() machine {
	m := machine{began: usageNow()}
	cpu := cmp.Or(field("/proc/cpuinfo", "model name"), runtime.GOARCH)
	m.add(cpu + ", " + plural(runtime.NumCPU(), "core"))
	if kb, err := strconv.Atoi(strings.TrimSuffix(field("/proc/meminfo", "MemTotal"), " kB")); err == nil {
		m.add(fmt.Sprintf("%.0f GiB of memory", float64(kb)/(1<<20)))
	}
	var u unix.Utsname
	if unix.Uname(&u) == nil {
		m.add(unix.ByteSliceToString(u.Sysname[:]) + " " + unix.ByteSliceToString(u.Release[:]))
	}
	m.add(runtime.Version() + " " + runtime.GOOS + "/" + runtime.GOARCH)
	if _, version, ok := strings.Cut(firstLine("redis-server", "--version"), " v="); ok {
		m.add("Redis " + strings.Fields(version)[0])
	}
	if load, err := os.ReadFile("/proc/loadavg"); err == nil {
		m.add("load average when the run began: " + strings.Fields(string(load))[0])
	}
	return m
}

// field is the value of a line "name : value".
func field(file, name string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	for in := bufio.NewScanner(f); in.Scan(); {
		if key, value, ok := strings.Cut(in.Text(), ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
