package storefile

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// decoded returns textReader's output, which must not depend on the size of the reads.
func decoded(t *testing.T, in string) (string, error) {
	t.Helper()
	read := func(r io.Reader) (string, error) {
		d, err := decodeText(r, "")
		if err != nil {
			return "", err
		}
		out, err := io.ReadAll(d)
		return string(out), err
	}
	all, err := read(strings.NewReader(in))
	bytewise, err2 := read(iotest.OneByteReader(strings.NewReader(in)))
	if all != bytewise || (err == nil) != (err2 == nil) {
		t.Errorf("%.80q is %.80q, but byte by byte %.80q (%v, %v)", in, all, bytewise, err, err2)
	}
	return all, err
}

func TestEncodingsAreTold(t *testing.T) {
	const german = "id;name;city\n1;Bäckerei Kiefer;Zürich\n2;Größe;Köln\n3;Café Öhm;Düsseldorf\n"
	pages := map[string]encoding.Encoding{
		"1250": charmap.Windows1250, "1251": charmap.Windows1251, "1252": charmap.Windows1252,
		"1253": charmap.Windows1253,
		"1254": charmap.Windows1254,
		"mac":  charmap.Macintosh, "850": charmap.CodePage850, "8859-1": charmap.ISO8859_1, "8859-2": charmap.ISO8859_2,
		"koi8":    charmap.KOI8R,
		"utf16le": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "utf16be": unicode.UTF16(unicode.BigEndian,
			unicode.UseBOM),
		"utf16le without mark": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"utf16be without mark": unicode.UTF16(unicode.BigEndian,
			unicode.IgnoreBOM),
	}
	for _, c := range []struct{ text, pages string }{
		{german, "1250,1252,1254,mac,850,8859-1,8859-2,utf16le,utf16be,utf16le without mark,utf16be without mark"},
		{"Boulangerie Molière,Orléans\nChâteau d’Or,Besançon\nCrêperie Noël,Nîmes\nÀ l’Œuvre,Évry\n", "1252,mac"},
		{"Panadería Peña,Málaga\nPingüino,Cádiz\nMuñoz,A Coruña\n", "1252,mac,8859-1,850"},
		{"Padaria São João,Camões\nCoração,Portimão\nMaçã,Braga\n", "1252,8859-1"},
		{"Caffè Perù,Forlì\nCittà,Cefalù\n", "1252,8859-1"},
		{"Smørrebrød,Århus\nKøbenhavn,Ærø\n", "1252,8859-1,mac"},
		{"Piekarnia Złoty Kłos,Łódź\nKraków,Wrocław\nŻółw,Gdańsk\n", "1250,8859-2"},
		{"Pekařství,Plzeň\nnáměstí Míru,Děčín\nTřída,Příbram\n", "1250"},
		{"Pékség,Győr\nErdős tér,Székesfehérvár\nFő utca,Őriszentpéter\n", "1250"},
		{"Fırın,Kadıköy\nŞişli,Beşiktaş\nÇankırı,Eskişehir\n", "1254"},
		{"Пекарня Сосна,Москва\nулица Ленина,Казань\n", "1251,koi8"},
		{"Φούρνος,Αθήνα\nΠεύκο,Θεσσαλονίκη\n", "1253"},
	} {
		for _, name := range strings.Split(c.pages, ",") {
			in, err := pages[name].NewEncoder().String(c.text)
			if err != nil {
				t.Fatal(name, err)
			}
			if got, err := decoded(t, in); got != c.text || err != nil {
				t.Errorf("%s: %q came as %q, %v", name, c.text, got, err)
			}
		}
	}
}

// The first invalid byte and the text after it decide the encoding, however late they come.
func TestEncodingIsToldLate(t *testing.T) {
	before := strings.Repeat("1;Kiefer;Bern\n", 100_000)
	if got, err := decoded(t, before+"2;B\xe4ckerei;Z\xfcrich\n"); err != nil || got != before+"2;Bäckerei;Zürich\n" {
		t.Errorf("ends in %q, %v", got[len(got)-30:], err)
	}
	before = strings.Repeat("1;Bäcker;Bern\n", 100_000)
	if got, err := decoded(t, before+"2;B\xe4cker;Bern\n"+before); err != nil ||
		got != before+"2;Bäcker;Bern\n"+before {
		t.Errorf("a stray byte among UTF-8: %d bytes of %d, %v", len(got), 2*len(before), err)
	}
}

func TestOddTexts(t *testing.T) {
	for in, want := range map[string]string{
		"":                              "",
		"\xef\xbb\xbfa":                 "a",
		"\xef\xbb\xbf\xc3\xa4 caf\xe9,": "ä café,",
		"ä ö ü caf\xc3":                 "ä ö ü caf\xc3", // cut off, not Ã
		"ä ö ü \x80\x81":                "ä ö ü \x80\x81",
		"ä ö King\x92s":                 "ä ö King’s",
	} {
		if got, err := decoded(t, in); got != want || err != nil {
			t.Errorf("%q came as %q, %v; want %q", in, got, err, want)
		}
	}
	for in, want := range map[string]string{
		"id,\x8a\xf0\x98\xb0\x8b,\xe2\x80x\xd0\xe6":      "cannot be told",
		string(bytes.Repeat([]byte("a\x00\x00\x07"), 9)): "not text",
	} {
		if got, err := decoded(t, in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q came as %q, %v; want an error with %q", in, got, err, want)
		}
	}
	if _, err := decodeText(strings.NewReader("a"), "klingon"); err == nil || !strings.Contains(err.Error(),
		"windows-1252") {
		t.Error(err)
	}
	r, err := decodeText(strings.NewReader("\x93\x8c\x8b\x9e"), "shift_jis")
	if got, _ := io.ReadAll(r); err != nil || string(got) != "東京" {
		t.Errorf("%q, %v", got, err)
	}
}
