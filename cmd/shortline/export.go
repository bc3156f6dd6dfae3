package main

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/storefile"
)

func newExportCommand(a *app) *cobra.Command {
	var format string
	var query client.ListQuery
	var since sinceFlag
	cmd := &cobra.Command{
		Use:   "export [FILE]",
		Short: "write the stores into a CSV, GeoJSON or NDJSON file",
		Long: `Writes the stores that pass all filters to FILE, or to stdout. The extension of
FILE sets the format. Add .gz to compress it.

You can edit the file and import it again. In CSV, text that looks like a
formula (such as a phone number with +) gets a leading '. "shortline import"
removes it.`,
		Example: `  shortline export stores.csv
  shortline export wifi.geojson --tag wifi --bbox 5.9,45.8,10.5,47.8
  shortline export --format ndjson | jq -r .name`,
		Args: cobra.MaximumNArgs(1),
	}
	flags := cmd.Flags()
	flags.StringVar(&format, "format", "", "csv, geojson or ndjson (default: by file extension; csv on stdout)")
	flags.StringVar(&query.Brand, "brand", "", "only stores of this `brand`")
	flags.StringArrayVar(&query.Tags, "tag", nil, "only stores with this `tag`; repeatable")
	flags.StringVar(&query.Box, "bbox", "", "only stores within `west,south,east,north` in degrees")
	flags.Var(&since, "changed-since", "only stores changed after this `time`, such as 2026-01-31 or 24h")
	to := newTarget(a, flags, true)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := strings.Join(args, "")
		kind, err := exportKindOf(name, format)
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		query.ChangedSince = since.Time
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		e := &exporter{app: a, client: c, query: query, kind: kind}
		if name == "" || name == "-" {
			err = e.write(cmd.Context(), a.stdout, nil)
		} else {
			err = e.toFile(cmd.Context(), name)
		}
		if err != nil {
			return fmt.Errorf("export: %w", to.explain(err))
		}
		return nil
	}
	return cmd
}

// exportKind is how a file is written.
type exportKind struct {
	format    storefile.Format
	separator string // of a CSV; "" is a comma
	packed    bool
}

// exportKindOf tells how to write a file of this name.
func exportKindOf(name, format string) (k exportKind, err error) {
	base := strings.ToLower(name)
	base, k.packed = strings.CutSuffix(base, ".gz")
	ending := strings.TrimPrefix(filepath.Ext(base), ".")
	if name == "" || name == "-" {
		ending = "csv"
	}
	switch cmp.Or(strings.ToLower(format), ending) {
	case "csv":
		k.format = storefile.CSV
	case "tsv":
		k.format, k.separator = storefile.CSV, "\t"
	case "ndjson", "jsonl":
		k.format = storefile.NDJSON
	case "geojson", "json":
		k.format = storefile.GeoJSON
	case "xlsx", "xls":
		return k, errors.New("a workbook is read, not written: write a .csv, which Excel opens")
	default:
		if format != "" {
			return k, fmt.Errorf("--format %q is not csv, geojson or ndjson", format)
		}
		return k, fmt.Errorf("%s does not tell its format; say --format csv, geojson or ndjson", name)
	}
	return k, nil
}

// sinceFlag is a point in time, given as a timestamp, a date or a duration before now.
type sinceFlag struct{ time.Time }

func (s *sinceFlag) Type() string { return "time" }

func (s *sinceFlag) String() string {
	if s.IsZero() {
		return ""
	}
	return s.Format(time.RFC3339)
}

func (s *sinceFlag) Set(text string) error {
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			s.Time = t
			return nil
		}
	}
	past, err := time.ParseDuration(text)
	if err != nil || past <= 0 {
		return errors.New("must be a time such as 2026-01-31T18:30:00Z, a day, or how long ago, such as 24h")
	}
	s.Time = time.Now().Add(-past)
	return nil
}

// exporter writes the stores of one list.
type exporter struct {
	app     *app
	client  *client.Client
	query   client.ListQuery
	kind    exportKind
	stores  int
	deleted int
	next    time.Time // for the next --changed-since
}

// toFile writes a file, which gets its final name only when it is complete.
func (e *exporter) toFile(ctx context.Context, name string) error {
	file, err := createOutput(name)
	if err != nil {
		return err
	}
	progress := e.app.newProgress(&input{})
	err = e.write(ctx, file, progress)
	if closeErr := file.close(err == nil); err == nil {
		err = closeErr
	}
	progress.close(err == nil)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(e.app.stdout, "exported %d stores to %s\n", e.stores, printable(name))
	if !e.query.ChangedSince.IsZero() {
		next := e.next.Format(time.RFC3339)
		_, _ = fmt.Fprintf(e.app.stderr, "for what changes from now on: --changed-since %s\n", next)
	}
	return err
}

// write writes the stores to w, page by page.
func (e *exporter) write(ctx context.Context, w io.Writer, progress progress) error {
	if e.kind.packed {
		packed := gzip.NewWriter(w)
		if err := e.writePlain(ctx, packed, progress); err != nil {
			return err
		}
		return packed.Close()
	}
	return e.writePlain(ctx, w, progress)
}

func (e *exporter) writePlain(ctx context.Context, w io.Writer, progress progress) error {
	out, err := storefile.NewWriter(w, e.kind.format, e.kind.separator)
	if err != nil {
		return err
	}
	e.query.Limit = 1000
	for page, err := range e.client.ListAll(ctx, e.query) {
		if err != nil {
			return err
		}
		if e.next.IsZero() {
			e.next = page.NextChangedSince
		}
		for i := range page.Stores {
			if err := out.Write(&page.Stores[i]); err != nil {
				return err
			}
		}
		e.stores += len(page.Stores)
		e.deleted += len(page.Deleted)
		if progress != nil {
			progress.update(0, e.stores)
		}
	}
	if e.deleted > 0 {
		_, _ = fmt.Fprintf(e.app.stderr, "%d stores were deleted since; no file of stores can tell that\n", e.deleted)
	}
	return out.Close()
}
