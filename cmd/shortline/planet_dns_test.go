package main

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// dnsCities each have a network of their own: 20.N.0.0/24.
var dnsCities = []geo.Point{
	{Lat: 40.71, Lng: -74.01}, {Lat: 34.05, Lng: -118.24}, {Lat: 41.88, Lng: -87.63}, {Lat: 43.65, Lng: -79.38},
	{Lat: 19.43, Lng: -99.13}, {Lat: -23.55, Lng: -46.63}, {Lat: -34.6, Lng: -58.38},
	{Lat: -12.05, Lng: -77.04}, {Lat: 4.71, Lng: -74.07}, {Lat: -33.45, Lng: -70.67}, {Lat: 51.51, Lng: -0.13},
	{Lat: 48.86, Lng: 2.35}, {Lat: 52.52, Lng: 13.41}, {Lat: 40.42, Lng: -3.7},
	{Lat: 41.9, Lng: 12.5}, {Lat: 52.23, Lng: 21.01}, {Lat: 59.33, Lng: 18.07}, {Lat: 50.45, Lng: 30.52},
	{Lat: 41.01, Lng: 28.98}, {Lat: 55.76, Lng: 37.62}, {Lat: 30.04, Lng: 31.24},
	{Lat: 6.52, Lng: 3.38}, {Lat: -1.29, Lng: 36.82}, {Lat: -26.2, Lng: 28.05}, {Lat: 33.57, Lng: -7.59},
	{Lat: 25.2, Lng: 55.27}, {Lat: 24.71, Lng: 46.68}, {Lat: 35.69, Lng: 51.39},
	{Lat: 24.86, Lng: 67}, {Lat: 19.08, Lng: 72.88}, {Lat: 28.61, Lng: 77.21}, {Lat: 23.81, Lng: 90.41},
	{Lat: 13.76, Lng: 100.5}, {Lat: -6.21, Lng: 106.85}, {Lat: 14.6, Lng: 120.98},
	{Lat: 21.03, Lng: 105.85}, {Lat: 22.32, Lng: 114.17}, {Lat: 31.23, Lng: 121.47}, {Lat: 39.9, Lng: 116.41},
	{Lat: 25.03, Lng: 121.57}, {Lat: 37.57, Lng: 126.98}, {Lat: 35.68, Lng: 139.65},
	{Lat: -33.87, Lng: 151.21}, {Lat: -31.95, Lng: 115.86}, {Lat: -36.85, Lng: 174.76}, {Lat: 21.31, Lng: -157.86},
	{Lat: 61.22, Lng: -149.9}, {Lat: 49.28, Lng: -123.12}, {Lat: 64.15, Lng: -21.94}, {Lat: 29.76, Lng: -95.37},
}

const dnsZone = "shortline.test"

// TestPlanetDNS queries the name servers of three regions for clients in fifty cities, before and after one region is
// drained and another dies. With SHORTLINE_TEST_LONG=1 it also checks how long those regions stay in the answers, which
// needs an idle machine.
func TestPlanetDNS(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	public := map[regions.ID]string{
		"us-east": "198.51.100.1", "eu-west": "198.51.100.2", "ap-southeast": "198.51.100.3",
	}
	args := map[regions.ID][]string{}
	for id, addr := range public {
		args[id] = []string{"--public-addr", addr}
	}
	w := startWorld(t, 1, planet.Options{Nodes: 2, RegionArgs: args,
		NodeArgs: []string{"--dns-listen", "127.0.0.1:0", "--dns-zone", dnsZone, "--dns-rate", "-1", "--geoip",
			citiesGeoIP(t)}})
	us, eu, ap := w.Region("us-east"), w.Region("eu-west"), w.Region("ap-southeast")
	servers := map[*planet.Node]string{}
	for _, n := range w.Nodes() {
		servers[n] = w.nameServer(n)
	}

	// answers reports whether every running name server sends every city to the nearest region in use.
	answers := func(used ...*planet.Region) bool {
		for n, server := range servers {
			for i, city := range dnsCities {
				nearest := used[0]
				for _, r := range used[1:] {
					if geo.Distance(city, r.At) < geo.Distance(city, nearest.At) {
						nearest = r
					}
				}
				if n.Running() && w.lookUp(server, i) != public[nearest.ID] {
					return false
				}
			}
		}
		return true
	}
	gone := func(what string, limit time.Duration, act func(), used ...*planet.Region) {
		t.Helper()
		began := time.Now()
		act()
		w.eventually("no city is led to "+what, func() bool { return answers(used...) })
		took := time.Since(began).Round(10 * time.Millisecond)
		t.Logf("%s is in no answer after %v", what, took)
		if longTests && took > limit {
			t.Errorf("%s was in answers for %v, and may be for %v", what, took, limit)
		}
		for range 5 {
			if !answers(used...) {
				t.Fatalf("an answer leads to %s again", what)
			}
		}
	}
	operate := func(verb string) {
		_, err := w.client(us.Nodes[0], new(client.Session)).AdminPost(w.deadline(), "regions/eu-west/"+verb,
			map[string]any{"reason": "a test"}, nil)
		w.check(err)
	}
	w.eventually("each city is led to the nearest region", func() bool { return answers(us, eu, ap) })

	gone("the drained region", 2*time.Second, func() { operate("drain") }, us, ap)
	operate("undrain")
	w.eventually("the region is back", func() bool { return answers(us, eu, ap) })

	gone("the dead region", 8*time.Second, func() {
		for _, n := range ap.Nodes {
			n.Kill()
		}
		ap.Postgres.Kill()
		for _, n := range ap.Redis.Nodes() {
			n.Kill()
		}
	}, us, eu)
}

// nameServer returns the DNS address that a node logs when it starts.
func (w *world) nameServer(n *planet.Node) (addr string) {
	w.Helper()
	said := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(n.Name()) + ` +\| .*msg="DNS listens" addr=(\S+)`)
	w.eventually(n.Name()+" listens for DNS", func() bool {
		m := said.FindStringSubmatch(w.out.String())
		if m != nil {
			addr = m[1]
		}
		return m != nil
	})
	return addr
}

// citiesGeoIP makes a database of dnsCities.
func citiesGeoIP(t *testing.T) string {
	t.Helper()
	db, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "Test-City",
		Description: map[string]string{"en": "test"}, RecordSize: 24, IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range dnsCities {
		_, network, err := net.ParseCIDR(fmt.Sprintf("20.%d.0.0/24", i))
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Insert(network,
			mmdbtype.Map{"location": mmdbtype.Map{
				"latitude": mmdbtype.Float64(c.Lat), "longitude": mmdbtype.Float64(c.Lng),
			}}); err != nil {
			t.Fatal(err)
		}
	}
	return writtenGeoIP(t, db)
}

// lookUp queries a name server for a client in a city, like a resolver that sends the client's subnet. It returns the
// single address in the response, or "" for any other response.
func (w *world) lookUp(server string, city int) string {
	w.Helper()
	name := dnsmessage.MustNewName(dnsZone + ".")
	b := dnsmessage.NewBuilder(nil, dnsmessage.Header{ID: uint16(city + 1)})
	w.check(b.StartQuestions())
	w.check(b.Question(dnsmessage.Question{Name: name, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}))
	w.check(b.StartAdditionals())
	var opt dnsmessage.ResourceHeader
	w.check(opt.SetEDNS0(1232, dnsmessage.RCodeSuccess, false))
	subnet := []byte{0, 1, 24, 0, 20, byte(city), 0} // RFC 7871: family, source prefix, scope prefix, network
	w.check(b.OPTResource(opt, dnsmessage.OPTResource{Options: []dnsmessage.Option{{Code: 8, Data: subnet}}}))
	query, err := b.Finish()
	w.check(err)
	conn, err := net.DialTimeout("udp", server, time.Second)
	if err != nil {
		return ""
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(2 * time.Second))
	answer := make([]byte, 1500)
	if _, err := conn.Write(query); err != nil {
		return ""
	}
	n, err := conn.Read(answer)
	if err != nil {
		return ""
	}
	var m dnsmessage.Message
	w.check(m.Unpack(answer[:n]))
	if len(m.Answers) != 1 {
		return ""
	}
	a, ok := m.Answers[0].Body.(*dnsmessage.AResource)
	if !ok {
		return ""
	}
	return netip.AddrFrom4(a.A).String()
}
