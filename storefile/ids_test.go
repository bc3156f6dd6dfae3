package storefile

import (
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

func TestStoreID(t *testing.T) {
	for in, want := range map[string]string{
		"": "", "7-1": "7-1", "1001.0": "1001.0", "node/12": "node-12", "way/7": "way-7",
		"3vT9aXcWq1ZbR0uPs5dKfLg2Hj8=": "3vT9aXcWq1ZbR0uPs5dKfLg2Hj8",
		"Store 12":                     "", "Store/12": "", "Store#12": "", "Zürich 1": "", "店铺一": "",
		strings.Repeat("x", 65): "",
		"node/x":                "", "..": "", "a=": "",
	} {
		got, detail := storeID(in)
		if detail != "" || want != "" && got != want {
			t.Errorf("%q became %q, %s; want %q", in, got, detail, want)
		}
		if _, err := shortline.ParseStoreID(got); err != nil && in != "" {
			t.Errorf("%q became %q: %v", in, got, err)
		}
		t.Logf("%.20q %s", in, got)
	}
	if got, detail := storeID("1.00E+05"); !strings.Contains(detail, "spreadsheet has shortened") {
		t.Errorf("%q, %s", got, detail)
	}
}

// The rule is part of the contract. If it changed, every such store would be imported a second time.
func TestStoreIDsStayTheSame(t *testing.T) {
	for in, want := range map[string]string{"Store 12": "Store-12-zaeefj", "US/BOS/1": "US-BOS-1-v17426",
		"Filiale Zürich": "Filiale-Zurich-ymfxga65ftdv"} {
		if got, _ := storeID(in); got != want {
			t.Errorf("%q became %q, not %q", in, got, want)
		}
	}
	if got, want := madeID([]string{"Pine Bakery", "18 Juniper  Street"}),
		"pine-bakery-18-juniper-street-r5x54504rnx1"; got != want {
		t.Errorf("%q, not %q", got, want)
	}
}

func TestTwoIDsNeverBecomeOne(t *testing.T) {
	seen := map[string]string{}
	for _, a := range []string{"Store", "store", "Störe", "Sto", "店", strings.Repeat("long ", 12)} {
		for _, sep := range []string{" ", "/", "-", "_", "#", "", "  ", "–"} {
			for _, b := range []string{"1", "12", "2", "é", "e", strings.Repeat("y", 50)} {
				in := a + sep + b
				got, _ := storeID(in)
				if other, ok := seen[got]; ok && other != in {
					t.Errorf("%q and %q are both %s", in, other, got)
				}
				seen[got] = in
			}
		}
	}
}
