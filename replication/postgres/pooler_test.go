package postgres

import (
	"fmt"
	"net/url"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/launch"
)

// startPooler puts PgBouncer in front of a database and returns the pooler's DSN.
func startPooler(t *testing.T, dsn, mode string) string {
	t.Helper()
	program, err := osexec.LookPath("pgbouncer")
	if err != nil { // try Debian's location, which is not always in PATH
		program, err = osexec.LookPath("/usr/sbin/pgbouncer")
	}
	if err != nil {
		if os.Getenv("SHORTLINE_REQUIRE_SERVERS") == "1" {
			t.Fatal(err)
		}
		t.Skip(err)
	}
	tools, err := launch.FindPostgres("")
	check(t, err)
	u, err := url.Parse(dsn)
	check(t, err)
	dir, err := os.MkdirTemp("", "pooler") // users other than root need access to it
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	password, _ := u.User.Password()
	settings := fmt.Sprintf(`[databases]
%s = host=%s port=%s user=%s password=%s
[pgbouncer]
listen_addr =
listen_port = 6432
unix_socket_dir = %s
auth_type = any
pool_mode = %s
`, strings.TrimPrefix(u.Path, "/"), u.Hostname(), u.Port(), u.User.Username(), password, dir, mode)
	path := filepath.Join(dir, "pgbouncer.ini")
	check(t, os.WriteFile(path, []byte(settings), 0o600))
	check(t, tools.Own(dir))
	check(t, tools.Own(path))
	cmd := osexec.Command(program, path)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: tools.As}
	check(t, cmd.Start())
	t.Cleanup(func() {
		check(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
	})
	u.Host, u.RawQuery = "", url.Values{"host": {dir}, "port": {"6432"}}.Encode()
	eventually(t, "the pooler takes connections", func() bool {
		conn, err := pgx.Connect(deadline(t), u.String())
		if err == nil {
			hangUp(conn)
		}
		return err == nil
	})
	return u.String()
}

// A pooler in session mode works like the server itself. Open and Inspect refuse any other, with an error that names
// the pooler.
func TestPooler(t *testing.T) {
	p := sharedServer(t)
	dsn := startPooler(t, p.DSN(owner, newDatabase(t, p)), "session")
	s := openStore(t, Config{Write: dsn, WriteConns: 4, ReadConns: 4})
	commitAll(t, s, put("a", "A"), length("a", 3))
	if rows, err := s.Snapshot(deadline(t), "", 10); err != nil || len(rows) != 1 || rows[0].Queue.Length != 3 {
		t.Errorf("the rows are %+v, %v", rows, err)
	}
	_, err := Inspect(deadline(t), dsn)
	check(t, err)

	dsn = startPooler(t, p.DSN(owner, newDatabase(t, p)), "transaction")
	_, opened := Open(deadline(t), Config{Write: dsn})
	_, inspected := Inspect(deadline(t), dsn)
	for _, err := range []error{opened, inspected} {
		if err == nil || !strings.Contains(err.Error(), "pool_mode = session") {
			t.Errorf("behind a pooler of transactions: %v", err)
		}
	}
}
