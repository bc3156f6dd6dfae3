package edge_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/storefile"
)

// importSummary is an import's response without its counts.
type importSummary struct {
	importAnswer
	Format   string
	Ignored  []string
	Findings []storefile.Finding
	Notes    []struct {
		Line  int
		ID    string
		Notes []shortline.FieldError
	}
	Noted int
}

// TestImportTellsFromTheContent sends files like a user who does not know media types.
func TestImportTellsFromTheContent(t *testing.T) {
	n := newTestNode(t)
	const csv = "Filiale;Name;lat;lng;Hours;Colour\n7;Seven;52.5;13.4;Mon-Fri 9am-5pm;red\n" +
		"8;Eight;52.6;13.5;now and then;blue\n"
	for _, contentType := range []string{
		"", "application/octet-stream", "text/plain; charset=utf-8", "application/vnd.ms-excel", "application/json",
	} {
		var a importSummary
		n.write(t, "POST", "/v1/stores:import?map=id%3DFiliale", csv, "Content-Type: "+contentType, lenientRequest).
			want(t, 200).json(t, &a)
		if a.Imported+a.Unchanged != 2 || a.Format != "csv" || strings.Join(a.Ignored, " ") != "Colour" {
			t.Errorf("%q: %+v", contentType, a)
		}
		if a.Noted != 1 || len(a.Notes) != 1 || a.Notes[0].ID != "8" || a.Notes[0].Line != 3 ||
			a.Notes[0].Notes[0].Field != "hours" {
			t.Errorf("%q: the notes are %+v", contentType, a.Notes)
		}
		if len(a.Findings) == 0 {
			t.Errorf("%q: a store without hours is not told", contentType)
		}
	}
	var a importSummary
	n.write(t, "POST", "/v1/stores:import", `{"stores":[{"id":"x","name":"X","lat":1,"lng":1}]}`, lenientRequest).
		want(t, 200).json(t, &a)
	if a.Created != 1 || a.Format != "json" {
		t.Errorf("a JSON object of stores: %+v", a)
	}
}

func TestImportAdvice(t *testing.T) {
	n := newTestNode(t)
	for _, c := range []struct{ query, body, says string }{
		{"", "Filiale;Titel\n7;Seven\n", "map="},
		{"?map=id", "", "field=column"},
		{"?map=colour%3DFarbe", "", "is not a field"},
		{"?map=id%3DA&map=id%3DB", "", "two columns"},
		{"?id_from=name,colour", "", "is not a field"},
		{"?sheet=1&sheet=2", "", "more than once"},
		{"?strict=1", "", "id_from"},
	} {
		p := n.write(t, "POST", "/v1/stores:import"+c.query, c.body, "Content-Type: text/csv").wantProblem(t, 400,
			"malformed-request")
		if !strings.Contains(p.Detail, c.says) || strings.Contains(p.Detail, "--") {
			t.Errorf("%s: %s", c.query, p.Detail)
		}
	}
}

func TestImportOfRowsWithOneID(t *testing.T) {
	n := newTestNode(t)
	const csv = "id,name,lat,lng\na,One,1,2\nb,Other,1,2\na,Two,1,2\n"
	for round, want := range []int{2, 0} {
		var a importSummary
		n.write(t, "POST", "/v1/stores:import", csv, "Content-Type: text/csv").want(t, 200).json(t, &a)
		if a.Imported != want || a.Imported+a.Unchanged != 3 {
			t.Errorf("round %d: %+v", round, a)
		}
		if i := slices.IndexFunc(a.Findings, func(f storefile.Finding) bool {
			return f.Kind == "duplicate-id"
		}); i < 0 || a.Findings[i].Count != 1 {
			t.Errorf("round %d does not tell of the two rows: %+v", round, a.Findings)
		}
	}
	var store shortline.Store
	n.get(t, "/v1/stores/a").want(t, 200).json(t, &store)
	if store.Name != "Two" {
		t.Errorf("the last row counts, and not %q", store.Name)
	}
}
