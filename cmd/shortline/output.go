package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// outputFile is a file that a command writes. It has a temporary name until it is complete. So other programs never see
// half of it, and the old file stays readable meanwhile. A special file, such as a pipe, is written directly. Errors
// name the file.
type outputFile struct {
	name   string
	file   *os.File
	target string // the final name; "" if the file is written directly
}

func createOutput(name string) (*outputFile, error) {
	out := &outputFile{name: name}
	target, err := filepath.EvalSymlinks(name)
	if err != nil {
		target = name // it does not exist yet
	}
	perm := fs.FileMode(0o666)
	info, err := os.Stat(name)
	switch {
	case err == nil && info.IsDir():
		return nil, fmt.Errorf("%s is a folder; name a file", name)
	case err == nil && (!info.Mode().IsRegular() || strings.HasPrefix(name, "/dev/")):
		out.file, err = os.OpenFile(name, os.O_WRONLY, 0)
		return out, out.explain(err)
	case err == nil:
		perm = info.Mode().Perm()
		old, err := os.OpenFile(target, os.O_WRONLY, 0) // replacing a file needs permission to write it
		if err != nil {
			return nil, out.explain(err)
		}
		_ = old.Close() // nothing was written
	}
	out.target = target
	part := fmt.Sprintf("%s.%d.part", target, os.Getpid())
	out.file, err = os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	return out, out.explain(err)
}

func (o *outputFile) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("write %s: %w", o.name, plainPathError(err))
}

func (o *outputFile) Write(b []byte) (int, error) {
	n, err := o.file.Write(b)
	return n, o.explain(err)
}

// close renames the file to its target if whole is true. Otherwise it removes the file, and an older target stays.
func (o *outputFile) close(whole bool) error {
	if o.target == "" {
		return o.explain(o.file.Close())
	}
	var err error
	if whole {
		err = o.file.Sync()
	}
	err = errors.Join(err, o.file.Close())
	if whole && err == nil {
		err = os.Rename(o.file.Name(), o.target)
	}
	if !whole || err != nil {
		_ = os.Remove(o.file.Name()) // best effort: err matters more
	}
	return o.explain(err)
}
