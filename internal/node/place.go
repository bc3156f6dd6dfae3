package node

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/dnsserver"
)

// completePlace validates the settings for the node's location and for routing, and completes Edge.Steer.
func (c *Config) completePlace(f *faults) {
	steer := &c.Edge.Steer
	if c.RegionPoint != "" {
		var err error
		steer.Point, err = geo.ParsePoint(c.RegionPoint)
		f.when(err != nil, "--region-point: %w", err)
	} else if p, known := regions.KnownPoint(c.region()); known {
		steer.Point = p
	} else {
		f.when(c.GossipListen != "",
			"--region-point is missing: where region %q is is not known by its name", c.region())
	}
	f.when(c.GossipListen == "" && (len(c.Join)+len(c.GossipKeys) > 0 || c.GossipAdvertise+c.GossipKeyFile != ""),
		"--join, --gossip-advertise and --gossip-key need --gossip-listen")
	f.when(len(c.GossipKeys) > 0 && c.GossipKeyFile != "",
		"--gossip-key and --gossip-key-file are two ways to say the same; give one of them")
	if c.GossipKeyFile != "" {
		_, err := readGossipKeys(c.GossipKeyFile)
		*f = append(*f, err)
	}
	if c.GossipListen != "" {
		g := c.gossipConfig(c.GossipKeys)
		g.Cluster, g.Status = "x", func() regions.NodeStatus { return regions.NodeStatus{} }
		err := g.Validate()
		f.when(err != nil, "gossip: %w", err)
	}
	f.when((c.DNS.Listen == "") != (c.DNS.Zone == ""), "--dns-listen and --dns-zone go together")
	if c.DNS.Listen != "" && c.DNS.Zone != "" {
		_, err := dnsserver.New(c.dnsConfig(func() *regions.View { return nil }))
		f.when(err != nil, "DNS: %w", err)
	}
	f.when(len(c.PublicAddrs) > 4, "--public-addr has more than 4 addresses")
	for _, text := range c.PublicAddrs {
		_, err := netip.ParseAddr(text)
		f.when(err != nil, "--public-addr %q is not an IP address", text)
	}
	f.when(!(c.Capacity >= 0 && c.Capacity < 1e9), "--capacity %v is not a number of requests a second", c.Capacity)
	f.when(!(c.SteerMargin >= 0 && c.SteerMargin <= 20_038),
		"--steer-margin %v is not between 0 and 20038 km", c.SteerMargin)
	steer.TrustProxies = nil
	for _, text := range c.TrustProxies {
		p, err := netip.ParsePrefix(strings.TrimSpace(text))
		if a, aerr := netip.ParseAddr(strings.TrimSpace(text)); aerr == nil {
			p, err = netip.PrefixFrom(a, a.BitLen()), nil
		}
		if err == nil {
			steer.TrustProxies = append(steer.TrustProxies, p.Masked())
		}
		f.when(err != nil, "--trust-proxy %q is not a network such as 10.0.0.0/8", text)
	}
	steer.Margin, steer.URL = cmp.Or(geo.Metres(c.SteerMargin*1000), 1), strings.TrimSuffix(steer.URL, "/")
}

// advertised returns the address at which others reach a listener. For a wildcard address it uses gossip's host.
func (c *Config) advertised(l net.Addr) string {
	tcp, ok := l.(*net.TCPAddr)
	if !ok || !tcp.IP.IsUnspecified() {
		return l.String()
	}
	for _, addr := range []string{c.GossipAdvertise, c.GossipListen} {
		if host, _, err := net.SplitHostPort(addr); err == nil && host != "" {
			if ip, err := netip.ParseAddr(host); err != nil || !ip.IsUnspecified() {
				return net.JoinHostPort(host, strconv.Itoa(tcp.Port))
			}
		}
	}
	return dialable(l)
}

// openGeoIP reads the GeoIP database if --geoip is set.
func (n *Node) openGeoIP() (err error) {
	if n.cfg.GeoIP == "" {
		return nil
	}
	if n.geoIP, err = geo.OpenGeoIP(n.cfg.GeoIP, n.log); err != nil {
		return fmt.Errorf("--geoip: %w", err)
	}
	n.findAddr = n.geoIP.Find
	n.registry.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shortline_geoip_build_timestamp_seconds",
			Help: "When the GeoIP database in use was built."},
			func() float64 { return float64(n.geoIP.Built().Unix()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shortline_geoip_problem",
			Help: "1 while the GeoIP database is old, or its file cannot be used; the log says why."},
			func() float64 {
				if n.geoIP.Problem() != "" {
					return 1
				}
				return 0
			}))
	return nil
}

func (c *Config) dnsConfig(view func() *regions.View) dnsserver.Config {
	cfg := c.DNS
	cfg.View = view
	if cfg.Rate == 0 {
		cfg.Rate = -1
	}
	return cfg
}

// addrs are this node's addresses for DNS.
func (c *Config) addrs(api string) []netip.Addr {
	var out []netip.Addr
	for _, text := range c.PublicAddrs {
		if a, err := netip.ParseAddr(text); err == nil {
			out = append(out, a.Unmap())
		}
	}
	if u, err := url.Parse(api); err == nil && len(out) == 0 {
		if a, err := netip.ParseAddr(u.Hostname()); err == nil {
			out = append(out, a.Unmap())
		}
	}
	return out
}

// newDNS creates the DNS server if --dns-listen is set.
func (n *Node) newDNS() (err error) {
	if n.cfg.DNS.Listen == "" {
		return nil
	}
	view := n.view()
	if view == nil {
		view = func() *regions.View {
			s := n.status()
			s.Name, s.Region = n.cfg.Edge.Region, n.cfg.region()
			return regions.Alone(s, time.Now())
		}
	}
	cfg := n.cfg.dnsConfig(view)
	cfg.GeoIP, cfg.Point, cfg.Log, cfg.Registerer = n.findAddr, n.cfg.Edge.Steer.Point, n.log, n.registry
	n.dns, err = dnsserver.New(cfg)
	return err
}
