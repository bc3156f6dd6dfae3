package edge

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"
	"github.com/labstack/echo/v4"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/storefile"
)

// maxPreviewBytes bounds the stores of a preview, as JSON. Unlike an import, a preview holds them all in memory.
const maxPreviewBytes = 64 << 20

// PreviewAnswer tells what an import would do. Created, Updated and Unchanged count stores, not rows.
type PreviewAnswer struct {
	ImportAnswer
	Question string `json:"question,omitempty" doc:"Set if the columns are unclear. No row was read; answer with map"`

	Fields  []string      `json:"fields" doc:"The fields that map may name"`
	Columns []string      `json:"columns,omitempty" doc:"The columns of a table, in the order of the file"`
	Mapping ColumnMapping `json:"mapping" doc:"The column or property that each field is read from"`
	Sheets  []string      `json:"sheets,omitempty" doc:"The sheets of a workbook; the first one was read"`
	Rows    []PreviewRow  `json:"rows" doc:"One for each store. If rows share an id, the last one counts"`
}

// ColumnMapping has the column of each field that is read.
type ColumnMapping map[string]string

// Schema names the possible fields in the OpenAPI document.
func (ColumnMapping) Schema(huma.Registry) *huma.Schema {
	schema := &huma.Schema{Type: huma.TypeObject, Properties: map[string]*huma.Schema{}}
	for _, field := range storefile.Fields() {
		schema.Properties[field] = &huma.Schema{Type: huma.TypeString, Description: "Where " + field + " is read from"}
	}
	return schema
}

// PreviewRow is a store as it was understood.
type PreviewRow struct {
	Line   int             `json:"line" doc:"The line where the row begins, from 1"`
	Store  shortline.Store `json:"store" doc:"The store as it was understood"`
	Status string          `json:"status" enum:"new,changed,unchanged" doc:"How it compares with the stored one"`
	Loses  []string        `json:"loses,omitempty" doc:"Fields that the store has now and the row lacks"`
}

// previewImport answers POST /v1/stores:preview.
func (s *Server) previewImport(c echo.Context) error {
	body, options, err := s.openImport(c)
	if err != nil {
		return err
	}
	a := &PreviewAnswer{
		ImportAnswer: newImportAnswer(), Fields: storefile.Fields(), Mapping: ColumnMapping{}, Rows: []PreviewRow{},
	}
	reader, err := storefile.NewReader(body, options)
	if unclear, ok := errors.AsType[*storefile.ColumnsError](err); ok {
		a.Question, a.Columns = unclear.Problem, unclear.Header
		err = nil
	} else if err == nil {
		err = a.read(reader)
	}
	// Drain the body. Otherwise a browser that is still sending sees a broken connection instead of the response.
	_, _ = io.CopyN(io.Discard, body, maxPreviewBytes)
	if err != nil {
		return unreadable(err)
	}
	for rows := range slices.Chunk(a.Rows, importChunk) {
		if err := s.compareRows(c.Request().Context(), rows, &a.ImportAnswer); err != nil {
			return storeUnavailable(err)
		}
	}
	return s.answer(c, http.StatusOK, "", a)
}

// read takes in the whole file.
func (a *PreviewAnswer) read(reader *storefile.Reader) error {
	var survey storefile.Survey
	var text []byte
	index, size := map[shortline.StoreID]int{}, 0
	for {
		row, err := reader.Next()
		if bad, ok := errors.AsType[*storefile.RowError](err); ok {
			a.reject(bad)
			continue
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		a.note(&row)
		survey.Add(row)
		if _, seen := index[row.Store.ID]; !seen {
			index[row.Store.ID] = len(a.Rows)
			a.Rows = append(a.Rows, PreviewRow{})
		}
		a.Rows[index[row.Store.ID]] = PreviewRow{Line: row.Line, Store: row.Store}
		text = appendJSON(text[:0], &row.Store)
		if size += len(text); size > maxPreviewBytes || len(a.Rows) > maxManaged {
			return &apiError{kind: kindTooLarge, detail: "a preview takes up to 100,000 stores or 64 MiB; " +
				"split the list, or use: shortline import --dry-run"}
		}
	}
	a.finish(reader, &survey)
	a.Columns = reader.Header()
	maps.Copy(a.Mapping, reader.Mapping())
	if sheet, others := reader.Sheets(); sheet != "" {
		a.Sheets = append([]string{sheet}, others...)
	}
	return nil
}

// compareRows sets the status of each row by what the database has, and counts it.
func (s *Server) compareRows(ctx context.Context, rows []PreviewRow, counts *ImportAnswer) error {
	ctx, cancel := context.WithTimeout(ctx, importPatience)
	defer cancel()
	ids := make([]shortline.StoreID, len(rows))
	for i := range rows {
		ids[i] = rows[i].Store.ID
	}
	found, err := s.store.Rows(ctx, ids)
	if err != nil {
		return err
	}
	stored := make(map[shortline.StoreID]*shortline.Store, len(found))
	for i := range found {
		stored[found[i].Store.ID] = &found[i].Store
	}
	for i := range rows {
		switch row, old := &rows[i], stored[ids[i]]; {
		case old == nil:
			row.Status = "new"
			counts.Created++
		case old.Equal(&row.Store):
			row.Status = "unchanged"
			counts.Unchanged++
		default:
			row.Status, row.Loses = "changed", lostFields(old, &row.Store)
			counts.Updated++
		}
	}
	counts.Imported = counts.Created + counts.Updated
	return nil
}

// lostFields names the fields that old has and next lacks. An import replaces a store as a whole.
func lostFields(old, next *shortline.Store) []string {
	var lost []string
	has := givenFields(next)
	for field, had := range givenFields(old) {
		if had && !has[field] {
			lost = append(lost, field)
		}
	}
	slices.Sort(lost)
	return lost
}

func givenFields(s *shortline.Store) map[string]bool {
	a := cmp.Or(s.Address, &shortline.Address{})
	return map[string]bool{
		"brand": s.Brand != "", "hours": s.Hours != "", "timezone": s.Timezone != "", "phone": s.Phone != "",
		"tags": len(s.Tags) > 0, "service_s": s.ServiceS > 0, "street": a.Street != "", "city": a.City != "",
		"state": a.State != "", "postcode": a.Postcode != "", "country": a.Country != "",
	}
}
