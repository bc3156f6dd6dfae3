package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// oldest is the oldest version of PostgreSQL with all the features that Shortline uses.
const oldest = 15

// programs must all be in one folder, because a wrapper such as Debian's /usr/bin/pg_basebackup picks its own version.
var programs = []string{"postgres", "initdb", "pg_basebackup", "pg_rewind", "pg_controldata", "pg_waldump"}

// Postgres is the folder of PostgreSQL's programs, and the user to run them as. A nil user means the current one.
type Postgres struct {
	Bin string
	As  *syscall.Credential

	named    string    // the only folder to look in; "": PATH and the usual places
	versions *sync.Map // maps each major version found to its folder
}

// Of returns the programs of a major version. It also finds one that was installed after FindPostgres.
func (p Postgres) Of(major int) (Postgres, error) {
	bin, ok := p.versions.Load(major)
	if !ok {
		p.search()
		bin, ok = p.versions.Load(major)
	}
	switch {
	case ok:
		p.Bin = bin.(string)
		return p, nil
	case p.named != "":
		return p, fmt.Errorf("PostgreSQL %d is not in %s: name its folder, or none", major, p.named)
	}
	return p, fmt.Errorf("PostgreSQL %d is not installed here: apt-get install postgresql-%[1]d", major)
}

// For returns the programs of the version that made a data folder. An empty folder gets p.
func (p Postgres) For(data string) (Postgres, error) {
	if major := DataVersion(data); major != 0 {
		return p.Of(major)
	}
	return p, nil
}

// DataVersion is the major version that made a data folder, or 0.
func DataVersion(data string) int {
	text, _ := os.ReadFile(filepath.Join(data, "PG_VERSION"))
	return Major(string(text))
}

// FindPostgres looks in bin or, if bin is "", in PATH and the usual places. It prefers the first in PATH, then the
// newest. The error says what is missing and how to get it.
func FindPostgres(bin string) (Postgres, error) {
	as, err := account("postgres")
	if err != nil {
		return Postgres{}, err
	}
	found, seen := Postgres{As: as, named: bin, versions: new(sync.Map)}, ""
	if found.Bin, seen = found.search(); found.Bin != "" {
		return found, nil
	}
	return Postgres{}, fmt.Errorf("PostgreSQL %d or newer with all its programs (%s) is not in %s%s: "+
		"apt-get install postgresql, or brew install postgresql@17",
		oldest, strings.Join(programs, ", "), cmp.Or(bin, "this machine"), seen)
}

// search notes the versions that are installed. It returns the first folder, and a remark on one that is too old.
func (p Postgres) search() (first, remark string) {
	places := []string{p.named}
	if p.named == "" {
		places = usualPlaces()
	}
	for _, dir := range places {
		missing := func(p string) bool { _, err := exec.LookPath(filepath.Join(dir, p)); return err != nil }
		if slices.ContainsFunc(programs, missing) {
			continue
		}
		version, err := VersionOf(filepath.Join(dir, "postgres"))
		if err == nil && version >= oldest {
			first = cmp.Or(first, dir)
			p.versions.LoadOrStore(version, dir)
			continue
		}
		remark = cmp.Or(remark, fmt.Sprintf(" (%s has version %d)", dir, version))
	}
	return first, remark
}

// account returns the user to run PostgreSQL as, since it refuses to run as root. It returns nil if we are not root.
func account(name string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("PostgreSQL refuses to run as root, and there is no user %s to run it as: "+
			"make one (useradd --system %s), or run as an ordinary user: %w", name, name, err)
	}
	uid, uidErr := strconv.ParseUint(u.Uid, 10, 32)
	gid, gidErr := strconv.ParseUint(u.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(uidErr, gidErr)
}

func usualPlaces() (places []string) {
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if path, err := filepath.EvalSymlinks(filepath.Join(dir, "postgres")); err == nil && filepath.IsAbs(dir) {
			places = append(places, filepath.Dir(path))
		}
	}
	for _, glob := range []string{
		"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", // Debian, Red Hat
		"/opt/homebrew/opt/postgresql@*/bin", "/usr/local/opt/postgresql@*/bin",
		"/home/linuxbrew/.linuxbrew/opt/postgresql@*/bin",
		"/opt/homebrew/opt/postgresql/bin", "/usr/local/opt/postgresql/bin",
	} {
		found, _ := filepath.Glob(glob) // fails on a bad pattern only
		slices.SortFunc(found, func(a, b string) int { return cmp.Compare(Major(b), Major(a)) })
		places = append(places, found...)
	}
	return places
}

var digits = regexp.MustCompile(`\d+`)

// Major is the major version that a text names: its first number, or 0.
func Major(text string) int {
	n, _ := strconv.Atoi(digits.FindString(text))
	return n
}

// VersionOf returns the major version that a program reports.
func VersionOf(program string) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, "--version").Output()
	if err != nil {
		return 0, fmt.Errorf("%s --version: %w", program, err)
	}
	return Major(string(out)), nil
}

// Command prepares one of the programs to run as the right user, without this process's PG* variables.
func (p Postgres) Command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.Bin, program), args...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + p.Bin + ":/usr/bin:/bin", "LC_ALL=C", "TZ=UTC", "HOME=/"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.As}
	return cmd
}

// Own gives a file or folder to the user whom the server runs as.
func (p Postgres) Own(path string) error {
	if p.As == nil {
		return nil
	}
	return os.Chown(path, int(p.As.Uid), int(p.As.Gid))
}

// Reaches returns an error if the server's user may not enter the folder or one of its parents.
func (p Postgres) Reaches(dir string) error {
	if p.As == nil {
		return nil
	}
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	for ; ; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err != nil {
			return err
		}
		bit := os.FileMode(0o001)
		if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Uid == p.As.Uid {
			bit = 0o100
		} else if ok && st.Gid == p.As.Gid {
			bit = 0o010
		}
		if info.Mode().Perm()&bit == 0 {
			return fmt.Errorf(
				"the user postgres, whom PostgreSQL runs as when this is started by root, may not enter %s: "+
					"choose a folder elsewhere, or chmod o+x it", dir)
		}
		if dir == filepath.Dir(dir) {
			return nil
		}
	}
}

// LockFile returns the lines of a data folder's postmaster.pid. Counting from 1, they hold the process id (1), the port
// (4), the socket's folder (5), the shared memory ids (7) and the state (8).
func LockFile(data string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(data, "postmaster.pid"))
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(text), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return lines, nil
}

// Settings returns the text of a settings file: the defaults for all regions' servers, overridden by own. The defaults
// support failovers and rewinds, and detect a dead peer quickly.
func Settings(own map[string]string) string {
	all := map[string]string{
		"password_encryption":                 "scram-sha-256",
		"log_timezone":                        "UTC",
		"timezone":                            "UTC",
		"logging_collector":                   "off",
		"lc_messages":                         "C", // the agent reads the log
		"wal_level":                           "replica",
		"hot_standby":                         "on",
		"hot_standby_feedback":                "off", // a stale standby would keep dead rows on the primary
		"max_standby_streaming_delay":         "1s",  // nodes retry cancelled queries; the feed waits for replay
		"wal_log_hints":                       "on",  // for pg_rewind
		"synchronous_commit":                  "on",
		"max_connections":                     "200",
		"max_wal_senders":                     "16",
		"max_replication_slots":               "16",
		"wal_keep_size":                       "512MB",
		"max_slot_wal_keep_size":              "4GB", // bounds the WAL kept for an absent region
		"wal_sender_timeout":                  "3s",
		"wal_receiver_timeout":                "3s",
		"wal_receiver_status_interval":        "1s",
		"wal_retrieve_retry_interval":         "200ms",
		"idle_in_transaction_session_timeout": "10s", // an open transaction stalls the feed
	}
	maps.Copy(all, own)
	return Lines(all)
}

// Lines has a line for each setting, in the order of their names.
func Lines(settings map[string]string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		fmt.Fprintf(&b, "%s = %s\n", name, QuoteSetting(settings[name]))
	}
	return b.String()
}

// QuoteSetting quotes a value for a settings file. It also suits ALTER SYSTEM if the text has no backslash, because
// that statement has no escapes.
func QuoteSetting(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(s) + "'"
}

// QuoteConninfo quotes a value of a connection string.
func QuoteConninfo(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s) + "'"
}
