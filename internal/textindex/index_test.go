package textindex

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

func indexOf(stores ...shortline.Store) *Index {
	x := new(Index)
	for i := range stores {
		x.Put(geo.Ref(i), 1, &stores[i])
	}
	return x
}

func find(t testing.TB, x *Index, q Query) (refs []geo.Ref) {
	t.Helper()
	q.Limit = 10
	if q.ID == nil {
		q.ID = func(geo.Ref) (shortline.StoreID, bool) { return "", true }
	}
	hits, err := x.Search(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range hits {
		refs = append(refs, h.Ref)
	}
	return refs
}

func TestWords(t *testing.T) {
	for _, c := range []struct{ name, found, missed string }{
		{"Café Zürich", "cafe,ZUR,zür caf,cafe\u0301,ｃａｆｅ", "afe,cafes,cafe bern,,|,%"},
		{"Große Straße", "grosse,STRASSE,straß", "rosse"},
		{"Łódź Nørreport İstanbul Kadıköy Đà Nẵng", "lodz,norre,istanbul,KADIKOY,da nang", "odz"},
		{"ΟΔΌΣ Ёлка", "οδος,елк", "δος"},
		{"McDonald’s O'Hare l'Opéra", "mcdonalds,mcdonald's,ohare,o hare,opera", "donald"},
		{"SW1A 1AA 150-0002 2040021", "sw1a1aa,1aa,1500002,150-0002,204-0021", "500"},
		{"スターバックスコーヒー渋谷駅前店", "渋谷,駅,こーひー,ｽﾀｰﾊﾞｯｸｽ,スターバックス渋谷,渋谷　コーヒー", "谷渋,新宿"},
		{"JR東京駅GRANSTA店", "gran,jr東京,東京 jr", "京都"},
		{"강남역점", "강남,역점", "남강"},
		{"สาขาสยามพารากอน", "สยาม", "สีลม"},
		{"مَقْهَى दिल्ली", "مقهى,दिल्", "दल"},
	} {
		x := indexOf(shortline.Store{Name: c.name})
		for want, queries := range []string{c.missed, c.found} {
			for text := range strings.SplitSeq(queries, ",") {
				if got := len(find(t, x, Query{Text: text})); got != want {
					t.Errorf("%q finds %q %d times", text, c.name, got)
				}
			}
		}
	}
}

func TestOrder(t *testing.T) {
	x := indexOf(
		shortline.Store{Name: "A", Address: &shortline.Address{Street: "Parkway"}},
		shortline.Store{Name: "Parkside"},
		shortline.Store{Name: "Park Lane", Lat: 0.001},
		shortline.Store{Name: "Park", Lat: 40})
	if got := find(t, x, Query{Text: "park"}); !slices.Equal(got, []geo.Ref{3, 2, 1, 0}) {
		t.Errorf("without a place: %v", got)
	}
	if got := find(t, x, Query{Text: "park", Near: &geo.Point{}}); !slices.Equal(got, []geo.Ref{2, 1, 0, 3}) {
		t.Errorf("with a place: %v", got)
	}
	x = indexOf(shortline.Store{Name: "Place at the Pike", Lat: 3}, shortline.Store{Name: "Pike Place", Lat: 30})
	if got := find(t, x, Query{Text: "pike place", Near: &geo.Point{}}); !slices.Equal(got, []geo.Ref{1, 0}) {
		t.Errorf("words in a row: %v", got)
	}
}

func TestReplacedTextsAreDropped(t *testing.T) {
	x := indexOf(shortline.Store{Name: "first"}, shortline.Store{Name: "neighbour"})
	for rev := range uint64(1000) {
		x.Put(0, rev, &shortline.Store{Name: fmt.Sprint("name", rev), Brand: strings.Repeat("ﷺ", 130)})
	}
	x.Put(0, 5, &shortline.Store{Name: "late"})
	for text, want := range map[string]int{"name999": 1, "neighbour": 1, "name998": 0, "late": 0} {
		if got := find(t, x, Query{Text: text}); len(got) != want {
			t.Errorf("%q finds %v", text, got)
		}
	}
	if n := len(x.pages[0].texts); n > 2*maxText {
		t.Errorf("two stores take %d bytes", n)
	}
}

func randomStores(n int) []shortline.Store {
	random := rand.New(rand.NewPCG(1, 2))
	word := func() (w string) {
		for range 3 + random.IntN(2) {
			w += string([]byte{"bcdfghklmnprstvw"[random.IntN(16)], "aeiou"[random.IntN(5)]})
		}
		return w
	}
	stores := make([]shortline.Store, n)
	for i := range stores {
		stores[i] = shortline.Store{ID: shortline.StoreID(fmt.Sprint(i)), Name: word() + " " + word(),
			Brand: "Beanstalk", Lat: 120*random.Float64() - 60, Lng: 360*random.Float64() - 180,
			Address: &shortline.Address{Street: fmt.Sprint(i%200, " ", word(), " Street"), City: word(),
				Postcode: fmt.Sprint(10000 + i%90000)}}
	}
	return stores
}

func TestSearchAgainstBruteForce(t *testing.T) {
	stores := randomStores(3*pageSize + 500)
	x := indexOf(stores...)
	id := func(ref geo.Ref) (shortline.StoreID, bool) { return stores[ref].ID, ref%7 != 0 }
	for i, text := range []string{"b", "bean", "street", "ka", "ka mo", "12 s", "1003", stores[3000].Name} {
		near, p := geo.Point{Lat: stores[i].Lat, Lng: stores[i].Lng}, compile(text)
		var all []Hit
		for ref, s := range stores {
			if words := appendText(nil, &s); p.penalty(words) > 0 && ref%7 != 0 {
				distance := nearMetres + vectorOf(near).distance(vectorOf(geo.Point{Lat: s.Lat, Lng: s.Lng}))
				all = append(all,
					Hit{geo.Ref(ref), p.penalty(words) * distance, bytes.IndexByte(words, endField), s.ID})
			}
		}
		slices.SortFunc(all, compareHits)
		want, got := all[:min(len(all), 10)],
			find(t, x, Query{Text: text, Near: &near, Start: geo.Ref(500 * i), ID: id})
		if len(got) == 0 || !slices.EqualFunc(got, want, func(ref geo.Ref, h Hit) bool { return ref == h.Ref }) {
			t.Errorf("%q finds %v, want %v", text, got, want)
		}
	}
}

func TestCommonWordsEndEarly(t *testing.T) {
	stores := slices.Repeat([]shortline.Store{{Name: "a"}}, MaxRanked+4*pageSize)
	stores[len(stores)/2].Name = "a rare one" // the scan gets here last
	x, ranked := indexOf(stores...), 0
	find(t, x, Query{Text: "a", ID: func(geo.Ref) (shortline.StoreID, bool) { ranked++; return "", true }})
	if rare := find(t, x, Query{Text: "a rare"}); ranked > MaxRanked+2*pageSize || len(rare) != 1 {
		t.Errorf("a common word ranks %d stores, a rare one finds %v", ranked, rare)
	}
}

// FuzzMatch checks that a store matches its own name, and that the signature rules no match out.
func FuzzMatch(f *testing.F) {
	f.Add("O'Hare 渋谷駅 1-2", "ohare 谷")
	f.Add("a|b\t\x00\xff", "ab")
	f.Fuzz(func(t *testing.T, name, query string) {
		text := appendText(nil, &shortline.Store{Name: name})
		if p := compile(name); len(p.terms) > 0 && len(text) < maxText && p.penalty(text) == 0 {
			t.Errorf("%q does not match %q", p.terms, text)
		}
		if p, s := compile(query), signText(text); p.penalty(text) > 0 && !s.covers(&p.signature) {
			t.Errorf("the signature of %q rules %q out", text, p.terms)
		}
	})
}

func BenchmarkSearch(b *testing.B) {
	for _, n := range []int{25_000, 1_000_000} {
		stores := randomStores(n)
		x, size := indexOf(stores...), 0
		for _, p := range x.pages {
			size += cap(p.texts) + 40*pageSize
		}
		id := func(ref geo.Ref) (shortline.StoreID, bool) { return stores[ref].ID, true }
		for _, text := range []string{"s", "beanstalk", "kamo", "12 kamo street", "beanstalks"} {
			for _, near := range []*geo.Point{nil, {Lat: 50, Lng: 8}} {
				b.Run(fmt.Sprintf("%d/%s/near=%t", n, text, near != nil), func(b *testing.B) {
					for b.Loop() {
						find(b, x, Query{Text: text, Near: near, ID: id})
					}
					b.ReportMetric(float64(size/n), "B/store")
				})
			}
		}
	}
}
