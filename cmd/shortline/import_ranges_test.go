package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestLongImportsSendRangesOfIDs(t *testing.T) {
	const rows, stores = 3 * rangesAfter, 10_000
	for _, inOrder := range []bool{false, true} {
		lines, sent := map[string]int{}, 0
		open := openChunks{inOrder: inOrder, send: func(c *chunk) {
			var ids []int
			for _, r := range c.rows {
				if sent++; r.line <= lines[r.id] || inOrder && r.line != sent {
					t.Fatalf("line %d of store %s is out of order", r.line, r.id)
				}
				n, _ := strconv.Atoi(r.id)
				lines[r.id], ids = r.line, append(ids, n)
			}
			if span := slices.Max(ids) - slices.Min(ids); !inOrder && sent > rangesAfter && span > stores/10 {
				t.Fatalf("a chunk spans %d ids", span)
			}
		}}
		random := rand.New(rand.NewPCG(1, 2))
		for line := 1; line <= rows; line++ {
			id := fmt.Sprintf("%04d", random.IntN(stores))
			c := open.chunkOf(id)
			c.rows = append(c.rows, sentRow{line: line, id: id})
			open.sendIfFull(c)
		}
		if open.flush(); sent != rows {
			t.Errorf("%d of %d rows were sent", sent, rows)
		}
	}
}

func TestImportSendsEveryRange(t *testing.T) {
	t.Chdir(t.TempDir())
	api := newFakeAPI(t)
	var rows strings.Builder
	rows.WriteString("id,name,lat,lng\n")
	const stores = rangesAfter + 1500
	for i := range stores {
		fmt.Fprintf(&rows, "s%d,Early,1,1\n", stores-i)
	}
	fmt.Fprintf(&rows, "s1,Late,1,1\ns%d,Late,1,1\n", stores)
	write(t, "stores.csv", rows.String())
	got := shell(t, map[string]string{"SHORTLINE_SERVER": api.URL}, "", "import", "stores.csv")
	if len(api.stores) != stores {
		t.Errorf("%d of %d stores arrived: %+v", len(api.stores), stores, got)
	}
	for _, id := range []string{"s1", fmt.Sprint("s", stores)} {
		if !strings.Contains(api.stores[id], "Late") {
			t.Errorf("the earlier row won: %s", api.stores[id])
		}
	}
}
