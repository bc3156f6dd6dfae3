package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// The command repeats its request until nothing is left to do, even while the control plane has no leader.
func TestRegionSettings(t *testing.T) {
	const servers = `"regions":[{"region":"a","primary":true,"works":true,"settings":[{"name":"max_connections",` +
		`"value":"200","given":"300","next":"300"}]},{"region":"b","settings":[],"err":"silent"}],"left":["move it"]`
	steps := []string{`{"did":{"region":"b","set":{"max_connections":"300"}},` + servers + `}`, "",
		`{"did":{"region":"b","restart":true},` + servers + `}`,
		`{"did":{"region":"b","wait":"it is back"},` + servers + `}`, `{"did":{},` + servers + `}`}
	n, bodies, old := 0, []string{}, false
	f := newFakeAPI(t)
	f.answer = func(w http.ResponseWriter, r *http.Request, body []byte) bool {
		if r.URL.Path != "/admin/v1/settings" || old {
			return false
		}
		text := steps[len(steps)-1]
		if r.Method == http.MethodPost {
			text, bodies = steps[n], append(bodies, string(body))
			n++
		}
		if text == "" {
			reply(w, 503, `{"type":"/problems/no-leader","title":"none","status":503,"detail":"none"}`)
		} else {
			reply(w, 200, text)
		}
		return true
	}
	region := func(args ...string) ran {
		return shell(t, nil, "", append([]string{"region", "settings", "--admin-server", f.URL}, args...)...)
	}
	const table = "SETTING          a                         b\nmax_connections  200, 300 after a restart  -\n" +
		"next: move it\n"
	if got := region(); got.code != 0 || got.stdout != table || got.stderr != "" {
		t.Errorf("%+v", got)
	}
	got := region("Max_Connections=300", "--restart")
	if want := "… b: max_connections=300\n… the control plane has no leader\n… b: PostgreSQL is restarted\n" +
		"… b: waiting until it is back\n"; got.code != 0 || got.stdout != table || got.stderr != want {
		t.Errorf("%+v", got)
	}
	if len(bodies) != len(steps) ||
		bodies[0] != `{"restart":true,"restart_primary":false,"set":{"max_connections":"300"}}` {
		t.Errorf("%q", bodies)
	}
	if got = region("max_connections"); got.code != 2 || !strings.Contains(got.stderr, "is not NAME=VALUE") {
		t.Errorf("%+v", got)
	}
	steps, n = slices.Repeat(steps[3:4], 1000), 0
	if got = region("--restart", "--timeout", "100ms"); got.code != 1 ||
		!strings.Contains(got.stderr, "not done after 100ms") {
		t.Errorf("%+v", got)
	}
	if old = true; !strings.Contains(region().stderr, "older version") {
		t.Errorf("%+v", region())
	}
}
