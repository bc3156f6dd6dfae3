package planet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/shortline/shortline/internal/launch"
)

// backup is where Backup puts a copy, beside the data folder.
func (d *Database) backup() string { return filepath.Join(d.dir, "backup") }

// Backup copies another region's running server into d's backup folder, for Restore.
func (d *Database) Backup(ctx context.Context, of *Database) error {
	tools, err := launch.FindPostgres("")
	if err != nil {
		return err
	}
	if err := errors.Join(os.Mkdir(d.backup(), 0o700), tools.Own(d.backup())); err != nil {
		return err
	}
	cmd := tools.Command("pg_basebackup", "-D", d.backup(), "-d", of.DSN("shortline_replicator", database),
		"--checkpoint=fast", "--no-password")
	if err := run(ctx, cmd, newOutput("", nil)); err != nil {
		_ = os.RemoveAll(d.backup())
		return fmt.Errorf("back up the server of %s: %w", of.region.ID, err)
	}
	return nil
}

// Restore replaces a stopped server's data with the backup. It returns the folder that now holds the old data.
func (d *Database) Restore() (before string, err error) {
	before = d.Data() + ".before"
	return before, errors.Join(os.Rename(d.Data(), before), os.Rename(d.backup(), d.Data()))
}

// Revert swaps a stopped server's data with the backup.
func (d *Database) Revert() error {
	before, err := d.Restore()
	if err != nil {
		return err
	}
	return os.Rename(before, d.backup())
}

// Wipe removes all files of a stopped database, including its agent's state.
func (d *Database) Wipe() error {
	all, err := os.ReadDir(d.dir)
	for _, entry := range all {
		err = errors.Join(err, os.RemoveAll(filepath.Join(d.dir, entry.Name())))
	}
	return err
}
