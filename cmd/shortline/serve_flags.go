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
	f.StringVar(&c.Data, "data", "shortline-data", "data `folder`; made where it is missing")
	f.StringVar(&c.Postgres, "postgres", "", "`DSN` of the PostgreSQL primary, instead of the embedded database; "+
		"better set as SHORTLINE_POSTGRES than here, where other users can read it")
	f.StringVar(&c.PostgresReplica, "postgres-replica", "", "`DSN` of the standby near this node, for reads; "+
		"default: the primary")
	f.StringVar(&c.PostgresOwner, "postgres-owner", "", "`DSN` on the primary of the role that owns the schema, to "+
		"create and upgrade it; default: as --postgres")
	f.BoolVar(&c.LocalSnapshot, "local-snapshot", true, "with --postgres, keep a file of all stores in the data "+
		"folder, to start from while the database is down")
	f.IntVar(&c.PostgresConns, "postgres-conns", 10, "connections to each PostgreSQL server at most")
	f.IntVar(&c.CommitsInFlight, "commits-in-flight", 8, "write transactions under way at once in PostgreSQL at "+
		"most; where a commit is durable quickly there are fewer, and these are larger")
	c.Edge.DetailsBytes = 256 << 20
	f.Var((*node.Size)(&c.Edge.DetailsBytes), "details-cache", "memory for names and addresses, at least 32MiB")
	f.DurationVar(&c.FeedRetention, "feed-retention", time.Hour, "how long changes are kept for readers that fell "+
		"behind; at least 1h")
	f.StringSliceVar(&r.Addrs, "redis", nil,
		"`addresses` of a Redis, or of some nodes of a Redis Cluster, that caches store details "+
			"for the region")
	f.StringVar(&r.User, "redis-user", "", "`name` to log in to Redis with; default: its default user")
	f.StringVar(&r.Password, "redis-password", "", "`password` of Redis; better set as SHORTLINE_REDIS_PASSWORD")
	f.BoolVar(&r.TLS, "redis-tls", false, "speak TLS to Redis; its certificates must be of the addresses that it "+
		"announces")
	f.StringVar(&r.CA, "redis-tls-ca", "", "`file` of the certificates that Redis is known by; default: those of the "+
		"system")
	f.StringVar(&r.Cert, "redis-tls-cert", "", "`file` of this node's certificate, where Redis asks for one; read "+
		"again when it changes")
	f.StringVar(&r.Key, "redis-tls-key", "", "`file` of its private key")
}

const mapUsage = "PMTiles `file` with streets for the map, in the Protomaps or OpenMapTiles schema; see docs/map.md"

// clientFlags say how clients reach a node, and how much of it each may use.
func clientFlags(f *pflag.FlagSet, c *node.Config) {
	e, t := &c.Edge, &c.PublicTLS
	f.StringVar(&c.Listen, "listen", "127.0.0.1:8080", "`address` of the API")
	f.StringVar(&t.Cert, "tls-cert", "", "`file` of the certificate that clients see, with those between it and an "+
		"authority; --listen then speaks TLS; read again when it changes")
	f.StringVar(&t.Key, "tls-key", "", "`file` of its private key")
	f.StringSliceVar(&t.Domains, "acme-domain", nil, "`names` for which to get certificates by ACME (Let's Encrypt), "+
		"instead of --tls-cert; the name must lead to --listen at port 443, or to --http-listen at port 80; using it "+
		"agrees to the authority's terms")
	f.StringVar(&t.Email, "acme-email", "", "mail `address` that the authority writes to about the certificates")
	f.StringVar(&t.Directory, "acme-directory", acme.LetsEncryptURL, "`URL` of the ACME authority")
	f.StringVar(&t.DirectoryCA, "acme-ca", "", "`file` of the certificates that an ACME authority of your own is "+
		"known by; default: those of the system")
	f.StringVar(&t.HTTP, "http-listen", "", "`address`, such as :80, that leads clients who come with http:// to "+
		"--listen over TLS, and answers the challenges of --acme-domain there")
	f.IntVar(&e.Connections, "max-connections", 0, "connections of --listen that are open at a time, without live "+
		"ones; -1 for no limit (default: three quarters of the files that it may open)")
	f.IntVar(&e.ConnectionsPerAddress, "max-connections-per-address", 0, "those from one address at most, loopback "+
		"and trusted proxies not counted; -1 for no limit (default: 1000)")
	f.Float64Var(&e.RateAddress, "rate-limit-address", 100, "requests a `second` from one address on average, ten "+
		"times as many at once; 429 beyond; loopback is not counted; -1 for no limit")
	f.Float64Var(&e.RateKey, "rate-limit-key", 1000, "the same for requests with one API key, wherever they come from")
	f.BoolVar(&e.RequireKeyForReads, "require-key-for-reads", false, "ask for a key with the scope read on reads")
	f.DurationVar(&e.WriteHold, "write-hold", 10*time.Second, "how long a write may wait to become durable")
	f.DurationVar(&e.SessionWait, "session-wait", 2*time.Second, "how long a read waits for its token or for strong "+
		"consistency")
	f.IntVar(&e.Live.Connections, "live-connections", 0, "live connections of this node at most; -1 for no limit "+
		"(default: four fifths of the files that it may open)")
	f.IntVar(&e.Live.PerAddress, "live-per-address", 0, "live connections from one address at most; -1 for no limit "+
		"(default: 1000, loopback not counted)")
	f.IntVar(&e.Live.PerKey, "live-per-key", 10_000, "live connections with one API key at most; -1 for no limit")
	f.IntVar(&e.Live.Stores, "live-stores", 1000, "stores that one live connection may follow; -1 for no limit")
	f.StringSliceVar(&e.Live.Origins, "live-origins", nil, "`origins` whose pages may open live connections, such as "+
		"https://example.org (default: all)")
	f.DurationVar(&e.Live.Drain, "live-drain", 20*time.Second, "time over which live connections are sent elsewhere "+
		"when the node stops; less if they are few")
	f.StringVar(&e.Steer.URL, "advertise-url", "", "base `URL` at which clients reach this node, with the path "+
		"of a proxy; default: the address of --listen, or the URL that a visitor came by")
	f.StringSliceVar(&c.TrustProxies, "trust-proxy", nil, "`networks` of proxies, such as 10.0.0.0/8, whose headers "+
		"about the client (X-Forwarded-For, -Proto, -Host, -Prefix, CDN location headers) count")
	f.StringVar(&c.Map, "map", "", mapUsage)
	f.StringVar(&c.GeoIP, "geoip", "", "`file` in MaxMind's format with the places of addresses; read again when it "+
		"is replaced")
	f.StringVar((*string)(&e.Steer.Steer), "steer", "hint", "off, hint (headers name a better region) or redirect "+
		"(reads are sent there with 307)")
	f.Float64Var(&c.SteerMargin, "steer-margin", 500, "`kilometres` by which another region must be nearer for a "+
		"redirect")
	f.StringSliceVar(&c.PublicAddrs, "public-addr", nil, "IP `addresses` of this node for DNS, at most 4; default: "+
		"the one in --advertise-url")
	f.StringVar(&c.DNS.Listen, "dns-listen", "", "`address` to answer DNS queries at, such as :53, by UDP and TCP")
	f.StringVar(&c.DNS.Zone, "dns-zone", "", "`name` of the zone that --dns-listen answers for, with the addresses "+
		"of the nearest region")
	f.StringSliceVar(&c.DNS.Nameservers, "dns-ns", nil, "`names` of the zone's name servers, NAME or NAME=ADDRESS "+
		"for those inside the zone; default: ns1 with the addresses of this region")
	f.StringVar(&c.DNS.Contact, "dns-contact", "", "mail `address` of who looks after the zone; default: "+
		"hostmaster@ZONE")
	f.StringSliceVar(&c.DNS.CAA, "dns-caa", nil, "`authorities` that may issue certificates for the zone")
	f.DurationVar(&c.DNS.TTL, "dns-ttl", 30*time.Second, "how long DNS answers may be kept")
	f.Float64Var(&c.DNS.Rate, "dns-rate", 200, "DNS answers a `second` that one network gets by UDP; -1: no limit")
}

// regionFlags say where a node is, and how it works together with others.
func regionFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.Edge.Region, "region", "local", "`name` of this node's region")
	f.StringVar(&c.RegionPoint, "region-point", "", "`LAT,LNG` of this node's region; known for regions named like "+
		"those of the large clouds, such as us-east-1, eu-west, asia-southeast1")
	f.StringVar(&c.GossipListen, "gossip-listen", "", "`address` to learn of other nodes at, by UDP and TCP, such as "+
		":7946; without it the node knows of no other")
	f.StringVar(&c.GossipAdvertise, "gossip-advertise", "", "`address` at which other nodes reach --gossip-listen")
	f.StringSliceVar(&c.Join, "join", nil, "gossip `addresses` of some other nodes, to find them all by")
	f.StringSliceVar(&c.GossipKeys, "gossip-key", nil, "`secrets` of 16 bytes or more for gossip, instead of "+
		"--cluster-key: the first encrypts, all are accepted, so that they can be changed")
	f.StringVar(&c.GossipKeyFile, "gossip-key-file", "", "`file` with such secrets, one a line; read again when it "+
		"changes, so that keys are changed without a restart")
	f.StringVar(&c.NodeName, "node-name", "", "`name` of this node among all; default: its region and gossip address")
	f.Float64Var(&c.Capacity, "capacity", 0, "requests a `second` that this node is meant to bear; past 80 % of its "+
		"nodes' together, a region sends some clients to the next; 0: no limit")
	f.StringVar(&c.Deployment, "deployment", "shortline", "`name` that tells this deployment's keys in Redis from "+
		"those of others")
	f.StringVar(&c.ClusterListen, "cluster-listen", "", "`address` for writes that other regions forward")
	clusterFlags(f, &c.ClusterKeys, &c.Identity)
	insecureFlag(f, &c.Identity)
	f.StringSliceVar(&c.ForwardTo, "forward-to", nil, "cluster `addresses` of the primary region's nodes: writes go "+
		"there instead of to the database")
	f.StringToStringVar(&c.ControlVoters, "control-voters", nil, "`region=address` of the voter of each region, the "+
		"same on every node: several regions then agree on which of them takes writes")
	f.StringVar(&c.ControlListen, "control-listen", "", "`address` at which this node is the voter of its region")
	f.StringToStringVar(&c.DBAgents, "db-agents", nil, "`region=address` of each region's database agent")
	f.StringToStringVar(&c.Places, "places", nil, "`region=LAT/LNG` of regions that are not known by their names, "+
		"such as lab=39.04/-77.49; looked at only when a cluster of regions is set up")
	f.StringToStringVar(&c.Edge.Steer.Reach, "reach", nil, "`address=address` for other nodes' cluster and API "+
		"addresses that are reached from here at another one, through a proxy or a translation of addresses")
	f.DurationVar(&c.LeaseTTL, "lease-ttl", 1500*time.Millisecond, "how long this node may acknowledge writes after "+
		"it last asked whether it may; a failover waits at least as long")
	f.DurationVar(&c.LeaseEvery, "lease-every", 400*time.Millisecond, "how often it asks")
	f.BoolVar(&c.Async, "async", false, "acknowledge writes before another region has them; looked at only when a "+
		"cluster of regions is set up")
	f.BoolVar(&c.Witness, "witness", false, "be a voter and nothing else: for two regions, so that losing one leaves "+
		"a majority")
	f.StringVar(&c.Practice, "practice", "", "when to switch over for practice, five fields of `cron` in UTC such as "+
		"\"0 4 * * 2\"; the pause is in the history; default: never")
	f.DurationVar(&c.DegradeAfter, "degrade-after", 0, "after how long without its last standby a primary goes on "+
		"with writes that nobody confirms; default: 15s with a single standby region, else never; negative: never")
}

// operatorFlags are for whoever runs the node, and for its demo.
func operatorFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.AdminListen, "admin-listen", "127.0.0.1:8081", "`address` of the admin port; keep it on loopback "+
		"or in a private network")
	f.BoolVar(&c.PublicAdmin, "public-admin", true, "serve /admin/v1/ on the API's address too, always with a key of "+
		"scope admin")
	f.DurationVar(&c.Edge.ShutdownTimeout, "shutdown-timeout", 10*time.Second, "how long requests may take to finish "+
		"when the node stops")
	f.StringVar(&c.Log.Level, "log-level", "info", "debug, info, warn or error; debug logs every request")
	f.StringVar(&c.Log.Format, "log-format", "text", "text or json")
	f.StringVar(&c.AuditLog, "audit-log", "", "`file` for what administrators do and who was refused, as JSON lines, "+
		"opened anew when it is moved away; - is stderr (default: the log)")
	f.StringVar(&c.OTLPEndpoint, "otlp-endpoint", "", "`URL` of a collector that takes traces as OTLP over HTTP, "+
		"such as http://127.0.0.1:4318; default: "+otlpEndpointEnv+", else no traces")
	f.Float64Var(&c.OTLPSample, "otlp-sample", 0.01, "`share` of requests that are traced; those that a trusted "+
		"proxy traces are traced as well")
	f.BoolVar(&c.Demo, "demo", false, "put 12,000 invented stores into an empty data folder")
	f.BoolVar(&c.Simulate, "simulate", false, "move the queues of the stores there are at the start with a daily "+
		"rhythm; overwrites what is reported for them")
	f.BoolVar(&c.DemoPast, "demo-past", false, "let the stores of the demo have an invented past of four weeks, "+
		"which is not stored, so that there are profiles and forecasts; always so with --demo and --simulate together")
	f.Float64Var(&c.SimulateRate, "simulate-rate", 200, "simulated updates a second over all stores")
}

// clusterFlags are the credentials that a process shows to others of its deployment.
func clusterFlags(f *pflag.FlagSet, keys *[]string, id *node.Identity) {
	f.StringSliceVar(keys, "cluster-key", nil, "`secret` that all nodes have, 16 bytes or more without a comma; of "+
		"several the first is used and all are accepted, so that it can be changed; better set as "+
		"SHORTLINE_CLUSTER_KEY")
	f.StringVar(&id.CA, "cluster-tls-ca", "", "`file` of the certificates of the deployment's authority (ca.pem of "+
		"\"shortline ca\"): nodes then speak TLS 1.3 to each other, with certificates on both sides; the three files "+
		"are read again when they change")
	f.StringVar(&id.Cert, "cluster-tls-cert", "", "`file` of this node's certificate")
	f.StringVar(&id.Key, "cluster-tls-key", "", "`file` of its private key")
	f.StringVar(&id.CRL, "cluster-tls-crl", "", "`file` of revoked certificates (crl.pem of \"shortline ca "+
		"revoke\"), read again when it changes: what it names is refused, and connections of it end")
}

// insecureFlag lets internal listeners run without those credentials.
func insecureFlag(f *pflag.FlagSet, id *node.Identity) {
	f.BoolVar(&id.Insecure, "insecure", false, "let listeners for other nodes be reached from other machines without "+
		"TLS or without a key: for a network where everybody may be trusted")
}
