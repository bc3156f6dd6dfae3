package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/storefile"
)

const (
	chunkRows    = 1000
	chunkBytes   = 1<<20 - 64<<10 // leaves room for one more row within 1 MiB
	chunksAtOnce = 3
	rejectsShown = 20
	notesShown   = 5
)

// chunk is the content of one request. Each row is one line of body.
type chunk struct {
	body []byte
	rows []sentRow
}

type sentRow struct {
	start int    // in body
	line  int    // of the file
	id    string // to keep two rows of one store in their order
	raw   []byte // the original text, kept for --rejects
}

// add appends a row. If again is set, it removes an earlier row of the same store, because only the last counts.
// replaced reports whether there was one.
func (c *chunk) add(row *storefile.Row, again bool) (replaced bool, err error) {
	id := strings.Clone(string(row.Store.ID)) // or it may keep the whole row in memory
	if again {
		if i := slices.IndexFunc(c.rows, func(r sentRow) bool { return r.id == id }); i >= 0 {
			c.remove(i)
			replaced = true
		}
	}
	c.rows = append(c.rows, sentRow{start: len(c.body), line: row.Line, id: id, raw: row.Raw})
	c.body, err = storefile.AppendNDJSON(c.body, &row.Store)
	return replaced, err
}

func (c *chunk) remove(i int) {
	end := len(c.body)
	if i+1 < len(c.rows) {
		end = c.rows[i+1].start
	}
	size := end - c.rows[i].start
	c.body = slices.Delete(c.body, c.rows[i].start, end)
	c.rows = slices.Delete(c.rows, i, i+1)
	for j := i; j < len(c.rows); j++ {
		c.rows[j].start -= size
	}
}

// importer sends the rows of one file to the server. One goroutine reads, and at most chunksAtOnce send. Rows of one
// store are applied in file order, because a chunk waits for any chunk in flight that shares a store with it.
type importer struct {
	app      *app
	in       *input
	rows     *storefile.Reader
	strict   bool
	rejects  *rejectsFile
	survey   storefile.Survey // owned by the reading goroutine
	good     int              // rows in survey
	client   *client.Client
	explain  func(error) error
	progress progress
	began    time.Time

	mu       sync.Mutex // guards what follows
	inFlight map[string]int
	counts   importCounts
	notes    int
	err      error // why it stops
}

// importCounts counts the rows so far by outcome.
type importCounts struct {
	imported, unchanged, rejected, unnamed int // unnamed: rejected by the server without saying which
	line                                   int // read up to here
}

// errStrict is the first bad row of a strict import.
type errStrict struct{ row *storefile.RowError }

func (e errStrict) Error() string { return e.row.Error() }

// run reads and sends everything. Whatever happens, it returns only after every request has ended.
func (im *importer) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	slots := make(chan struct{}, chunksAtOnce)
	var sending sync.WaitGroup
	send := func(c *chunk) {
		if !im.claim(ctx, slots, c) {
			return
		}
		sending.Go(func() {
			defer func() { im.release(c); <-slots }()
			if err := im.send(ctx, c); err != nil {
				im.fail(err)
				cancel()
			}
		})
	}
	readErr := im.readChunks(ctx, send)
	sending.Wait()
	if err := im.rejects.close(); err != nil {
		im.fail(err)
	}
	im.progress.close(readErr == nil && im.failure() == nil)
	return im.finish(readErr)
}

// readChunks cuts the rows into chunks and gives them to send. A strict import sends what came before the bad row.
func (im *importer) readChunks(ctx context.Context, send func(*chunk)) error {
	open := openChunks{send: send, inOrder: im.strict}
	for ctx.Err() == nil {
		row, err := im.rows.Next()
		var bad *storefile.RowError
		switch {
		case errors.Is(err, io.EOF):
			open.flush()
			return ctx.Err() // rows were dropped if it ended meanwhile
		case errors.As(err, &bad):
			im.at(bad.Line)
			if im.strict {
				open.flush()
				return errStrict{bad}
			}
			if err := im.reject(bad); err != nil {
				open.flush()
				return err
			}
			continue
		case err != nil:
			open.flush()
			if line := im.so().line; line > 0 {
				err = fmt.Errorf("after line %d: %w", line, err)
			}
			return err
		}
		im.at(row.Line)
		im.note(row)
		im.good++
		first := im.survey.Add(row)
		if first != 0 && im.strict {
			open.flush()
			fault := shortline.FieldError{Field: "id", Detail: fmt.Sprintf("line %d has the same one", first)}
			bad := storefile.RowError{Line: row.Line, ID: string(row.Store.ID), Faults: []shortline.FieldError{fault}}
			return errStrict{&bad}
		}
		c := open.chunkOf(string(row.Store.ID))
		replaced, err := c.add(&row, first != 0)
		if err != nil {
			return fmt.Errorf("line %d: %w", row.Line, err)
		}
		if replaced {
			im.replaced()
		}
		open.sendIfFull(c)
	}
	return ctx.Err()
}

// claim waits for a slot, and until no chunk in flight has a store of c. It is false when ctx ended first.
func (im *importer) claim(ctx context.Context, slots chan struct{}, c *chunk) bool {
	take := func() bool {
		select {
		case slots <- struct{}{}:
			return true
		case <-ctx.Done():
			return false
		}
	}
	if im.overlaps(c) { // rare: wait for all chunks in flight
		for i := range chunksAtOnce {
			if !take() {
				for range i {
					<-slots
				}
				return false
			}
		}
		for range chunksAtOnce - 1 {
			<-slots
		}
	} else if !take() {
		return false
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, r := range c.rows {
		im.inFlight[r.id]++
	}
	return true
}

func (im *importer) overlaps(c *chunk) bool {
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, r := range c.rows {
		if im.inFlight[r.id] > 0 {
			return true
		}
	}
	return false
}

func (im *importer) release(c *chunk) {
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, r := range c.rows {
		if im.inFlight[r.id]--; im.inFlight[r.id] <= 0 {
			delete(im.inFlight, r.id)
		}
	}
}

// send sends one chunk and counts the outcomes.
func (im *importer) send(ctx context.Context, c *chunk) error {
	answer, err := im.client.ImportBytes(ctx, client.NDJSON, c.body)
	if err != nil {
		return im.explain(err)
	}
	taken := answer.Created + answer.Updated + answer.Unchanged
	if taken+answer.Rejected != len(c.rows) {
		return fmt.Errorf("the server answered for %d rows of %d that were sent; is it of another version?",
			taken+answer.Rejected, len(c.rows))
	}
	im.mu.Lock()
	im.counts.imported += answer.Created + answer.Updated
	im.counts.unchanged += answer.Unchanged
	im.counts.unnamed += max(0, answer.Rejected-len(answer.Errors))
	im.mu.Unlock()
	for _, e := range answer.Errors {
		row := c.row(e.Line)
		bad := &storefile.RowError{Line: row.line, ID: e.ID, Faults: e.Errors, Raw: row.raw}
		if im.strict {
			return errStrict{bad}
		}
		if err := im.reject(bad); err != nil {
			return err
		}
	}
	im.show()
	return nil
}

// row returns the row on a line of the body, counted from 1. It returns the first row if line is out of range.
func (c *chunk) row(line int) sentRow {
	if line < 1 || line > len(c.rows) {
		return c.rows[0]
	}
	return c.rows[line-1]
}

func (im *importer) at(line int) {
	im.mu.Lock()
	im.counts.line = max(im.counts.line, line)
	im.mu.Unlock()
}

// replaced counts a row that was not sent, because a later one of the same store takes its place.
func (im *importer) replaced() {
	im.mu.Lock()
	im.counts.unchanged++
	im.mu.Unlock()
}

// so returns the counts so far.
func (im *importer) so() importCounts {
	im.mu.Lock()
	defer im.mu.Unlock()
	return im.counts
}

// show updates the progress display.
func (im *importer) show() {
	so := im.so()
	im.progress.update(im.in.read.Load(), so.imported+so.unchanged+so.rejected+so.unnamed)
}

// reject counts a bad row, shows it if it is one of the first, and keeps it in the file of --rejects.
func (im *importer) reject(bad *storefile.RowError) error {
	im.mu.Lock()
	im.counts.rejected++
	n := im.counts.rejected
	err := im.rejects.add(bad)
	im.mu.Unlock()
	if n <= rejectsShown {
		im.progress.say(bad.Error())
	}
	return err
}

// note prints what the reader changed in a row, for the first few such rows.
func (im *importer) note(row storefile.Row) {
	if len(row.Notes) == 0 {
		return
	}
	im.mu.Lock()
	im.notes++
	n := im.notes
	im.mu.Unlock()
	if n > notesShown {
		return
	}
	for _, f := range row.Notes {
		im.progress.say(fmt.Sprintf("line %d: note: %s: %s", row.Line, f.Field, f.Detail))
	}
}

// fail keeps the first reason to stop.
func (im *importer) fail(err error) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.err == nil {
		im.err = err
	}
}

func (im *importer) failure() error {
	im.mu.Lock()
	defer im.mu.Unlock()
	return im.err
}
