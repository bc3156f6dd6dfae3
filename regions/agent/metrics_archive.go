package agent

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/internal/gauge"
)

var (
	descArchived = gauge.Desc("shortline_db_archived_timestamp_seconds", "When this server last archived a part of "+
		"its log; 0: never, as far as it knows. Only a primary does, where archive_mode is on.")
	descFailures = gauge.Desc("shortline_db_archive_failures_total",
		"Attempts to archive a part of the log that failed.")
	descBackup = gauge.Desc("shortline_db_backup_timestamp_seconds", "When the last base backup of this server "+
		"ended, or the last copy for a standby; 0: none is known. Known only where the log is archived.")
)

// sqlArchiving finds the last backup by the file that PostgreSQL keeps beside the WAL until the next backup.
const sqlArchiving = `SELECT coalesce(extract(epoch FROM last_archived_time), 0)::float8, failed_count::float8,
	(SELECT coalesce(extract(epoch FROM max(modification)), 0)::float8 FROM pg_ls_waldir() WHERE name LIKE '%.backup')
	FROM pg_stat_archiver`

// tellArchiving reports on WAL archiving and backups. It reports nothing while the server does not answer.
func (a *Agent) tellArchiving(out gauge.Out) {
	if p := a.server.Load(); !p.running() || p.safe || a.job.Load() != nil {
		return // like Status, do not connect while the database is being created or copied
	}
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	conn, err := a.open(ctx)
	if err != nil {
		return // shortline_db_role reports it
	}
	defer hangUp(conn)
	var archived, failures, backup float64
	if err := conn.QueryRow(ctx, sqlArchiving).Scan(&archived, &failures, &backup); err != nil {
		a.cfg.Log.Debug("how the log is archived cannot be read", "err", err)
		return
	}
	out.Set(descArchived, archived)
	out <- prometheus.MustNewConstMetric(descFailures, prometheus.CounterValue, failures)
	out.Set(descBackup, backup)
}
