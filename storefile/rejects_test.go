package storefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
)

// rejected reads a file and returns the file of its rejected rows.
func rejected(t *testing.T, in string, o Options, asLines bool) string {
	t.Helper()
	r, err := NewReader(strings.NewReader(in), o)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	rejects := NewRejects(&out, r, asLines)
	for {
		_, err := r.Next()
		var bad *RowError
		if errors.Is(err, io.EOF) {
			break
		}
		if errors.As(err, &bad) {
			err = rejects.Add(bad)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := rejects.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestRejectsOfATable(t *testing.T) {
	in := "id;name;lat;lng;note\n1;Good;1;2;\n2;;1,5;-2;=A1\n3;;1;2;'-\n"
	want := byteOrderMark +
		"id;name;lat;lng;note;rejected because\n2;;1,5;-2;'=A1;name: is required\n3;;1;2;'-;name: is required\n"
	got := rejected(t, in, Options{}, false)
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if again := rejected(t, got, Options{}, false); again != want {
		t.Errorf("rejected again:\n%s", again)
	}
	quotes := rejected(t, "id;name;lat;lng\n4;\"a\" b;1;2\n5;C;\"1;2\n", Options{}, false)
	if !strings.Contains(quotes, "\n4;\"\"\"a\"\" b\";1;2;") || !strings.Contains(quotes, "\n5;C;\"\"\"1\";2;") {
		t.Errorf("rows with wrong quotes are not well-formed:\n%s", quotes)
	}
	if none := rejected(t, "id,name,lat,lng\n1,Good,1,2\n", Options{}, false); none != "" {
		t.Errorf("nothing was rejected, and the file has %q", none)
	}
}

func TestRejectsAsLines(t *testing.T) {
	got := rejected(t, "id,name,lat,lng\n1,Good,1,2\n2,,1,2\n", Options{}, true)
	want := `{"line":3,"id":"2","errors":[{"field":"name","detail":"is required"}],"row":{"id":"2","name":"",` +
		`"lat":"1","lng":"2"}}` + "\n"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if again := rejected(t, got, Options{}, true); again != strings.Replace(want, `"line":3`, `"line":1`, 1) {
		t.Errorf("rejected again: %s", again)
	}
}

func TestRejectsOfGeoJSON(t *testing.T) {
	in := `{"type":"FeatureCollection","features":[
		{"type":"Feature","id":7,"properties":{"name":"","shop":"tea"},"geometry":{"type":"Point",` +
		`"coordinates":[1,2]}, "x":[1, 2]}]}`
	got := rejected(t, in, Options{}, false)
	want := featuresBegin +
		`{"type":"Feature","id":7,"properties":{"name":"","shop":"tea","rejected because":"name: is required"},` +
		`"geometry":{"type":"Point","coordinates":[1,2]}, "x":[1, 2]}` + "\n" + featuresEnd
	if got != want || !json.Valid([]byte(got)) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if again := rejected(t, got, Options{}, false); again != want {
		t.Errorf("rejected again:\n%s", again)
	}
}

func TestSetMember(t *testing.T) {
	for _, tc := range []struct{ in, name, want string }{
		{`{}`, "a", `{"a":1}`}, {`{ "b" : {"a":2} }`, "a", `{ "b" : {"a":2} ,"a":1}`},
		{`{"a": "x","b":2}`, "a", `{"a": 1,"b":2}`}, {`{"b":2,"a":null}`, "a", `{"b":2,"a":1}`},
	} {
		if got := string(setMember([]byte(tc.in), tc.name, []byte("1"))); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.in, got, tc.want)
		}
	}
}
