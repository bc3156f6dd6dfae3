package agent

import (
	"context"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/gauge"
	"github.com/shortline/shortline/regions"
)

var (
	descRole = gauge.Desc("shortline_db_role",
		"1 for the role that the region's PostgreSQL has: primary, standby, starting, rejoin or down.", "role")
	descPosition = gauge.Desc("shortline_db_position_bytes", "Position in the log: flushed on a primary, "+
		"received or replayed on a standby; not told while the server does not answer. "+
		"Only those of one epoch compare.")
	descEpoch     = gauge.Desc("shortline_db_epoch", "Epoch in the control row, as far as it is replayed here.")
	descStreaming = gauge.Desc("shortline_db_streaming",
		"1 while a standby receives the log from the region it follows.")
	descPaused = gauge.Desc("shortline_db_replay_paused", "1 while a standby replays nothing of what it receives.")
	descFenced = gauge.Desc("shortline_db_fenced",
		"1 while a primary takes no writes: read-only, or not confirmed since it was started.")
	descSync = gauge.Desc("shortline_db_sync_standbys",
		"Standbys of which any one has to confirm a commit on this primary; 0: none.")
	descStandby = gauge.Desc("shortline_db_standby_behind_bytes",
		"Log that this primary has flushed and a standby that streams from it has not, by the standby's region.",
		"of_region")
	descFree = gauge.Desc("shortline_db_disk_free_bytes",
		"Space left for the agent on the disk of PostgreSQL's data.")
	descSize = gauge.Desc("shortline_db_disk_bytes", "Size of the disk of PostgreSQL's data.")
)

// collectWithin is how long one scrape may take to hear from the database.
const collectWithin = 2 * time.Second

// StatusCollector reports a database's status, with any driver. data is a folder on its disk, or "" if the disk is on
// another machine.
func StatusCollector(db regions.Database, data string) prometheus.Collector {
	return gauge.New(func(out gauge.Out) { tellStatus(out, db, data) },
		descRole, descPosition, descEpoch, descStreaming, descPaused, descFenced, descSync, descStandby,
		descFree, descSize)
}

func tellStatus(out gauge.Out, db regions.Database, data string) {
	var disk syscall.Statfs_t
	if data != "" && syscall.Statfs(data, &disk) == nil {
		out.Set(descFree, float64(disk.Bavail)*float64(disk.Bsize))
		out.Set(descSize, float64(disk.Blocks)*float64(disk.Bsize))
	}
	ctx, cancel := context.WithTimeout(context.Background(), collectWithin)
	defer cancel()
	s, err := db.Status(ctx)
	if err != nil {
		s.Role = regions.RoleDown
	}
	for _, role := range []regions.Role{
		regions.RolePrimary, regions.RoleStandby, regions.RoleStarting, regions.RoleRejoin, regions.RoleDown,
	} {
		out.Flag(descRole, s.Role == role, string(role))
	}
	primary := s.Role == regions.RolePrimary
	out.Flag(descStreaming, s.Streaming)
	out.Flag(descPaused, s.Paused)
	out.Flag(descFenced, primary && (s.ReadOnly || s.Fenced))
	out.Set(descSync, float64(len(s.Sync)))
	out.Set(descEpoch, float64(s.Epoch))
	if s.Position > 0 {
		out.Set(descPosition, float64(s.Position))
	}
	for id, flushed := range s.Standbys {
		out.Set(descStandby, float64(max(s.Position, flushed)-flushed), string(id))
	}
}
