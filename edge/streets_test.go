package edge_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/internal/mutants"
)

const protomapsMeta = `{"vector_layers":[{"id":"earth"},{"id":"roads"}]}`

// archive makes a PMTiles file with one tile of 20,000 bytes. The tests in console/e2e make tiles that can be drawn.
func archive(metadata string) []byte {
	pack := func(plain []byte) []byte {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, _ = w.Write(plain)
		_ = w.Close()
		return b.Bytes()
	}
	tile := bytes.Repeat([]byte("0123456789"), 2000)
	root := append(binary.AppendUvarint([]byte{1, 0, 1}, uint64(len(tile))), 1)
	file := append([]byte("PMTiles\x03"), make([]byte, 119)...)
	for i, section := range [][]byte{pack(root), pack([]byte(metadata)), nil, tile} {
		binary.LittleEndian.PutUint64(file[8+16*i:], uint64(len(file)))
		binary.LittleEndian.PutUint64(file[16+16*i:], uint64(len(section)))
		file = append(file, section...)
	}
	copy(file[97:], []byte{2, 1, 1, 0, 14})
	_, _ = binary.Encode(file[102:], binary.LittleEndian, []int32{-5e6, 51e7, 5e6, 52e7})
	return file
}

func writeArchive(t testing.TB, content []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "city.pmtiles")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// streetNode returns a node with that file, the text of its map.json, and the path at which it serves the file.
func streetNode(t *testing.T, name string) (n *testNode, info, path string) {
	t.Helper()
	streets, err := edge.OpenStreets(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = streets.Close() })
	n = newTestNode(t, func(s *nodeSetup) { s.streets = streets })
	body := n.with(t, n.plain, "GET", "/streets/map.json", "").body
	var parsed struct{ File string }
	if err := json.Unmarshal(body, &parsed); err != nil {
		t.Fatal(err)
	}
	return n, string(body), "/streets/" + parsed.File
}

func TestStreetsRefuseBadFiles(t *testing.T) {
	good := archive(protomapsMeta)
	with := func(at int, b ...byte) string {
		return writeArchive(t, slices.Replace(slices.Clone(good), at, at+len(b), b...))
	}
	for _, c := range []struct{ file, want string }{
		{filepath.Join(t.TempDir(), "missing"), "name a PMTiles file on this machine"},
		{t.TempDir(), "is not a file"},
		{writeArchive(t, nil), "not a PMTiles file"},
		{writeArchive(t, []byte("<html>404</html>")), "not a PMTiles file"},
		{writeArchive(t, []byte("SQLite format 3\x00")), "pmtiles convert"},
		{with(2, 2, 0), "version 2"},
		{with(7, 4), "version 4"},
		{with(99, 2), "raster tiles (PNG)"},
		{with(99, 5), "raster tiles (AVIF)"},
		{with(99, 6), "tiles of type 6"},
		{with(98, 3), "make it with gzip"},
		{with(100, 15), "zoom 15 to 14"},
		{with(64, 0, 0), "no tiles"},
		{with(127, 0), "directory is damaged"},
		{with(56, bytes.Repeat([]byte{0xff}, 8)...), "cut off"},
		{with(len(good)-100, make([]byte, 100)...), "never written"},
		{writeArchive(t, good[:100]), "cut off in its header"},
		{writeArchive(t, good[:len(good)-1]), fmt.Sprintf("after %d of %d bytes", len(good)-1, len(good))},
		{writeArchive(t, archive("{")), "metadata is damaged"},
		{writeArchive(t, archive(`{"vector_layers":[{"id":"parcels"},{"id":"roads"}]}`)), `layers "parcels, roads"`},
	} {
		_, err := edge.OpenStreets(c.file)
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), c.file) {
			t.Errorf("want the file's name and %q, got: %v", c.want, err)
		}
	}
}

func FuzzOpenStreets(f *testing.F) {
	f.Add(archive(protomapsMeta))
	f.Fuzz(func(t *testing.T, content []byte) {
		if streets, err := edge.OpenStreets(writeArchive(t, content)); err == nil {
			_ = streets.Close()
		}
	})
}

func TestStreetsAreDescribed(t *testing.T) {
	const omt = `{"vector_layers":[{"id":"transportation"}],"attribution":` +
		`"<a href='https://a.example/'>&copy; A</a>, <img src=x><a href='javascript:f()'>B</a>"}`
	const extent = `"min_zoom":0,"max_zoom":14,"bounds":[-0.5,51,0.5,52]`
	for metadata, want := range map[string]string{
		protomapsMeta: `"protomaps",` + extent + `,"credit":[{"text":"© OpenStreetMap"`,
		omt: `"openmaptiles",` + extent +
			`,"credit":[{"text":"© A","url":"https://a.example/"},{"text":", "},{"text":"B"}]`,
	} {
		if _, info, _ := streetNode(t, writeArchive(t, archive(metadata))); !strings.Contains(info, want) {
			t.Errorf("got %s, want %s in it", info, want)
		}
	}
	n := newTestNode(t)
	if got := n.with(t, n.plain, "GET", "/streets/map.json", ""); got.status != 200 || string(got.body) != "null" {
		t.Errorf("without streets: %d %s", got.status, got.body)
	}
}

func TestStreetsAreServedByRanges(t *testing.T) {
	content := archive(protomapsMeta)
	n, _, path := streetNode(t, writeArchive(t, content))
	get := func(path string, header ...string) reply { return n.with(t, n.plain, "GET", path, "", header...) }
	part := get(path, "Range: bytes=100-9999", "Accept-Encoding: gzip")
	if part.status != 206 || !bytes.Equal(part.body, content[100:10000]) {
		t.Errorf("a range: %d, %d bytes, %v", part.status, len(part.body), part.header)
	}
	if whole := get(path, "Accept-Encoding: gzip"); !bytes.Equal(whole.body, content) {
		t.Errorf("the whole file: %d bytes, %v", len(whole.body), whole.header)
	}
	get(path, "If-None-Match: "+part.header.Get("ETag")).want(t, 304)
	get(path, "Range: bytes=99999-").want(t, 416)
	for _, name := range []string{"city.pmtiles", "fonts/none.woff2", "fonts/..%2fstreets.go"} {
		get("/streets/"+name).want(t, 404)
	}
	for name, want := range map[string]string{"noto-sans-latin.woff2": "wOF2", "OFL.txt": "SIL OPEN FONT LICENSE"} {
		if !bytes.Contains(get("/streets/fonts/"+name).body, []byte(want)) {
			t.Errorf("%s lacks %q", name, want)
		}
	}
}

func TestStreetsNeverMixTwoFiles(t *testing.T) {
	first, second := archive(protomapsMeta), archive(protomapsMeta)
	second[1000]++
	name := writeArchive(t, first)
	n, _, path := streetNode(t, name)
	if err := os.Rename(writeArchive(t, second), name); err != nil {
		t.Fatal(err)
	}
	if got := n.with(t, n.plain, "GET", path, ""); !bytes.Equal(got.body, first) {
		t.Errorf("after a rename the open file is not served: %d", got.status)
	}

	n, _, next := streetNode(t, name)
	n.with(t, n.plain, "GET", path, "").want(t, 404)
	for _, content := range [][]byte{first, second[:len(second)-1]} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := n.with(t, n.plain, "GET", next, ""); got.status != 503 {
			t.Errorf("an overwritten file is served: %d", got.status)
		}
	}
}

func TestStreetsMutants(t *testing.T) {
	mutants.Check(t, []mutants.Mutant{{
		Name:  "an overwritten file keeps its name",
		Tests: map[string]string{"TestStreetsNeverMixTwoFiles": "an overwritten file is served"},
		Edits: []mutants.Edit{
			{File: "edge/streets.go", Text: "if name != m.info.File", Broken: "if !mutated && name != m.info.File"}},
	}})
}
