//go:build !linux

package planet

import (
	"os/exec"
	"strconv"
	"strings"
)

// bind does nothing here, because a bound port would block our own servers too.
func bind(int) int { return -1 }

func processes() ([]entry, error) {
	out, err := exec.Command("ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "stat=").Output()
	if err != nil {
		return nil, err
	}
	var all []entry
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		pid, _ := strconv.Atoi(fields[0])
		parent, _ := strconv.Atoi(fields[1])
		all = append(all, entry{pid: pid, parent: parent, state: fields[2][0]})
	}
	return all, nil
}
