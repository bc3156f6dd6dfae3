package edge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/storefile"
)

const (
	// importChunk is how many rows an import commits at a time: a longer transaction would hold up everyone's writes.
	importChunk = 500
	// maxImportErrors is how many rejected rows a response lists. The rest are only counted.
	maxImportErrors = 1000
	// maxImportNotes is how many altered rows a response lists.
	maxImportNotes = 100
	// importPatience is how long an import may receive no data, and how long a chunk may take to commit.
	importPatience = 30 * time.Second
)

// ImportAnswer counts the rows of an import by outcome.
type ImportAnswer struct {
	Imported  int `json:"imported" doc:"Rows that made or changed a store: created + updated"`
	Created   int `json:"created" doc:"Rows that made a store"`
	Updated   int `json:"updated" doc:"Rows that changed a store"`
	Unchanged int `json:"unchanged" doc:"Rows whose store was there already, the same in every field"`
	Rejected  int `json:"rejected" doc:"Invalid rows. They do not stop the others"`
	// Errors names the first rejected rows.
	Errors          []ImportError `json:"errors" doc:"The first 1,000 rejected rows"`
	ErrorsTruncated bool          `json:"errors_truncated" doc:"Whether there were more"`

	Format   storefile.Format    `json:"format" doc:"The format in which the body was read"`
	Ignored  []string            `json:"ignored" doc:"Columns or properties that were not read"`
	IDFrom   []string            `json:"id_from,omitempty" doc:"The fields used to make ids, if the rows had none"`
	Findings []storefile.Finding `json:"findings" doc:"Warnings, such as stores without hours or far from all others"`
	Notes    []ImportNote        `json:"notes" doc:"The first 100 rows imported with changes or omissions"`
	Noted    int                 `json:"noted" minimum:"0" doc:"The total number of such rows"`
}

func newImportAnswer() ImportAnswer {
	return ImportAnswer{
		Errors: []ImportError{}, Ignored: []string{}, Findings: []storefile.Finding{}, Notes: []ImportNote{},
	}
}

// ImportNote is a row that was imported with changes.
type ImportNote struct {
	Line  int                    `json:"line" doc:"The line where the row begins, from 1"`
	ID    shortline.StoreID      `json:"id" doc:"The store's id"`
	Notes []shortline.FieldError `json:"notes" doc:"What was changed or left out"`
}

func (a *ImportAnswer) note(row *storefile.Row) {
	if len(row.Notes) == 0 {
		return
	}
	if a.Noted++; a.Noted <= maxImportNotes {
		a.Notes = append(a.Notes, ImportNote{Line: row.Line, ID: row.Store.ID, Notes: row.Notes})
	}
}

// replace removes a store's earlier row from a chunk and counts it as unchanged. Only the last row applies, so that
// importing the file again changes nothing.
func (a *ImportAnswer) replace(chunk []replication.Item, id shortline.StoreID) []replication.Item {
	before := len(chunk)
	chunk = slices.DeleteFunc(chunk, func(i replication.Item) bool { return i.Put.ID == id })
	a.Unchanged += before - len(chunk)
	return chunk
}

// finish adds the findings about the whole body.
func (a *ImportAnswer) finish(reader *storefile.Reader, survey *storefile.Survey) {
	a.Format, a.IDFrom = reader.Format(), reader.IDFrom()
	a.Ignored = append(a.Ignored, reader.Ignored()...)
	a.Findings = append(a.Findings, survey.Report()...)
	for i := range a.Findings {
		a.Findings[i].Remedy = asParameters.Replace(a.Findings[i].Remedy)
	}
}

// ImportError is one rejected row.
type ImportError struct {
	Line   int                    `json:"line" doc:"The line where the row begins, from 1"`
	ID     string                 `json:"id,omitempty" doc:"The row's id, where it could be read"`
	Errors []shortline.FieldError `json:"errors" doc:"Every field at fault"`
}

func (a *ImportAnswer) reject(row *storefile.RowError) {
	a.Rejected++
	if len(a.Errors) == maxImportErrors {
		a.ErrorsTruncated = true
		return
	}
	a.Errors = append(a.Errors, ImportError{Line: row.Line, ID: clip(row.ID), Errors: row.Faults})
}

func (a *ImportAnswer) count(items []replication.ItemResult) {
	for _, item := range items {
		switch item.Status {
		case replication.StatusCreated:
			a.Created++
		case replication.StatusUpdated:
			a.Updated++
		default:
			a.Unchanged++
		}
	}
	a.Imported = a.Created + a.Updated
}

// importStores answers POST /v1/stores:import. It streams the body and commits in chunks, so the body may have any
// length. A rejected row does not stop the others. Sending the same file again changes nothing.
func (s *Server) importStores(c echo.Context) error {
	r := c.Request()
	body, options, err := s.openImport(c)
	if err != nil {
		return err
	}
	answer := newImportAnswer()
	var survey storefile.Survey
	reader, err := storefile.NewReader(body, options)
	if err != nil {
		return importProblem(unreadable(err), &answer)
	}
	var last replication.Token
	items := make([]replication.Item, 0, importChunk)
	flush := func() error {
		if len(items) == 0 {
			return nil
		}
		token, err := s.importChunk(r.Context(), items, &answer)
		if err != nil {
			return err
		}
		items, last = items[:0:0], token
		return body.extend()
	}
	for {
		row, err := reader.Next()
		var bad *storefile.RowError
		switch {
		case err == nil:
			answer.note(&row)
			readZones(&row.Store)
			if first := survey.Add(row); first != 0 {
				items = answer.replace(items, row.Store.ID)
			}
			items = append(items, replication.Item{Put: &row.Store})
			if len(items) < importChunk {
				continue
			}
			if err := flush(); err != nil {
				return importProblem(err, &answer)
			}
		case errors.As(err, &bad):
			answer.reject(bad)
		case errors.Is(err, io.EOF):
			if err := flush(); err != nil {
				return importProblem(err, &answer)
			}
			text := s.appliedToken()
			if last != (replication.Token{}) {
				text = last.String()
			}
			answer.finish(reader, &survey)
			return s.answer(c, http.StatusOK, text, &answer)
		default:
			return importProblem(unreadable(err), &answer)
		}
	}
}

// openImport checks the key and the parameters of an import or a preview. It returns the body and how to read it.
func (s *Server) openImport(c echo.Context) (patientBody, storefile.Options, error) {
	r := c.Request()
	control := http.NewResponseController(c.Response())
	body := patientBody{r.Body, func() error {
		now := time.Now()
		return errors.Join(control.SetReadDeadline(now.Add(importPatience)),
			control.SetWriteDeadline(now.Add(2*importPatience)))
	}}
	options, err := parseImport(r)
	if err != nil && asAPIError(err).kind.status != http.StatusUnsupportedMediaType {
		return body, options, err
	}
	if _, err := s.allow(r, shortline.ScopeStoresWrite); err != nil {
		return body, options, err
	}
	if err != nil {
		return body, options, err
	}
	if body.body, err = unpackedBody(c, maxUnpacked); err != nil {
		return body, options, err
	}
	if err := body.extend(); err != nil {
		return body, options, fmt.Errorf("extend the time of an import: %w", err)
	}
	return body, options, nil
}

// patientBody extends a request's deadlines whenever data arrives, so that a slow sender does not time out.
type patientBody struct {
	body   io.Reader
	extend func() error
}

func (b patientBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if n > 0 {
		if late := b.extend(); err == nil {
			err = late
		}
	}
	return n, err
}

// importChunk commits one chunk. On overload it waits and retries, because the client is still sending.
func (s *Server) importChunk(
	ctx context.Context, items []replication.Item, answer *ImportAnswer,
) (replication.Token, error) {
	for wait := 50 * time.Millisecond; ; wait *= 2 {
		res, token, err := s.submit(ctx, replication.Write{Items: items})
		if err == nil {
			answer.count(res.Items)
			return token, nil
		}
		if !errors.Is(err, replication.ErrOverloaded) || wait > importPatience/4 {
			return token, err
		}
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return token, ctx.Err()
		}
	}
}

// unreadable returns the problem for a file that cannot be read any further.
func unreadable(err error) error {
	if e := asAPIError(err); e.kind.status != http.StatusInternalServerError {
		return e
	}
	return &apiError{kind: kindMalformed, detail: asParameters.Replace(err.Error()), cause: err}
}

// importProblem adds to err how far the import got. Imported rows stay, and resending the whole file is safe.
func importProblem(err error, soFar *ImportAnswer) error {
	e := asAPIError(err)
	done := soFar.Imported + soFar.Unchanged
	if done == 0 {
		return e
	}
	more := *e
	more.detail = fmt.Sprintf(
		"%s (%d rows before were taken, %d of them unchanged; sending the whole file again is safe)",
		e.detail, done, soFar.Unchanged)
	return &more
}
