package edge_test

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/shortline/shortline"
)

const asForm = "Content-Type: application/x-www-form-urlencoded"

func gzipped(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}

func (r reply) wantText(t *testing.T, status int, text string) {
	t.Helper()
	if !strings.Contains(string(r.want(t, status).body), text) {
		t.Errorf("the answer lacks %s: %s", text, r.body)
	}
}

func TestGzipBodies(t *testing.T) {
	n := newTestNode(t, unhurried)
	const queue, csv = "/v1/stores/a/queue", "id,name,lat,lng\na,A,1,1\n"
	post := func(path, body string, headers ...string) reply {
		return n.write(t, "POST", path, body, append(headers, "Content-Encoding: gzip", lenientRequest)...)
	}
	post("/v1/stores:import", gzipped(csv)[:30], "Content-Type: text/csv").want(t, 400)
	post("/v1/stores:preview", gzipped(csv), "Content-Type: text/csv").wantText(t, 200, `"created":1`)
	post("/v1/stores:import", gzipped(csv), "Content-Type: text/csv").wantText(t, 200, `"created":1`)
	post(queue, gzipped("length=4"), asForm).wantText(t, 200, `"length":4`)
	step := gzipped(`{"delta":1}`)
	post(queue, step, "Idempotency-Key: k").wantText(t, 200, `"length":5`)
	n.write(t, "POST", queue, `{"delta":1}`, "Idempotency-Key: k").wantText(t, 200, `"length":5`)

	post(queue, gzipped(`{"delta":1}`+strings.Repeat(" ", 1<<20))).wantText(t, 413, "4096 bytes")
	post(queue, strings.Repeat(gzipped(""), 500)+step).want(t, 413)
	for _, damaged := range []string{`{"delta":1}`, step[:len(step)-1], step[:len(step)-1] + "x"} {
		checkRefusal(t, post(queue, damaged), 400, "body")
	}
	if h := post(queue, step, "Content-Encoding: br").want(t, 415).header; h.Get("Accept-Encoding") != "gzip" {
		t.Errorf("the headers are %v", h)
	}
}

func TestNumbersAndTruthsOfOtherLanguages(t *testing.T) {
	n := newTestNode(t, unhurried)
	n.put(t, shortline.Store{ID: "a", Name: "A", Hours: "24/7"})
	n.put(t, shortline.Store{ID: "b", Name: "B"})
	const queue = "/v1/stores/a/queue"
	n.write(t, "POST", queue, `{"length":7.0}`).wantText(t, 200, `"length":7,`)
	n.write(t, "POST", queue, "delta=-1.0", asForm, lenientRequest).wantText(t, 200, `"length":6,`)
	n.write(t, "POST", "/v1/queues", `{"updates":[{"id":"b","length":null},{"id":"a","delta":1e1}]}`).
		wantText(t, 200, `"length":16,`)
	const near = "/v1/nearby?lat=0&lng=0&fields=id&limit=2.0&"
	n.get(t, near+"open_now=True", lenientRequest).wantText(t, 200, `[{"id":"a"}]`)
	n.get(t, near+"open_now=FALSE", lenientRequest).wantText(t, 200, `[{"id":"a"},{"id":"b"}]`)
	n.get(t, near+"max_wait=9000.0", lenientRequest).wantText(t, 200, `[{"id":"a"}]`)
	s := dialLive(t, n.api)
	s.send(t, `{"op":"subscribe","lat":0,"lng":0,"limit":1.0,"radius":"1km"}`)
	if e := s.want(t, "subscribed"); len(e.Stores) != 1 || e.Area.Radius != 1000 {
		t.Errorf("the snapshot is %+v", e)
	}
}

func TestFaultsAreBounded(t *testing.T) {
	n := newTestNode(t)
	body := `{"updates":[` + strings.Repeat(`{"x":1},`, 500) + `{}]}`
	p := n.write(t, "POST", "/v1/queues", body).wantProblem(t, 400, "malformed-request")
	if len(p.Errors) != 100 || !strings.Contains(p.Errors[99].Detail, "updates[99].x") {
		t.Errorf("the faults are %v", p.Errors)
	}
}

// The whole refusal arrives before the body ends, and the client can still send all of it.
func TestRefusalReachesASender(t *testing.T) {
	n := newTestNode(t, func(s *nodeSetup) { s.edge.BodyTimeout = 5 * time.Minute })
	const pieces = 32 // more than the kernel buffers
	piece, key := strings.Repeat(" ", 1<<20), "\r\n"+bearer(n.key)
	length := fmt.Sprint("Content-Length: ", pieces*len(piece))
	for _, c := range []struct {
		path, headers, piece string
		status               int
	}{
		{"/v1/stores/a/queue", length + key, piece, 413},
		{"/v1/stores/a/queue", "Transfer-Encoding: chunked" + key, "100000\r\n" + piece + "\r\n", 413},
		{"/v1/stores:import", length + "\r\nConnection: close", piece, 401},
		{"/v1/stores:import?a&b&c&d&e&f&g&h", length + "\r\nAccept-Encoding: gzip", piece, 400},
		{"/nowhere", length + "\r\nExpect: 100-continue", piece, 404},
	} {
		check := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("the sender to %s fails: %v", c.path, err)
			}
		}
		conn, err := net.Dial("tcp", strings.TrimPrefix(n.api, "http://"))
		check(conn, err)
		defer func() { _ = conn.Close() }()
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		check(fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\n%s\r\n\r\n%s", c.path, c.headers, c.piece))
		res, err := http.ReadResponse(bufio.NewReader(conn), nil)
		check(res, err)
		check(io.ReadAll(res.Body))
		if res.StatusCode != c.status {
			t.Errorf("%s answers %s, want %d", c.path, res.Status, c.status)
		}
		for range pieces - 1 {
			check(io.WriteString(conn, c.piece))
		}
	}
}
