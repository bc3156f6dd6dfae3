package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/jackc/pgx/v5"

	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// A standby cannot replay the log of another major version. So the primary's folder is upgraded (see Upgrade), and the
// standbys copy it. To PostgreSQL the upgraded folder is a new database system, and an agent never follows a foreign
// one. A file in the folder therefore names the system that it continues.

// ancestorFile holds an ancestor. Copies of the data folder take it along.
const ancestorFile = "shortline.upgraded"

// ancestor is the database that a data folder was upgraded from. The zero value says that there is none.
type ancestor struct {
	System   string      `json:"system"`
	Timeline uint32      `json:"timeline"`
	End      regions.LSN `json:"end"` // its log ended here or a few bytes before
}

// ownAncestor reads this data folder's ancestor. An unreadable file means that there is none.
func (a *Agent) ownAncestor() (from ancestor) {
	text, err := os.ReadFile(filepath.Join(a.cfg.Data, ancestorFile))
	if err != nil || json.Unmarshal(text, &from) != nil {
		return ancestor{}
	}
	return from
}

// foreign tells whether a server belongs to another database system than the one that the agent remembers.
func (a *Agent) foreign(u upstream) bool {
	own := a.mem().get().System
	return own != "" && u.system != own
}

// readPeer is like readUpstream, but also reads the ancestor of a foreign server.
func (a *Agent) readPeer(ctx context.Context, conn *pgx.Conn) (upstream, error) {
	u, err := readUpstream(ctx, conn)
	if err != nil || !a.foreign(u) {
		return u, err
	}
	var text []byte
	err = conn.QueryRow(ctx, "SELECT pg_read_binary_file($1, 0, 4096, true)", ancestorFile).Scan(&text)
	if err == nil && text != nil {
		err = json.Unmarshal(text, &u.ancestor)
	}
	return u, err
}

// continues tells whether the server belongs to a database system, or was upgraded from it.
func (u upstream) continues(system string) bool {
	return u.system == system || u.ancestor.System == system
}

// followUpgraded begins to copy a primary that was upgraded. If it refuses, this server goes on as it is, and its
// status says why. The caller holds busy.
func (a *Agent) followUpgraded(ctx context.Context, u upstream, primary regions.ID, epoch uint64) (err error) {
	defer func() { a.trouble.set(err) }()
	if _, err := a.toolsOf(u, primary); err != nil {
		return err
	}
	here, err := a.freshStatus(ctx)
	if err != nil {
		return err
	}
	if here.Timeline == u.ancestor.Timeline && here.Position > u.ancestor.End {
		return fmt.Errorf("%s was upgraded from an older copy: its log ended at %s, and this server has it up to %s",
			primary, u.ancestor.End, here.Position)
	}
	return a.beginRejoin(rejoin{Primary: primary, Epoch: epoch, Copy: true})
}

// toolsOf are the programs that can copy a peer's server and run the copy.
func (a *Agent) toolsOf(u upstream, peer regions.ID) (tools, error) {
	programs, err := a.tools.Of(u.major)
	if err != nil {
		return tools{}, fmt.Errorf("%s runs PostgreSQL %d: %w", peer, u.major, err)
	}
	return tools{programs}, nil
}

// otherMajor tells whether a data folder exists and has another major version than the peer.
func (a *Agent) otherMajor(u upstream) bool {
	own := launch.DataVersion(a.cfg.Data)
	return own != 0 && own != u.major
}

// retired returns a free name for a data folder that another version replaces: data.15, then data.15.2 and so on.
func retired(data string) string {
	first := fmt.Sprintf("%s.%d", data, launch.DataVersion(data))
	for name, n := first, 2; ; name, n = fmt.Sprintf("%s.%d", first, n), n+1 {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}
