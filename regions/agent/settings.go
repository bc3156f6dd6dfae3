package agent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/internal/launch"
	"github.com/shortline/shortline/regions"
)

// Files in the data folder.
const (
	ownConf       = "shortline.conf" // our settings; postgresql.conf includes it
	autoConf      = "postgresql.auto.conf"
	standbySignal = "standby.signal"
	nobody        = "shortline_nobody" // a standby that does not exist, so commits wait for it forever
	conninfo      = "primary_conninfo"
	slotName      = "primary_slot_name"
	syncNames     = "synchronous_standby_names"
	readOnly      = "default_transaction_read_only"
)

// access is the pg_hba.conf. Anybody who may enter the socket's folder can log in with any role. Everybody else needs a
// password, and can never be the superuser.
const access = `# type  database         user      address  method
local   all              all                trust
local   replication      all                trust
host    all,replication  postgres  all      reject
host    replication      all       all      scram-sha-256
host    all              all       all      scram-sha-256
`

// writeSettings brings the files in the data folder in line with the configuration and the role. The server must be
// down.
func (a *Agent) writeSettings(safe bool) error {
	if err := a.writeData(ownConf, launch.Settings(a.cfg.Settings)); err != nil {
		return err
	}
	main, err := os.ReadFile(filepath.Join(a.cfg.Data, "postgresql.conf"))
	if err != nil {
		return err
	}
	if include := "include '" + ownConf + "'"; !strings.Contains(string(main), include) {
		if err := a.writeData("postgresql.conf", string(main)+"\n"+include+"\n"); err != nil {
			return err
		}
	}
	if err := a.forgetRestore(); err != nil {
		return err
	}
	m := a.mem().get()
	change := map[string]string{conninfo: "", slotName: ""}
	switch {
	case !a.isStandby():
		if !m.Confirmed && !safe {
			change[readOnly], change[syncNames] = "on", nobody
		}
	case m.Role == regions.RoleStandby && m.Upstream != "":
		change[conninfo], change[slotName] = a.conninfo(m.Upstream), regionSlot(a.cfg.Region)
	}
	return a.editAuto(change)
}

// isStandby tells whether the server is, or would start as, a standby.
func (a *Agent) isStandby() bool {
	_, err := os.Stat(filepath.Join(a.cfg.Data, standbySignal))
	return err == nil
}

// writeData replaces a file in the data folder, durably.
func (a *Agent) writeData(name, text string) error {
	path := filepath.Join(a.cfg.Data, name)
	if err := durable.WriteFile(path, []byte(text)); err != nil {
		return err
	}
	return a.tools.Own(path)
}

// forgetRestore removes from a standby the settings that a restore leaves behind, and that copies inherit. With a
// recovery target, the standby would stop there and be promoted. With restore_command it would read the archive, so its
// position would not be final after a detach, and it could get WAL that its primary never sent.
func (a *Agent) forgetRestore() error {
	old, err := os.ReadFile(filepath.Join(a.cfg.Data, autoConf))
	if os.IsNotExist(err) || err == nil && !a.isStandby() {
		return nil
	}
	if err != nil {
		return err
	}
	left := ""
	for line := range strings.Lines(string(old)) {
		text := strings.TrimSpace(line)
		if !strings.HasPrefix(text, "recovery_target") && !strings.HasPrefix(text, "restore_command") {
			left += line
		}
	}
	if left == string(old) {
		return nil
	}
	return a.writeData(autoConf, left)
}

// editAuto changes settings in ALTER SYSTEM's file, and keeps the others.
func (a *Agent) editAuto(change map[string]string) error {
	old, err := os.ReadFile(filepath.Join(a.cfg.Data, autoConf))
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	return a.writeData(autoConf, editedAuto(string(old), change))
}

func editedAuto(old string, change map[string]string) string {
	return withoutSettings(old, change) + launch.Lines(change)
}

// withoutSettings returns old without the settings that are keys of change.
func withoutSettings(old string, change map[string]string) string {
	var b strings.Builder
	for line := range strings.Lines(old) {
		name, _, _ := strings.Cut(line, "=")
		if _, changed := change[strings.TrimSpace(name)]; !changed {
			b.WriteString(strings.TrimRight(line, "\n") + "\n")
		}
	}
	return b.String()
}

// conninfo is the connection string with which the server, or one of its tools, reaches a peer's server.
func (a *Agent) conninfo(peer regions.ID) string {
	host, port, _ := splitAddr(a.cfg.Peers[peer])
	return fmt.Sprintf("host=%s port=%s user=%s passfile=%s dbname=%s application_name=%s sslmode=%s connect_timeout=2",
		launch.QuoteConninfo(host), port, RoleReplicator, launch.QuoteConninfo(a.passFile()), a.cfg.Database,
		a.cfg.Region, a.cfg.SSLMode)
}

// source is conninfo with keepalives (in seconds), for a program that copies from a peer. A dead machine sends nothing.
// Without keepalives, a program that only reads would wait for the system's limit of two hours.
func (a *Agent) source(peer regions.ID) string {
	return a.conninfo(peer) + " keepalives_idle=10 keepalives_interval=5 keepalives_count=4"
}

// regionSlot returns the name of a region's slot. It replaces dashes with underscores, because slot names allow no
// dashes.
func regionSlot(id regions.ID) string { return strings.ReplaceAll(string(id), "-", "_") }

// syncSetting is the setting with which any one of the standbys has to confirm a commit.
func syncSetting(ids []regions.ID) string {
	if len(ids) == 0 {
		return ""
	}
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = `"` + string(id) + `"`
	}
	return "ANY 1 (" + strings.Join(names, ", ") + ")"
}

// parseSync is the inverse of syncSetting. ok is false for a setting of another form.
func parseSync(text string) (ids []regions.ID, ok bool) {
	if text == "" {
		return nil, true
	}
	list, found := strings.CutPrefix(text, "ANY 1 (")
	if !found {
		return nil, false
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(list, ")"), ",") {
		ids = append(ids, regions.ID(strings.Trim(strings.TrimSpace(name), `"`)))
	}
	return ids, true
}

// sockets returns the folder of the server's socket. It is in Dir, unless that path is too long for a socket.
func (a *Agent) sockets() string {
	dir, err := filepath.Abs(filepath.Join(a.cfg.Dir, "run"))
	if err == nil && len(dir) <= 85 {
		return dir
	}
	sum := sha256.Sum256([]byte(dir))
	return filepath.Join(os.TempDir(), "shortline-db-"+hex.EncodeToString(sum[:8]))
}

func splitAddr(addr string) (host, port string, err error) { return net.SplitHostPort(addr) }

// quoteLiteral is for SQL.
func quoteLiteral(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
