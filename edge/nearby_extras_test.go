package edge_test

import (
	"strings"
	"testing"

	"github.com/shortline/shortline"
)

func TestNearbyExtras(t *testing.T) {
	n := newTestNode(t, unhurried)
	n.put(t, shortline.Store{ID: "a", Name: "A", Brand: `Mc"Bean`, Tags: []string{"wifi"}, Hours: "24/7", Phone: "1"})
	n.put(t, shortline.Store{ID: "b", Name: "B"})
	const near = "/v1/nearby?lat=0&lng=0"
	want := func(fields, stores string) {
		t.Helper()
		body := string(n.get(t, near+"&fields="+fields).want(t, 200).body)
		if !strings.HasPrefix(body, `{"stores":[`+stores+`],`) {
			t.Errorf("fields=%s answers %s, want %s", fields, body, stores)
		}
	}
	want("brand,tags,hours,phone", `{"brand":"Mc\"Bean","tags":["wifi"],"hours":"24/7","phone":"1"},`+
		`{"brand":"","tags":[],"hours":"","phone":""}`)
	if body := n.get(t, near).body; strings.Contains(string(body), "brand") {
		t.Errorf("a plain answer is %s", body)
	}
	n.store.rows.set(broken)
	n.put(t, shortline.Store{ID: "b", Name: "B", Phone: "2"})
	want("id,phone,tags", `{"id":"a","tags":["wifi"],"phone":"1"},{"id":"b","tags":null,"phone":null}`)
	n.store.rows.set(nil)
	want("name,phone", `{"name":"A","phone":"1"},{"name":"B","phone":"2"}`)
}
