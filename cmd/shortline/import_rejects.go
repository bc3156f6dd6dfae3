package main

import (
	"bufio"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/shortline/shortline/storefile"
)

// rejectsFile is the file of --rejects; nil writes nothing.
type rejectsFile struct {
	file *outputFile
	buf  *bufio.Writer
	rows *storefile.Rejects
	err  error // the first one: nothing is written after it
}

func createRejects(name string, from *storefile.Reader) (*rejectsFile, error) {
	if name == "" {
		return nil, nil
	}
	r := &rejectsFile{}
	if r.file, r.err = createOutput(name); r.err == nil {
		ending := strings.ToLower(filepath.Ext(name))
		r.buf = bufio.NewWriter(r.file)
		r.rows = storefile.NewRejects(r.buf, from, ending == ".ndjson" || ending == ".jsonl")
	}
	return r, r.explain(r.err)
}

func (r *rejectsFile) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--rejects: %w", err)
}

func (r *rejectsFile) add(bad *storefile.RowError) error {
	if r == nil {
		return nil
	}
	if r.err == nil {
		r.err = r.rows.Add(bad)
	}
	return r.explain(r.err)
}

// close gives the file its final name. If the import ended early, the file has the rows rejected so far.
func (r *rejectsFile) close() error {
	if r == nil {
		return nil
	}
	err := r.err
	if err == nil {
		err = r.rows.Close()
	}
	if err == nil {
		err = r.buf.Flush()
	}
	if closeErr := r.file.close(err == nil); err == nil {
		err = closeErr
	}
	return r.explain(err)
}
