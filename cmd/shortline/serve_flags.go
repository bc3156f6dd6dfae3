package main

import (
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/crypto/acme"

	"github.com/shortline/shortline/internal/node"
)

// storeFlags say where a node keeps stores, queues and keys.
func storeFlags(f *pflag.FlagSet, c *node.Config) {
	r := &c.Redis
	f.StringVar(&c.Data, "data", "shortline-data", "the node's data `folder`")
	f.StringVar(&c.Postgres, "postgres", "", "`DSN` of the PostgreSQL primary; prefer the environment")
	f.StringVar(&c.PostgresReplica, "postgres-replica", "",
		"`DSN` of a nearby standby, for reads (default: the primary)")
	f.StringVar(&c.PostgresOwner, "postgres-owner", "",
		"`DSN` of the schema's owner on the primary, for migrations (default: --postgres)")
	f.BoolVar(&c.LocalSnapshot, "local-snapshot", true, "keep all stores in a file, to start while PostgreSQL is down")
	f.IntVar(&c.PostgresConns, "postgres-conns", 10, "maximum connections per PostgreSQL server")
	f.IntVar(&c.CommitsInFlight, "commits-in-flight", 8,
		"maximum concurrent PostgreSQL write transactions; fast commits use fewer")
	c.Edge.DetailsBytes = 256 << 20
	f.Var((*node.Size)(&c.Edge.DetailsBytes), "details-cache", "memory for names and addresses, at least 32MiB")
	f.DurationVar(&c.FeedRetention, "feed-retention", time.Hour,
		"how long to keep changes for lagging nodes, at least 1h")
	f.StringSliceVar(&r.Addrs, "redis", nil, "`addresses` of the region's Redis cache, or of some Redis Cluster nodes")
	f.StringVar(&r.User, "redis-user", "", "Redis user `name`")
	f.StringVar(&r.Password, "redis-password", "", "Redis `password`; prefer the environment")
	f.BoolVar(&r.TLS, "redis-tls", false, "use TLS; Redis' certificates must name the addresses that it announces")
	f.StringVar(&r.CA, "redis-tls-ca", "", "CA `file` for Redis (default: the system's)")
	f.StringVar(&r.Cert, "redis-tls-cert", "", "client certificate `file`; reloaded on change")
	f.StringVar(&r.Key, "redis-tls-key", "", "private key `file`")
}

const mapUsage = "PMTiles `file` of streets; see docs/map.md"

// clientFlags say how clients reach a node, and how much of it each may use.
func clientFlags(f *pflag.FlagSet, c *node.Config) {
	e, t := &c.Edge, &c.PublicTLS
	f.StringVar(&c.Listen, "listen", "127.0.0.1:8080", "`address` of the API and the pages")
	f.StringVar(&t.Cert, "tls-cert", "", "certificate chain `file` for TLS on --listen; reloaded on change")
	f.StringVar(&t.Key, "tls-key", "", "private key `file`")
	f.StringSliceVar(&t.Domains, "acme-domain", nil,
		"`names` to get certificates for, accepting the authority's terms; needs port 443, or --http-listen on 80")
	f.StringVar(&t.Email, "acme-email", "", "contact `address` for the authority")
	f.StringVar(&t.Directory, "acme-directory", acme.LetsEncryptURL, "the authority's `URL`")
	f.StringVar(&t.DirectoryCA, "acme-ca", "", "CA `file` for your own ACME server (default: the system's)")
	f.StringVar(&t.HTTP, "http-listen", "", "`address` that redirects to HTTPS and answers ACME challenges")
	f.IntVar(&e.Connections, "max-connections", 0,
		"maximum API connections, besides live ones (default: 75% of the file limit; -1: no limit)")
	f.IntVar(&e.ConnectionsPerAddress, "max-connections-per-address", 0,
		"maximum per address, except loopback and trusted proxies (default: 1000; -1: no limit)")
	f.Float64Var(&e.RateAddress, "rate-limit-address", 100,
		"`requests` per second per address, except loopback; the burst is tenfold (-1: no limit)")
	f.Float64Var(&e.RateKey, "rate-limit-key", 1000,
		"`requests` per second per API key; the burst is tenfold (-1: no limit)")
	f.BoolVar(&e.RequireKeyForReads, "require-key-for-reads", false, "reads need a key with the scope read")
	f.DurationVar(&e.WriteHold, "write-hold", 10*time.Second, "how long a write may wait to become durable")
	f.DurationVar(&e.SessionWait, "session-wait", 2*time.Second,
		"how long a read waits for its token or for strong consistency")
	f.IntVar(&e.Live.Connections, "live-connections", 0,
		"maximum live connections (default: 80% of the file limit; -1: no limit)")
	f.IntVar(&e.Live.PerAddress, "live-per-address", 0,
		"maximum live connections per address (default: 1000, except loopback; -1: no limit)")
	f.IntVar(&e.Live.PerKey, "live-per-key", 10_000, "maximum live connections per API key (-1: no limit)")
	f.IntVar(&e.Live.Stores, "live-stores", 1000, "maximum stores per live connection (-1: no limit)")
	f.StringSliceVar(&e.Live.Origins, "live-origins", nil,
		"allowed `origins`, such as https://example.org (default: all)")
	f.DurationVar(&e.Live.Drain, "live-drain", 20*time.Second, "longest time to move live clients away at a stop")
	f.StringVar(&e.Steer.URL, "advertise-url", "",
		"public base `URL`, with a proxy's path (default: from --listen or the request)")
	f.StringSliceVar(&c.TrustProxies, "trust-proxy", nil,
		"`networks` whose X-Forwarded and location headers count, such as 10.0.0.0/8")
	f.StringVar(&c.Map, "map", "", mapUsage)
	f.StringVar(&c.GeoIP, "geoip", "", "GeoIP `file` in MaxMind's format; reloaded on change")
	f.StringVar((*string)(&e.Steer.Steer), "steer", "hint",
		"off, hint (headers name a better region) or redirect (reads get 307)")
	f.Float64Var(&c.SteerMargin, "steer-margin", 500, "redirect if another region is this many `kilometres` nearer")
	f.StringSliceVar(&c.PublicAddrs, "public-addr", nil,
		"up to 4 IP `addresses` for DNS answers (default: from --advertise-url)")
	f.StringVar(&c.DNS.Listen, "dns-listen", "", "UDP and TCP `address` of the DNS server")
	f.StringVar(&c.DNS.Zone, "dns-zone", "", "`name` that resolves to the nearest region")
	f.StringSliceVar(&c.DNS.Nameservers, "dns-ns", nil,
		"name `servers`: NAME, or NAME=ADDRESS inside the zone (default: ns1 in this region)")
	f.StringVar(&c.DNS.Contact, "dns-contact", "", "the zone's mail `address` (default: hostmaster@ZONE)")
	f.StringSliceVar(&c.DNS.CAA, "dns-caa", nil, "`authorities` that may issue certificates for the zone")
	f.DurationVar(&c.DNS.TTL, "dns-ttl", 30*time.Second, "how long answers may be cached")
	f.Float64Var(&c.DNS.Rate, "dns-rate", 200, "UDP `answers` per second per network (-1: no limit)")
}

// regionFlags say where a node is, and how it works together with others.
func regionFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.Edge.Region, "region", "local", "`name` of this region")
	f.StringVar(&c.RegionPoint, "region-point", "",
		"the region's `LAT,LNG`; known for cloud names such as us-east-1 or eu-west")
	f.StringVar(&c.GossipListen, "gossip-listen", "", "UDP and TCP `address` for finding other nodes, such as :7946")
	f.StringVar(&c.GossipAdvertise, "gossip-advertise", "", "gossip `address` as others reach it")
	f.StringSliceVar(&c.Join, "join", nil, "gossip `addresses` of some other nodes")
	f.StringSliceVar(&c.GossipKeys, "gossip-key", nil,
		"`secrets` of at least 16 bytes; the first encrypts, all are accepted (default: --cluster-key)")
	f.StringVar(&c.GossipKeyFile, "gossip-key-file", "", "`file` with one gossip key per line; reloaded on change")
	f.StringVar(&c.NodeName, "node-name", "", "unique `name` (default: region and gossip address)")
	f.Float64Var(&c.Capacity, "capacity", 0,
		"`requests` per second for this node; above 80% of its total, a region sends clients on (0: no limit)")
	f.StringVar(&c.Deployment, "deployment", "shortline",
		"`name` that separates deployments in Redis, gossip and certificates")
	f.StringVar(&c.ClusterListen, "cluster-listen", "", "`address` for forwarded writes")
	clusterFlags(f, &c.ClusterKeys, &c.Identity)
	insecureFlag(f, &c.Identity)
	f.StringSliceVar(&c.ForwardTo, "forward-to", nil, "send writes to these cluster `addresses` in the primary region")
	f.StringToStringVar(&c.ControlVoters, "control-voters", nil,
		"`region=address` of each voter, the same on all nodes")
	f.StringVar(&c.ControlListen, "control-listen", "", "be the region's voter, at this `address`")
	f.StringToStringVar(&c.DBAgents, "db-agents", nil, "`region=address` of each database agent")
	f.StringToStringVar(&c.Places, "places", nil,
		"`region=LAT/LNG` for unknown region names; only applies to a new cluster")
	f.StringToStringVar(&c.Edge.Steer.Reach, "reach", nil,
		"`advertised=actual` cluster and API addresses of nodes behind a proxy or NAT")
	f.DurationVar(&c.LeaseTTL, "lease-ttl", 1500*time.Millisecond,
		"length of the write lease; a failover waits at least this long")
	f.DurationVar(&c.LeaseEvery, "lease-every", 400*time.Millisecond, "how often to renew the lease")
	f.BoolVar(&c.Async, "async", false,
		"acknowledge writes before another region has them; only applies to a new cluster")
	f.BoolVar(&c.Witness, "witness", false, "only vote, so that two regions can lose one")
	f.StringVar(&c.Practice, "practice", "", "schedule of practice switchovers: five `cron` fields, in UTC")
	f.DurationVar(&c.DegradeAfter, "degrade-after", 0,
		"write without a standby after this long (default: 15s with one standby region, else never; negative: never)")
}

// operatorFlags are for whoever runs the node, and for its demo.
func operatorFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.AdminListen, "admin-listen", "127.0.0.1:8081", "`address` of the admin port; keep it private")
	f.BoolVar(&c.PublicAdmin, "public-admin", true, "serve /admin/v1/ on --listen too, for admin keys")
	f.DurationVar(&c.Edge.ShutdownTimeout, "shutdown-timeout", 10*time.Second, "time for requests to finish at a stop")
	f.StringVar(&c.Log.Level, "log-level", "info", "debug (a node logs every request), info, warn or error")
	f.StringVar(&c.Log.Format, "log-format", "text", "text or json")
	f.StringVar(&c.AuditLog, "audit-log", "",
		"JSON lines `file` of admin actions and refusals, safe to rotate; - is stderr (default: the log)")
	f.StringVar(&c.OTLPEndpoint, "otlp-endpoint", "", "OTLP/HTTP `URL` for traces (default: "+otlpEndpointEnv+")")
	f.Float64Var(&c.OTLPSample, "otlp-sample", 0.01,
		"`share` of requests to trace, besides those that a trusted proxy traces")
	f.BoolVar(&c.Demo, "demo", false, "put 12,000 invented stores into an empty data folder")
	f.BoolVar(&c.Simulate, "simulate", false,
		"simulate queues for the stores present at the start; overwrites real reports")
	f.BoolVar(&c.DemoPast, "demo-past", false,
		"invent four weeks of demo history, not stored; implied by --demo with --simulate")
	f.Float64Var(&c.SimulateRate, "simulate-rate", 200, "total simulated updates per second")
}

// clusterFlags are the credentials that a process shows to others of its deployment.
func clusterFlags(f *pflag.FlagSet, keys *[]string, id *node.Identity) {
	f.StringSliceVar(keys, "cluster-key", nil,
		"shared `secrets` of at least 16 bytes, split at commas; the first signs, all are accepted; "+
			"prefer the environment")
	f.StringVar(&id.CA, "cluster-tls-ca", "",
		"the authority's `file` (ca.pem), for mutual TLS; all cluster TLS files reload on change")
	f.StringVar(&id.Cert, "cluster-tls-cert", "", "certificate `file`")
	f.StringVar(&id.Key, "cluster-tls-key", "", "private key `file`")
	f.StringVar(&id.CRL, "cluster-tls-crl", "", "`file` of revoked certificates (crl.pem)")
}

// insecureFlag lets internal listeners run without those credentials.
func insecureFlag(f *pflag.FlagSet, id *node.Identity) {
	f.BoolVar(&id.Insecure, "insecure", false,
		"allow internal ports beyond loopback without TLS or a key; only for trusted networks")
}
