package sqlite

import (
	"slices"
	"testing"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

func TestSplitsAreEven(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	var ids []shortline.StoreID
	var items []replication.Item
	for i := range 1000 {
		ids, items = append(ids, storeName(i)), append(items, putOf(storeName(i), "Shop"))
	}
	commitOne(t, s, items...)
	splits, err := s.Splits(t.Context(), 4)
	if err != nil || len(splits) != 3 {
		t.Fatalf("Splits = %q, %v", splits, err)
	}
	for i, id := range splits {
		if off := slices.Index(ids, id) - 250*(i+1); off < -20 || off > 20 {
			t.Errorf("split %d is %s", i, id)
		}
	}
}
