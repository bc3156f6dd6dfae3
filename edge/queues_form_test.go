package edge_test

import (
	"strings"
	"testing"
)

func TestFormReports(t *testing.T) {
	n, _ := newManagedNode(t)
	_, till := n.newKey(t, "queue:write", "a")
	const queue, form = "/v1/stores/a/queue", "Content-Type: application/x-www-form-urlencoded; charset=UTF-8"
	for _, c := range []struct {
		body, header string
		status       int
		has          string
	}{
		{"length=5", form, 200, `"length":5,`},
		{"delta=+2\r\n", form, 200, `"length":7,`},
		{"length=&delta=-1", form, 200, `"length":6,`},
		{"delta=%2B1", "Idempotency-Key: once", 200, `"length":7,`},
		{"delta=%2B1", "Idempotency-Key: once", 200, `"length":7,`},
		{"length=1&observed_at=2026-11-23T09:30:00+01:00", form, 200, "older than"},
		{"wait_s=600", form, 200, `"reported_wait_s":600`},
		{"length=null", form, 200, `"length":null`},
		{`{"length":3}`, form, 200, `"length":3,`},
		{`{"length":4}`, "Content-Type: ", 200, `"length":4,`},
		{"closed_until=today", form, 200, `"closed_until":"2026-11-24`},
		{" ", form, 400, "empty"},
		{"length=", form, 422, "exactly one"},
		{"length=1&delta=1", form, 422, "exactly one"},
		{"length=-1", form, 422, "not between 0"},
		{"length=five", form, 400, "not a whole number"},
		{"length=1&length=2", form, 400, "more than once"},
		{"lenght=1", form, 400, "lenght"},
		{"length=%zz", form, 400, "encoded"},
		{"length=1" + strings.Repeat("&", 5000), form, 413, ""},
	} {
		rep := n.do(t, "POST", queue, c.body, bearer(till), form, c.header, lenientRequest)
		if rep.status != c.status || !strings.Contains(string(rep.body), c.has) {
			t.Errorf("%.50q: %d %s, want %d with %s", c.body, rep.status, rep.body, c.status, c.has)
		}
	}
	n.do(t, "POST", queue, "length=1", bearer(till), form).want(t, 200) // as documented
	n.do(t, "POST", queue, "length=1&key="+till, form, lenientRequest).want(t, 200)
	n.do(t, "POST", queue, "length=1", form).want(t, 401)
	n.do(t, "POST", "/v1/stores/b/queue", "length=1&key="+till, form).want(t, 403)
	n.do(t, "POST", queue+"?key="+till, "length=1", form).want(t, 400)
}
