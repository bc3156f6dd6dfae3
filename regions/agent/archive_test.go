package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// The metrics show that WAL archiving fails, that it works again, and that a backup has ended.
func TestArchivingIsTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	id, registry := w.ids[0], prometheus.NewRegistry()
	mended := filepath.Join(w.dir, "mended")
	w.start(id, func(c *Config) {
		c.Registerer = registry
		c.Settings["archive_mode"], c.Settings["archive_command"] = "on", "test -e "+mended
	})
	w.await(id, "primary", isPrimary)
	told := func(name string) float64 {
		families, err := registry.Gather()
		check(t, err)
		for _, f := range families {
			if f.GetName() == name {
				return f.GetMetric()[0].GetGauge().GetValue() + f.GetMetric()[0].GetCounter().GetValue()
			}
		}
		return -1
	}
	w.exec(id, "SELECT pg_switch_wal()")
	eventually(t, "a failure is told", func() bool { return told("shortline_db_archive_failures_total") > 0 })
	if archived, backup := told("shortline_db_archived_timestamp_seconds"),
		told("shortline_db_backup_timestamp_seconds"); archived != 0 || backup != 0 {
		t.Errorf("archived at %v, backed up at %v, and neither was", archived, backup)
	}
	check(t, os.WriteFile(mended, nil, 0o644))
	w.exec(id, "SELECT pg_backup_start('a test', true); SELECT pg_backup_stop(false)")
	eventually(t, "the log and the backup are told", func() bool {
		return told("shortline_db_archived_timestamp_seconds") > 1e9 &&
			told("shortline_db_backup_timestamp_seconds") > 1e9
	})
}
