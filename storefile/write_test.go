package storefile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

// writeAll returns a file with the stores.
func writeAll(t *testing.T, f Format, separator string, stores ...shortline.Store) string {
	t.Helper()
	var out bytes.Buffer
	w, err := NewWriter(&out, f, separator)
	if err != nil {
		t.Fatal(err)
	}
	for i := range stores {
		if err := w.Write(&stores[i]); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWrittenFiles(t *testing.T) {
	store := shortline.Store{ID: "b-1", Name: "Bäckerei <Kiefer>", Brand: "=1+1", Lat: 47.3769, Lng: -8.5,
		Address: &shortline.Address{Street: "Rue \"A\", 5", Country: "CH"}, Phone: "+41 44 123",
		Tags:     []string{"wifi", "wc"},
		Timezone: "Europe/Zurich", TimezoneDerived: true, ServiceS: 33.5, ServiceLearned: true}
	for _, tc := range []struct {
		format    Format
		separator string
		want      string
	}{
		{CSV, "",
			byteOrderMark +
				`id,name,brand,lat,lng,street,city,state,postcode,country,timezone,hours,tags,phone,service_s
b-1,Bäckerei <Kiefer>,'=1+1,47.3769,-8.5,"Rue ""A"", 5",,,,CH,,,wc;wifi,'+41 44 123,
`},
		{NDJSON, "",
			`{"id":"b-1","name":"Bäckerei <Kiefer>","brand":"=1+1","lat":47.3769,"lng":-8.5,` +
				`"address":{"street":"Rue \"A\", 5","country":"CH"},"tags":["wc","wifi"],"phone":"+41 44 123"}
`},
		{GeoJSON, "", `{"type":"FeatureCollection","features":[
{"type":"Feature","geometry":{"type":"Point","coordinates":[-8.5,47.3769]},"properties":{"id":"b-1",` +
			`"name":"Bäckerei <Kiefer>","brand":"=1+1","street":"Rue \"A\", 5","country":"CH","tags":["wc",` +
			`"wifi"],"phone":"+41 44 123"}}
]}
`},
	} {
		if got := writeAll(t, tc.format, tc.separator, store); got != tc.want {
			t.Errorf("%s:\n%s\nwant\n%s", tc.format, got, tc.want)
		}
	}
	if got := writeAll(t, CSV, "\t", store); !strings.Contains(got, "\nb-1\tBäckerei <Kiefer>\t'=1+1\t47.3769\t") {
		t.Errorf("with tabs: %s", got)
	}
	if _, err := NewWriter(nil, "xlsx", ""); err == nil {
		t.Error("a format that cannot be written is accepted")
	}
}

func TestProtect(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1": "'=1+1", "+49 30 123": "'+49 30 123", "-": "'-", "@home": "'@home",
		"'=1+1": "''=1+1", "''-": "'''-",
		"": "", "'": "'", "'s-Hertogenbosch": "'s-Hertogenbosch", "''t Hert": "''t Hert", "a=b": "a=b",
	} {
		if got := protect(text); got != want || unprotect(got) != text {
			t.Errorf("%q is protected as %q, and read as %q", text, got, unprotect(got))
		}
	}
	// A leading apostrophe from another program is removed only if it protects the text.
	for text, want := range map[string]string{"'+49 30 123": "+49 30 123", "'t Hert": "'t Hert", "'": "'"} {
		if got := unprotect(text); got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
}

// anyStore makes a valid store from texts that cause trouble in files.
func anyStore(r *rand.Rand, id string) shortline.Store {
	pieces := []string{"=", "+", "-", "@", "'", "\"", ",", ";", "|", "[", "]", "\\", " ", "  ", "1", "07", "1e5", "ß",
		"東", "\u00a0", "\u200b",
		"<&>", "null", "n/a", "true", "#", "sep=", "a", "B", "/", ".", "🥐", "\ufeff", "́"}
	text := func() string {
		var b strings.Builder
		for range r.IntN(6) {
			b.WriteString(pieces[r.IntN(len(pieces))])
		}
		return b.String()
	}
	pick := func(s ...string) string { return s[r.IntN(len(s))] }
	s := shortline.Store{ID: shortline.StoreID(id), Name: "x" + text(), Brand: text(), Lat: r.Float64()*180 - 90,
		Lng: r.Float64()*360 - 180,
		Address: &shortline.Address{
			Street: text(), City: text(), State: text(), Postcode: text(), Country: pick("", "DE", "Germany", text()),
		},
		Phone: text(), Timezone: pick("", "Europe/Berlin", "America/New_York", "Etc/UTC"),
		Hours: pick("", "24/7", "Mo-Fr 08:00-18:00; Sa 09:00-13:00", "Mo-Su,PH 08:00-20:00",
			"Fr-Sa 22:00-02:00; PH off")}
	if name := text(); strings.TrimSpace(name) != "" && r.IntN(2) == 0 {
		s.Name = name
	}
	for range r.IntN(4) {
		if tag := text(); strings.TrimSpace(tag) != "" {
			s.Tags = append(s.Tags, tag)
		}
	}
	if r.IntN(3) == 0 {
		s.ServiceS = r.Float64() * 600
	}
	s.Normalize()
	return s
}

// TestWrittenStoresComeBack checks that any store survives a round trip through every format.
func TestWrittenStoresComeBack(t *testing.T) {
	seed := rand.Uint64()
	r := rand.New(rand.NewPCG(seed, 0))
	var stores []shortline.Store
	for i := range 3000 {
		s := anyStore(r, fmt.Sprintf("%s%d", []string{"", "-", "_", ".", "0", "1E"}[r.IntN(6)], i))
		if err := s.Validate(); err != nil {
			t.Fatalf("seed %d: %+v: %v", seed, s, err)
		}
		stores = append(stores, s)
	}
	for _, tc := range []struct {
		format    Format
		separator string
	}{{CSV, ""}, {CSV, ";"}, {CSV, "\t"}, {NDJSON, ""}, {GeoJSON, ""}} {
		got := read(t, strings.NewReader(writeAll(t, tc.format, tc.separator, stores...)), Options{Format: tc.format})
		if len(got.bad) > 0 || got.end != nil || len(got.rows) != len(stores) {
			t.Errorf("%s %q, seed %d: %d of %d rows, bad %.3q, ended with %v",
				tc.format, tc.separator, seed, len(got.rows), len(stores), got.bad, got.end)
			continue
		}
		different := 0
		for i, row := range got.rows {
			if !row.Store.Equal(&stores[i]) {
				if different++; different <= 3 {
					t.Errorf("%s %q, seed %d: wrote\n%+v %+v, read\n%+v %+v",
						tc.format, tc.separator, seed, stores[i], stores[i].Address, row.Store, row.Store.Address)
				}
			}
		}
	}
}
