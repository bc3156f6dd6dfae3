package main

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/memory"
	"github.com/shortline/shortline/storefile"
)

// importOptions are the flags of import.
type importOptions struct {
	format, sheet, rejects string
	columns, idFrom        []string
	strict, dryRun         bool
}

func newImportCommand(a *app) *cobra.Command {
	var o importOptions
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "load stores from a spreadsheet, CSV, GeoJSON, JSON or KML",
		Long: `Loads stores through the API. FILE may be compressed with gzip; "-" is stdin.

Columns are found by their usual names, such as lat or latitude, and id or
"store number". --dry-run shows what is found, and --map names other columns.

A bad row is reported with its line number and skipped. The exit code is still
0, unless you give --strict. An import is safe to repeat: identical stores count
as unchanged, and stores that are not in the file stay as they are.

Fields for --map and --id-from: ` + strings.Join(storefile.Fields(), ", "),
		Example: `  shortline import stores.csv --dry-run
  shortline import stores.xlsx --map id=Filiale --map name=Bezeichnung
  shortline import stores.csv --rejects mend.csv
  curl -s https://example.com/stores.geojson | shortline import -`,
		Args: cobra.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.format, "format", "",
		"`format`, if it is not detected: "+strings.Join(as[string](storefile.Formats()), ", "))
	flags.StringVar(&o.sheet, "sheet", "", "sheet `name` or number (default: the first with a table)")
	flags.StringArrayVar(&o.columns, "map", nil, "read a field from another column, as `field=column`; repeatable")
	flags.StringSliceVar(&o.idFrom, "id-from", nil, "build missing ids from these `fields`, such as name,postcode")
	flags.BoolVar(&o.strict, "strict", false, "fail at the first bad row or duplicate id; earlier rows stay")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show the columns and send nothing")
	flags.StringVar(&o.rejects, "rejects", "",
		"`file` for rejected rows and reasons; an .ndjson file has line, id, errors and row")
	to := newTarget(a, flags, true)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		memory.CollectAfter(6 << 20) // an import allocates many short-lived rows
		read, err := o.readOptions(args[0])
		if err != nil {
			return usagef(cmd, "%w", err)
		}
		c, err := to.client(func(cfg *client.Config) {
			cfg.Timeout = time.Minute // a busy server is slow with a thousand rows
			cfg.Attempts = 8          // and may restart meanwhile
		})
		if err != nil {
			return err
		}
		if err := a.importFile(cmd.Context(), args[0], read, o, c, to); err != nil {
			return fmt.Errorf("import %s: %w", args[0], err)
		}
		return nil
	}
	return cmd
}

// readOptions says how to read the file. An error means wrong usage.
func (o importOptions) readOptions(name string) (storefile.Options, error) {
	read := storefile.Options{Sheet: o.sheet, IDFrom: o.idFrom, KeepRaw: o.rejects != ""}
	var err error
	read.Format, _ = storefile.FormatOf(name)
	if o.format != "" {
		if read.Format, err = storefile.ParseFormat(o.format); err != nil {
			return read, fmt.Errorf("--format: %w", err)
		}
	}
	for i, field := range o.idFrom {
		if read.IDFrom[i], err = knownField("--id-from", strings.TrimSpace(field)); err != nil {
			return read, err
		}
	}
	for _, m := range o.columns {
		field, column, ok := strings.Cut(m, "=")
		if !ok {
			return read, fmt.Errorf("--map %q is not of the form field=column", m)
		}
		if field, err = knownField("--map", strings.TrimSpace(field)); err != nil {
			return read, err
		}
		if before, twice := read.Columns[field]; twice {
			return read, fmt.Errorf("--map names two columns for %s: %q and %q", field, before, column)
		}
		if read.Columns == nil {
			read.Columns = map[string]string{}
		}
		read.Columns[field] = column
	}
	return read, nil
}

// knownField returns the field, or says which one was meant.
func knownField(flag, field string) (string, error) {
	if slices.Contains(storefile.Fields(), field) {
		return field, nil
	}
	hint := "fields are " + strings.Join(storefile.Fields(), ", ")
	if near := nearest(field, storefile.Fields()); near != "" {
		hint = fmt.Sprintf("did you mean %q?", near)
	}
	return "", fmt.Errorf("%s: there is no field %q; %s", flag, field, hint)
}

// importFile reads the file and sends its rows, or only reads it.
func (a *app) importFile(
	ctx context.Context, name string, read storefile.Options, o importOptions, c *client.Client, to *target,
) error {
	in, err := a.openInput(ctx, name)
	if err != nil {
		return err
	}
	defer in.Close()
	rows, err := storefile.NewReader(in, read)
	if err != nil {
		return err
	}
	if !o.dryRun {
		// Fail early if the server is unreachable.
		var unreachable *client.UnreachableError
		if err := quick(c, to).Healthy(ctx); errors.As(err, &unreachable) {
			return to.explain(err)
		}
	}
	rejects, err := createRejects(o.rejects, rows)
	if err != nil {
		return err
	}
	im := &importer{app: a, in: in, rows: rows, strict: o.strict, rejects: rejects, client: c, explain: to.explain,
		progress: a.newProgress(in), began: time.Now(), inFlight: map[string]int{}}
	if o.dryRun {
		return im.dryRun(ctx)
	}
	return im.run(ctx)
}

// quick is a client like c that gives up sooner.
func quick(c *client.Client, to *target) *client.Client {
	fast, err := to.client(func(cfg *client.Config) { cfg.Attempts, cfg.Timeout = 2, 5*time.Second })
	if err != nil {
		return c
	}
	return fast
}

// input reads a file, decompresses it, and counts the file's bytes.
type input struct {
	io.Reader
	file io.Closer
	size int64 // 0: not known
	read atomic.Int64
}

func (in *input) Close() {
	if in.file != nil {
		_ = in.file.Close() // it was only read
	}
}

// counted counts what is read from r.
type counted struct {
	r io.Reader
	n *atomic.Int64
}

func (c counted) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.n.Add(int64(n))
	return n, err
}

// openInput opens a file, or stdin for "-". It detects gzip by the first bytes, not by the name.
func (a *app) openInput(ctx context.Context, name string) (*input, error) {
	in := &input{}
	var source io.Reader = &interruptible{ctx: ctx, r: a.stdin}
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, plainPathError(err)
		}
		in.file, source = f, f
		info, err := f.Stat()
		switch {
		case err != nil:
			in.Close()
			return nil, plainPathError(err)
		case info.IsDir():
			in.Close()
			return nil, errors.New("is a folder; name a file")
		case info.Mode().IsRegular():
			in.size = info.Size()
		}
	}
	buffered := bufio.NewReaderSize(counted{source, &in.read}, 256<<10)
	in.Reader = buffered
	if head, err := buffered.Peek(2); err == nil && head[0] == 0x1f && head[1] == 0x8b {
		unpacked, err := gzip.NewReader(buffered)
		if err != nil {
			in.Close()
			return nil, fmt.Errorf("unpack: %w", err)
		}
		in.Reader = unpacked
	}
	return in, nil
}

// interruptible wraps a reader that may block forever, and returns when ctx ends. A pending read is then abandoned. It
// ends with the program at the latest.
type interruptible struct {
	ctx   context.Context
	r     io.Reader
	ended error
	buf   []byte
}

func (i *interruptible) Read(b []byte) (int, error) {
	if i.ended != nil {
		return 0, i.ended
	}
	if i.buf == nil {
		i.buf = make([]byte, 64<<10)
	}
	var n int
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		n, err = i.r.Read(i.buf[:min(len(b), len(i.buf))])
	}()
	select {
	case <-done:
		return copy(b, i.buf[:n]), err
	case <-i.ctx.Done():
		i.ended = i.ctx.Err()
		return 0, i.ended
	}
}

// plainPathError leaves out the path, which the message has already.
func plainPathError(err error) error {
	var path *os.PathError
	if errors.As(err, &path) {
		return path.Err
	}
	return err
}
