package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// All data written by an earlier release can be opened: stores, deletions, lines, history, keys, tokens and the stored
// responses for retries. SHORTLINE_TEST_OLD names the program of that release.
func TestServeOpensDataOfARelease(t *testing.T) {
	old := os.Getenv("SHORTLINE_TEST_OLD")
	if old == "" {
		t.Skip("SHORTLINE_TEST_OLD names no program of a release")
	}
	t.Run("SQLite", func(t *testing.T) { opensDataOf(t, old) })
	t.Run("PostgreSQL", func(t *testing.T) {
		primary, _ := startDatabase(t)
		opensDataOf(t, old, "--postgres", primary.DSN("shortline", "shortline"))
	})
}

func opensDataOf(t *testing.T, old string, args ...string) {
	const stores = 300
	data, admin := filepath.Join(t.TempDir(), "data"), freeAddr(t)
	p := startProgram(t, old, data, append(args, "--admin-listen", admin)...)
	p.stores(stores)
	p.object(200, "PUT", "/v1/stores/s0", `{"name":"Bäckerei \"Süß\" 🥨","brand":"B","lat":-33.87,"lng":151.21,
		"address":{"street":"1 George St","city":"Sydney","state":"NSW","postcode":"2000","country":"AU"},
		"timezone":"Australia/Sydney","hours":"24/7","tags":["bakery","cafe"],"service_s":45,"phone":"+61 2"}`)
	token := ""
	for i := range 100 {
		token = p.report(fmt.Sprint("s", i%40), fmt.Sprintf(`{"length":%d}`, i))
	}
	once := func() any {
		return p.object(200, "POST", "/v1/stores/s1/queue", `{"delta":7}`, "Idempotency-Key", "once")
	}
	answer, deleted := once(), fmt.Sprint("/v1/stores/s", stores-1)
	p.do("DELETE", deleted, "", "")
	desk := &process{t: t, api: "http://" + admin, key: p.key}
	const oneStore = `{"name":"till","scopes":["queue:write"],"stores":["s2"]}`
	till := desk.object(201, "POST", "/admin/v1/keys", oneStore)
	revoked := desk.object(201, "POST", "/admin/v1/keys", oneStore)
	desk.object(200, "DELETE", fmt.Sprint("/admin/v1/keys/", revoked["id"]), "")
	// History uses the store's time zone. The release assumed UTC for a store without one, so compare s0, which has
	// one.
	was := map[string]any{"/v1/stores/s0/stats": p.object(200, "GET", "/v1/stores/s0/stats", "")}
	for i := range stores - 1 {
		for _, part := range []string{"", "/queue"} {
			path := fmt.Sprint("/v1/stores/s", i, part)
			was[path] = p.object(200, "GET", path, "")
		}
	}
	if err := p.cmd.Process.Kill(); err != nil { // acknowledged writes need no clean shutdown
		t.Fatal(err)
	}
	<-p.exited

	p = start(t, data, args...)
	p.object(200, "GET", "/v1/stores/s0/queue", "", "Shortline-Token", token)
	if d := lacking(answer, once()); d != "" {
		t.Errorf("a repeated request: %s", d)
	}
	for path, before := range was {
		if d := lacking(before, p.object(200, "GET", path, "")); d != "" {
			t.Fatalf("%s: %s", path, d)
		}
	}
	p.object(404, "GET", deleted, "")
	reports := func(want int, key map[string]any, id string) {
		t.Helper()
		p.object(want, "POST", "/v1/stores/"+id+"/queue", `{"delta":1}`, "Authorization",
			fmt.Sprint("Bearer ", key["key"]))
	}
	reports(200, till, "s2")
	reports(403, till, "s3")
	reports(401, revoked, "s2")
	p.stop()
}

// object sends a request that must be answered with the status, and decodes the answer.
func (p *process) object(want int, method, path, body string, header ...string) (answer map[string]any) {
	p.t.Helper()
	status, text := p.do(method, path, "application/json", body, header...)
	if err := json.Unmarshal(text, &answer); err != nil || status != want {
		p.t.Fatalf("%s %s: %d %s, want %d", method, path, status, text, want)
	}
	return answer
}

// byTheClock are response members that depend on the time of the request.
var byTheClock = []string{"as_of", "lag_s", "age_s", "from", "to", "wait_s"}

// lacking names a value of the old JSON document that the new one lacks, or returns "". Objects may gain members.
func lacking(was, now any) string {
	switch was := was.(type) {
	case map[string]any:
		now, _ := now.(map[string]any)
		for name, value := range was {
			if d := lacking(value, now[name]); d != "" && !slices.Contains(byTheClock, name) {
				return name + " " + d
			}
		}
		return ""
	case []any:
		if now, _ := now.([]any); len(now) == len(was) {
			for i := range was {
				if d := lacking(was[i], now[i]); d != "" {
					return fmt.Sprint(i, " ", d)
				}
			}
			return ""
		}
	default:
		if was == now {
			return ""
		}
	}
	return fmt.Sprintf("is %v, was %v", now, was)
}
