// Package planet runs whole regions with their nodes on this machine (see Start), for tests and for `shortline planet`.
// It starts real PostgreSQL and Redis servers, and proxies that add the latency between regions.
//
// It promises:
//   - Everything that it starts ends with the calling process, even if that process is killed. Its folders are removed
//     too, unless they are to be kept.
//   - Servers listen only on loopback, or in their region's network namespace with Options.Separate. They keep their
//     ports across restarts.
//   - Faults are real. Kill acts like a crash, Pause like a frozen machine, and Blackhole and Drop like a cut cable.
//
// It knows how to run servers and which flags a node needs, but not what Shortline stores in them. Grants come from the
// caller, and everything else goes through the nodes' API.
package planet

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/shortline/shortline/internal/launch"
)

// minRedis is the oldest version that Shortline runs on.
const minRedis = 7

const defaultTimeout = time.Minute

// Available returns nil if this machine can run the servers. Otherwise the error says in one line what is missing and
// how to get it.
func Available() error {
	_, postgres := launch.FindPostgres("")
	_, redis := findRedis()
	if postgres != nil && redis != nil {
		return fmt.Errorf("%w; %w", postgres, redis)
	}
	return cmp.Or(postgres, redis)
}

// TB is the part of *testing.T and *testing.B that Need uses.
type TB interface {
	Helper()
	Name() string
	Skip(args ...any)
	Fatal(args ...any)
}

// Need skips the test, with a line on stderr, if a server is missing. With SHORTLINE_REQUIRE_SERVERS=1, as in CI, it
// fails the test instead.
func Need(t TB) {
	t.Helper()
	need(t, Available(), os.Getenv("SHORTLINE_REQUIRE_SERVERS") == "1", os.Stderr)
}

// NextPostgres returns the folder of a newer major version of PostgreSQL than the one that tests find. It skips the
// test if SHORTLINE_TEST_NEXT_POSTGRES is not set.
func NextPostgres(t TB) string {
	t.Helper()
	bin := os.Getenv("SHORTLINE_TEST_NEXT_POSTGRES")
	if bin == "" {
		t.Skip("it needs two versions of PostgreSQL: make versions")
	}
	return bin
}

func need(t TB, missing error, required bool, loud io.Writer) {
	t.Helper()
	switch {
	case missing == nil:
	case required:
		t.Fatal(missing)
	default:
		fmt.Fprintf(loud, "SKIPPED %s: %s\n", t.Name(), missing)
		t.Skip(missing)
	}
}

func findRedis() (string, error) {
	const remedy = "apt-get install redis-server, or brew install redis"
	path, err := exec.LookPath("redis-server")
	if err != nil {
		for _, p := range []string{"/opt/homebrew/bin/redis-server", "/usr/local/bin/redis-server",
			"/home/linuxbrew/.linuxbrew/bin/redis-server"} {
			if found, err := exec.LookPath(p); err == nil {
				path = found
				break
			}
		}
	}
	if path == "" {
		return "", fmt.Errorf("Redis %d or newer is not installed: %s", minRedis, remedy)
	}
	if version, err := launch.VersionOf(path); err != nil || version < minRedis {
		return "", fmt.Errorf("Redis %d or newer is not installed (%s has version %d): %s",
			minRedis, path, version, remedy)
	}
	return path, nil
}

// within adds a startup timeout to ctx.
func within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("not ready after %v", limit))
}

// makeFolder makes the folder for a server, or a temporary one for dir "". One that exists must be empty.
func makeFolder(dir string) (string, error) {
	if dir == "" {
		return os.MkdirTemp("", "shortline-planet-")
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	if len(entries) > 0 {
		return "", fmt.Errorf("the folder %s is not empty: name one that is, or that does not exist yet", dir)
	}
	return dir, nil
}

// await polls until ready returns nil. If ctx ends or gone is closed first, the error includes the last one from ready.
func await(ctx context.Context, gone <-chan struct{}, ready func(ctx context.Context) error) error {
	for {
		err := ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-gone:
			return fmt.Errorf("it ended: %w", err)
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}
