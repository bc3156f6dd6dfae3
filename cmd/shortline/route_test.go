package main

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/shortline/shortline/edge/client"
)

var exportedRegions = []client.RegionInfo{
	{Name: "eu-west", Lat: 53.35, Lng: -6.26, State: "active", URL: "https://eu.example:8443",
		Nodes: []client.RegionNode{
			{Name: "a", Addrs: []string{"192.0.2.1", "2001:db8::1"}}, {Name: "b", Addrs: []string{"192.0.2.2"}},
		}},
	{Name: "us-east", Lat: 39.04, Lng: -77.49, State: "active", Nodes: []client.RegionNode{
		{Name: "c", Addrs: []string{"192.0.2.9"}}, {Name: "d", Addrs: []string{"no address", "::ffff:192.0.2.9"}},
	}},
}

func TestRouteExports(t *testing.T) {
	for name, want := range map[string][]string{
		"gdnsd": {"eu-west => [ 53.3500, -6.2600 ]",
			"eu-west => { addrs_v4 => [ 192.0.2.1, 192.0.2.2 ], addrs_v6 => [ 2001:db8::1 ] }",
			"us-east => { addrs_v4 => [ 192.0.2.9 ] }",
			"{ plugin => tcp_connect, port => 8443,", "stores.example.org. 30 DYNA geoip!shortline"},
		"powerdns": {`stores.example.org. 30 IN LUA A "ifportup(8443, {'192.0.2.1', '192.0.2.2', '192.0.2.9'}, ` +
			`{selector='pickclosest', backupSelector='pickclosest'})"`, "LUA AAAA", "'2001:db8::1'"},
		"route53": {`"SetIdentifier": "us-east"`, `"Latitude": "39.04"`, `"Longitude": "-77.49"`,
			`"Value": "2001:db8::1"`},
	} {
		got := exported(t, name, exportedRegions)
		for _, w := range want {
			if !strings.Contains(got, w) {
				t.Errorf("%s does not have %s:\n%s", name, w, got)
			}
		}
		if strings.Contains(got, "no address") {
			t.Errorf("%s has what is no address", name)
		}
	}
	plain := exportedRegions[0]
	plain.URL = "http://eu.example"
	if got := exported(t, "gdnsd", []client.RegionInfo{plain}); !strings.Contains(got,
		"{ plugin => http_status, url_path => /healthz, vhost => stores.example.org, port => 80,") {
		t.Errorf("where clients speak HTTP gdnsd does not ask for the health:\n%s", got)
	}
}

func exported(t *testing.T, form string, rs []client.RegionInfo) string {
	t.Helper()
	var b strings.Builder
	if err := exports[form](&b, "stores.example.org", rs); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestRoute53Batch decodes the export as the ChangeBatch type of Route 53's API, with only the fields that it uses.
func TestRoute53Batch(t *testing.T) {
	var batch struct {
		Comment string
		Changes []struct {
			Action            string
			ResourceRecordSet struct {
				Name, Type, SetIdentifier string
				TTL                       int64
				ResourceRecords           []struct{ Value string }
				GeoProximityLocation      struct {
					Bias        int32
					Coordinates struct{ Latitude, Longitude string }
				}
			}
		}
	}
	d := json.NewDecoder(strings.NewReader(exported(t, "route53", exportedRegions)))
	d.DisallowUnknownFields()
	if err := d.Decode(&batch); err != nil {
		t.Fatal(err)
	}
	degrees := regexp.MustCompile(`^-?[0-9]{1,3}(\.[0-9]{1,2})?$`) // Route 53 accepts at most two decimals
	var sets []string
	for _, c := range batch.Changes {
		r := c.ResourceRecordSet
		sets = append(sets, r.SetIdentifier+" "+r.Type)
		if at := r.GeoProximityLocation.Coordinates; c.Action != "UPSERT" || r.Name != "stores.example.org." ||
			r.TTL != 30 || len(r.ResourceRecords) == 0 ||
			!degrees.MatchString(at.Latitude) || !degrees.MatchString(at.Longitude) {
			t.Errorf("the change %+v", c)
		}
	}
	if got := strings.Join(sets, ", "); got != "eu-west A, eu-west AAAA, us-east A" {
		t.Errorf("the batch has %s", got)
	}
}

func TestRouteCommands(t *testing.T) {
	api := newFakeAPI(t)
	api.answer = func(w http.ResponseWriter, r *http.Request, _ []byte) bool {
		switch r.URL.Path {
		case "/admin/v1/route":
			reply(w, 200, `{"regions":[{"name":"eu-west","distance_m":464000,"health":"healthy","state":"active",`+
				`"url":"https://eu.example","why":"nearest"}],"client":{"lat":51.5,"lng":-0.1,"source":"query"},`+
				`"explanation":"eu-west is the nearest"}`)
		case "/v1/regions":
			reply(w, 200,
				`{"regions":[{"name":"eu-west","role":"primary","state":"active",`+
					`"nodes":[{"addrs":["192.0.2.1"]}]},{"name":"us-east","role":"standby","state":"drained",`+
					`"nodes":[{"addrs":["192.0.2.9"]}]},
				{"name":"tie","role":"witness","state":"active","nodes":[{"addrs":["192.0.2.17"]}]},`+
					`{"name":"ap-south","role":"standby","state":"active","nodes":[{}]}]}`)
		default:
			return false
		}
		return true
	}
	env := map[string]string{"SHORTLINE_SERVER": api.URL, "SHORTLINE_ADMIN_SERVER": api.URL, "SHORTLINE_KEY": "sl_k"}
	for _, tt := range []struct {
		args string
		code int
		want string // a substring of the output
		asks string // the request to the API; "" for none
	}{
		{"explain 51.5,-0.1", 0, "eu-west is the nearest", "GET /admin/v1/route?lat=51.5&lng=-0.1"},
		{"explain 51.5 -0.1", 0, "464 km", "GET /admin/v1/route?lat=51.5&lng=-0.1"},
		{"explain 2001:DB8::1", 0, "nearest", "GET /admin/v1/route?addr=2001%3Adb8%3A%3A1"},
		{"explain 203.0.113", 2, `"203.0.113" is neither an IP address nor a place`, ""},
		{"explain 203.0.113.0/24", 2, "neither an IP address nor a place", ""},
		{"explain 91,0", 2, "latitude", ""},
		{"explain 1,2,3", 2, "neither an IP address nor a place", ""},
		{"export gdnsd --zone stores.example.org.", 0, "datacenters => [ eu-west ],", "GET /v1/regions"},
		{"export bind --zone stores.example.org", 2, `"bind" is none of gdnsd, powerdns, route53`, ""},
		{"export gdnsd", 2, "--zone is the name that clients ask for", ""},
		{"export powerdns --zone a\"b", 2, "--zone is the name that clients ask for", ""},
	} {
		_, _, _, before := api.last()
		got := shell(t, env, "", append([]string{"route"}, strings.Fields(tt.args)...)...)
		asked, _, _, after := api.last()
		if after == before {
			asked = ""
		}
		if got.code != tt.code || !strings.Contains(got.stdout+got.stderr, tt.want) || asked != tt.asks {
			t.Errorf("route %s: code %d after asking for %q\n%s%s", tt.args, got.code, asked, got.stdout, got.stderr)
		}
	}
}
