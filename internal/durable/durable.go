// Package durable replaces files atomically. A machine crash at any moment leaves the whole old file or the whole new
// one.
package durable

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// WriteFile creates or replaces a file, with mode 0600. If it returns nil, the file is on disk. After an error the old
// file stays, unless only the final sync of the folder failed. Callers must not write the same path concurrently.
func WriteFile(path string, data []byte) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncFolder(filepath.Dir(path))
}

// SyncFolder makes the names in a folder durable. It ignores EINVAL from file systems that cannot do that.
func SyncFolder(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = d.Sync(); errors.Is(err, syscall.EINVAL) {
		err = nil
	}
	return errors.Join(err, d.Close())
}
