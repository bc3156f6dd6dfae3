package edge

import (
	"fmt"
	"math"
	"testing"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// scattered returns rows whose order by cell differs from their own.
func scattered(n int) (rows []replication.Row) {
	for i := range n {
		store := storeAt(shortline.StoreID(fmt.Sprint("s", i)), 1)
		store.Lat, store.Lng = float64(i*37%160-80), float64(i*101%340-170)
		rows = append(rows, replication.Row{Store: store, Rev: 1})
	}
	return rows
}

func installed(c *Catalog, rows []replication.Row) *state {
	view := c.Begin()
	view.Load(rows)
	view.Built()
	c.Install(view)
	return view.(*state)
}

func TestOnlyTheFirstSnapshotIsPreloaded(t *testing.T) {
	c := &Catalog{PreloadBytes: roomy}
	for _, want := range []int{500, 0} {
		if got := checkDetails(t, installed(c, scattered(500))); got != want {
			t.Errorf("%d stores have details, want %d", got, want)
		}
	}
}

func TestPreloadedDetailsAreBoundedAndEvicted(t *testing.T) {
	const bound = 64 << 10
	rows := scattered(1000)
	st := installed(&Catalog{PreloadBytes: bound}, rows)
	if n := checkDetails(t, st); n < 100 || st.details.bytes.Load() > bound {
		t.Fatalf("%d stores take %d bytes", n, st.details.bytes.Load())
	}
	for i := 500; i < len(rows); i++ {
		st.keepDetails(&rows[i], bound)
	}
	for _, row := range rows[:500] {
		if sl, _, _ := st.find(row.Store.ID); sl.details.Load() != 0 {
			t.Fatalf("%s points to an evicted block", row.Store.ID)
		}
	}
}

func FuzzDetailsJSON(f *testing.F) {
	for i, text := range []string{"", "plain", "<", ">", "&", `"`, `\`, "\n", "\x7f", "\xff", "東京\u2028"} {
		f.Add(text, -180*math.Pow(0.1, float64(i)))
	}
	f.Fuzz(func(t *testing.T, text string, degrees float64) {
		for _, a := range []shortline.Address{
			{City: text}, {Street: text, City: "a", State: "b", Postcode: "c", Country: "d"},
		} {
			if got, want := appendAddress(nil, &a), appendJSON(nil, a); string(got) != string(want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		got, want := appendCoordinate(nil, degrees), appendJSON(nil, degrees)
		if math.Abs(degrees) <= 180 && string(got) != string(want) {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
