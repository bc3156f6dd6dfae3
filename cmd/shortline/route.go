package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/geo"
)

func newRouteCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "route", Short: "explain and export the routing of clients"}
	cmd.AddCommand(newRouteExplainCommand(a), newRouteExportCommand(a))
	return cmd
}

func newRouteExplainCommand(a *app) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "explain IP|LAT,LNG",
		Short: "which region would a client be sent to, and why?",
		Long: `Shows the order of regions for a client with this address or place. /v1/route,
DNS and redirects all use this order. A node needs --geoip to locate an address.`,
		Example: "  shortline route explain 203.0.113.9\n  shortline route explain 51.5,-0.1",
		Args:    cobra.RangeArgs(1, 2),
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	to := newAdminTarget(a, cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		text := strings.TrimSpace(strings.Join(args, ","))
		var at geo.Point
		addr, err := netip.ParseAddr(text)
		if err != nil {
			text = strings.Join(args, ",")
			if at, err = geo.ParsePoint(text); err != nil {
				return usagef(cmd, "%q is neither an IP address nor a place: %w", strings.TrimSpace(text), err)
			}
			text = ""
		} else {
			text = addr.String()
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		answer, err := c.ExplainRoute(cmd.Context(), text, at.Lat, at.Lng)
		if err != nil {
			return fmt.Errorf("explain the route: %w", to.explain(err))
		}
		if asJSON {
			return printRaw(a.stdout, answer.Raw)
		}
		return printRoute(a, answer)
	}
	return cmd
}

func printRoute(a *app, answer *client.RouteAnswer) error {
	by := map[string]string{
		"query": "as asked", "geoip": "by the GeoIP database", "region": "not known, so that of the node's own region",
		"header": "by the header " + answer.Client.Header,
	}[answer.Client.Source]
	if _, err := fmt.Fprintf(a.stdout, "%s\nplace: %.4f,%.4f (%s)\n\n",
		printable(answer.Explanation), answer.Client.Lat, answer.Client.Lng, by); err != nil {
		return err
	}
	t := table{head: []string{"REGION", "DISTANCE", "HEALTH", "STATE", "URL", "WHY"},
		right: []bool{false, true, false, false, false, false}}
	for _, r := range answer.Regions {
		t.add(r.Name, distance(r.DistanceM), r.Health, r.State, r.URL, r.Why)
	}
	return t.print(a.stdout, terminalWidth(a.stdout), a.bold)
}

// exports are the output formats for other DNS servers.
var exports = map[string]func(w io.Writer, zone string, rs []client.RegionInfo) error{
	"gdnsd": exportGdnsd, "powerdns": exportPowerDNS, "route53": exportRoute53,
}

func newRouteExportCommand(a *app) *cobra.Command {
	var zone string
	cmd := &cobra.Command{
		Use:   "export gdnsd|powerdns|route53",
		Short: "write the regions for another DNS server",
		Long: `Writes the regions and their public addresses for another DNS server, as an
alternative to serve --dns-listen. It supports gdnsd's geoip plugin, PowerDNS
LUA records, and Amazon Route 53 geoproximity. Drained regions are left out. Run
it again when nodes change.`,
		Example:   "  shortline route export route53 --zone stores.example.org",
		Args:      cobra.ExactArgs(1),
		ValidArgs: []string{"gdnsd", "powerdns", "route53"},
	}
	cmd.Flags().StringVar(&zone, "zone", "", "`name` that clients ask for (required)")
	to := newTarget(a, cmd.Flags(), false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		export := exports[args[0]]
		if export == nil {
			return usagef(cmd, "%q is none of gdnsd, powerdns, route53", args[0])
		}
		if zone = strings.TrimSuffix(zone, "."); zone == "" || strings.ContainsAny(zone, " \"'\\{}\n") {
			return usagef(cmd, "--zone is the name that clients ask for, such as stores.example.org")
		}
		c, err := to.client(nil)
		if err != nil {
			return err
		}
		answer, err := c.Regions(cmd.Context())
		if err != nil {
			return fmt.Errorf("export the route: %w", to.explain(err))
		}
		var usable []client.RegionInfo
		for _, r := range answer.Regions {
			if r.State == "active" && r.Role != "witness" && len(addrsOf(r, false))+len(addrsOf(r, true)) > 0 {
				usable = append(usable, r)
			}
		}
		if len(usable) == 0 {
			return fmt.Errorf("no active region has a node with a public address; start nodes with --public-addr, " +
				"or an IP address in --advertise-url")
		}
		return export(a.stdout, zone, usable)
	}
	return cmd
}

// addrsOf returns the IPv4 or IPv6 addresses of a region's nodes. It removes duplicates, which Route 53 refuses.
func addrsOf(r client.RegionInfo, six bool) []string {
	var out []string
	for _, n := range r.Nodes {
		for _, text := range n.Addrs {
			a, err := netip.ParseAddr(text)
			if err != nil || a.Unmap().Is6() != six {
				continue
			}
			if text = a.Unmap().String(); !slices.Contains(out, text) {
				out = append(out, text)
			}
		}
	}
	return out
}

// exportGdnsd writes the parts of gdnsd's configuration and the zone's record.
func exportGdnsd(w io.Writer, zone string, rs []client.RegionInfo) error {
	port, https := apiPort(rs)
	check := fmt.Sprintf("plugin => http_status, url_path => /healthz, vhost => %s, port => %s", zone, port)
	if https { // http_status does not support TLS
		check = "plugin => tcp_connect, port => " + port
	}
	var b strings.Builder
	var names, coords []string
	for _, r := range rs {
		names = append(names, r.Name)
		coords = append(coords, fmt.Sprintf("      %s => [ %.4f, %.4f ]", r.Name, r.Lat, r.Lng))
	}
	fmt.Fprintf(&b, "# gdnsd: into the file \"config\"; set geoip2_db to a city database\nservice_types => {\n"+
		"  shortline => { %s, interval => 3, down_thresh => 3, up_thresh => 3 }\n}\nplugins => { geoip => {\n"+
		"  maps => { shortline => {\n    geoip2_db => /usr/share/GeoIP/city.mmdb,\n    datacenters => [ %s ],\n"+
		"    auto_dc_coords => {\n%s\n    }\n  } }\n  resources => { shortline => {\n    map => shortline, "+
		"service_types => shortline,\n    dcmap => {\n",
		check, strings.Join(names, ", "), strings.Join(coords, "\n"))
	for _, r := range rs {
		var kinds []string
		for _, kind := range []struct {
			name string
			six  bool
		}{{"addrs_v4", false}, {"addrs_v6", true}} {
			if addrs := addrsOf(r, kind.six); len(addrs) > 0 {
				kinds = append(kinds, fmt.Sprintf("%s => [ %s ]", kind.name, strings.Join(addrs, ", ")))
			}
		}
		fmt.Fprintf(&b, "      %s => { %s }\n", r.Name, strings.Join(kinds, ", "))
	}
	fmt.Fprintf(&b, "    }\n  } }\n} }\n\n; gdnsd: into the file of the zone\n%s. 30 DYNA geoip!shortline\n", zone)
	_, err := io.WriteString(w, b.String())
	return err
}

// apiPort returns the nodes' API port, for health checks, and whether it uses HTTPS.
func apiPort(rs []client.RegionInfo) (port string, https bool) {
	for _, r := range rs {
		u, err := url.Parse(r.URL)
		if err != nil || u.Host == "" {
			continue
		}
		https = u.Scheme == "https"
		if port = u.Port(); port == "" && https {
			port = "443"
		}
		return cmp.Or(port, "80"), https
	}
	return "80", false
}

// exportPowerDNS writes LUA records that give the nearest addresses which answer.
func exportPowerDNS(w io.Writer, zone string, rs []client.RegionInfo) error {
	port, _ := apiPort(rs)
	var b strings.Builder
	b.WriteString(
		"; PowerDNS: enable-lua-records=yes and the geoip backend with a city database; EDNS client subnet: " +
			"edns-subnet-processing=yes\n")
	for _, kind := range []struct {
		name string
		six  bool
	}{{"A", false}, {"AAAA", true}} {
		var all []string
		for _, r := range rs {
			for _, a := range addrsOf(r, kind.six) {
				all = append(all, "'"+a+"'")
			}
		}
		if len(all) > 0 {
			fmt.Fprintf(&b,
				"%s. 30 IN LUA %s \"ifportup(%s, {%s}, {selector='pickclosest', backupSelector='pickclosest'})\"\n",
				zone, kind.name, port, strings.Join(all, ", "))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// exportRoute53 writes a change batch: one record per region and address family, with the region's coordinates.
func exportRoute53(w io.Writer, zone string, rs []client.RegionInfo) error {
	type record struct {
		Name, Type, SetIdentifier string
		GeoProximityLocation      map[string]any
		TTL                       int
		ResourceRecords           []map[string]string
	}
	type change struct {
		Action            string
		ResourceRecordSet record
	}
	batch := struct {
		Comment string
		Changes []change
	}{Comment: "regions of Shortline; add a HealthCheckId to each"}
	for _, r := range rs {
		for _, kind := range []string{"A", "AAAA"} {
			addrs := addrsOf(r, kind == "AAAA")
			if len(addrs) == 0 {
				continue
			}
			rec := record{Name: zone + ".", Type: kind, SetIdentifier: r.Name, TTL: 30,
				GeoProximityLocation: map[string]any{"Bias": 0,
					"Coordinates": map[string]string{"Latitude": strconv.FormatFloat(r.Lat, 'f', 2, 64),
						"Longitude": strconv.FormatFloat(r.Lng, 'f', 2, 64)}}}
			for _, a := range addrs {
				rec.ResourceRecords = append(rec.ResourceRecords, map[string]string{"Value": a})
			}
			batch.Changes = append(batch.Changes, change{"UPSERT", rec})
		}
	}
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(batch)
}
