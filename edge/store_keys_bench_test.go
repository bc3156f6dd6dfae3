package edge_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// BenchmarkKeyUses sends an hour's key uses through the database, feed and catalog. The time per key must not grow with
// the number of keys.
func BenchmarkKeyUses(b *testing.B) {
	for _, count := range []int{5000, 50_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			n := newTestNode(b)
			write := func(items []replication.Item) {
				for batch := range slices.Chunk(items, 500) {
					_, token, err := n.batcher.Submit(b.Context(), replication.Write{Items: batch})
					if err != nil {
						b.Fatal(err)
					}
					n.caughtUp(b, token)
				}
			}
			var keys, uses []replication.Item
			for i := range count {
				key, _, _ := shortline.NewTillKey([]byte("seed"), "till", shortline.StoreID(fmt.Sprint(i)), morning)
				keys = append(keys, replication.Item{Key: &key})
				uses = append(uses, replication.Item{Use: &shortline.KeyUse{ID: key.ID, At: morning}})
			}
			write(keys)
			slices.SortFunc(uses, func(x, y replication.Item) int { return cmp.Compare(x.Use.ID, y.Use.ID) })
			for b.Loop() {
				for _, item := range uses {
					item.Use.At = item.Use.At.Add(time.Hour)
				}
				write(uses)
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*count), "µs/key")
		})
	}
}
