package agent

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// serves tells whether the process is alive and is a server of the data folder, which must be its working directory.
func serves(pid int, data string) bool {
	proc := "/proc/" + strconv.Itoa(pid)
	cwd, err := os.Readlink(proc + "/cwd")
	if err != nil || cwd != resolved(data) {
		return false
	}
	name, err := os.ReadFile(proc + "/comm")
	if err != nil || !strings.HasPrefix(string(name), "postgres") {
		return false
	}
	stat, err := os.ReadFile(proc + "/stat")
	if err != nil {
		return false
	}
	// The name is in parentheses and may contain any character.
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	return len(fields) > 0 && fields[0] != "Z" && fields[0] != "X"
}

// descendants returns the server processes of a data folder. It omits the given one, which its waiter reaps. Processes
// may outlive a killed server, because a stopped process does not notice the death.
func descendants(but int, data string) (pids []int) {
	all, _ := os.ReadDir("/proc")
	for _, e := range all {
		if pid, err := strconv.Atoi(e.Name()); err == nil && pid != but && serves(pid, data) {
			pids = append(pids, pid)
		}
	}
	return pids
}

func resolved(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return path
}
