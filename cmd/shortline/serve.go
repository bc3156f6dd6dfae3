package main

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/internal/memory"
	"github.com/shortline/shortline/internal/node"
)

const serveHelp = `Run one node: stores, live queues and the API.

Without flags it creates an embedded database in ./shortline-data, in one region
called "local". The API is on 127.0.0.1:8080. The admin port (readiness,
metrics, profiles, keys) is on 127.0.0.1:8081. The first start saves an admin
key in DATA/admin.key, and shows it if it runs in a terminal.

The node prints "ready URL" to stdout once it answers. Everything else goes to
stderr. After Ctrl-C or SIGTERM, it finishes running requests and exits.

On loopback, the admin port trusts every caller. On other addresses it needs a
key with the scope admin.

With --postgres, any number of nodes share a PostgreSQL (15 or newer). The first
node creates the schema. The data folder then holds the admin key, and a
snapshot for starting while the database is down. A node in another region reads
from a nearby standby (--postgres-replica). It sends writes (--forward-to) to
the primary region's nodes (--cluster-listen).

With --gossip-listen and --join, the nodes of all regions find each other. They
then tell clients the best region (GET /v1/route), or send them there (--steer).

Give secrets as environment variables, such as SHORTLINE_POSTGRES: other users
can read a command line.`

func newServeCommand(a *app) *cobra.Command { return serveCommand(a, new(node.Config)) }

// serveCommand is the command with its flags bound to c.
func serveCommand(a *app, c *node.Config) *cobra.Command {
	cmd := &cobra.Command{
		Use: "serve", Short: "run one node", Long: serveHelp, Args: cobra.NoArgs,
		Example: "  shortline serve\n  shortline serve --demo --simulate\n" +
			"  shortline serve --data /var/lib/shortline --listen :8080",
		RunE: func(cmd *cobra.Command, _ []string) error {
			memory.CollectEvery(64 << 20) // a small, busy heap would be collected several times a second
			limitMemory()
			return a.serve(cmd.Context(), c)
		},
	}
	storeFlags(cmd.Flags(), c)
	clientFlags(cmd.Flags(), c)
	regionFlags(cmd.Flags(), c)
	operatorFlags(cmd.Flags(), c)
	return cmd
}

// limitMemory makes Go collect garbage before the container or unit runs out of memory. GOMEMLIMIT overrides it.
func limitMemory() {
	// The rest is for SQLite and the program itself. Set fails if there is no limit, which is fine.
	_, _ = memlimit.Set(memlimit.WithRatio(0.8))
}

// otlpEndpointEnv is OpenTelemetry's standard variable for the collector.
const otlpEndpointEnv = "OTEL_EXPORTER_OTLP_ENDPOINT"

// checkServe takes defaults from OpenTelemetry's variables, and reports all faults of the settings at once.
func (a *app) checkServe(c *node.Config) error {
	if c.OTLPEndpoint == "" && a.getenv("OTEL_SDK_DISABLED") != "true" {
		c.OTLPEndpoint = a.getenv(otlpEndpointEnv)
		// The variable is the base URL for all signals. The flag is the URL for traces.
		if u, err := url.Parse(c.OTLPEndpoint); err == nil && u.Path != "" && !strings.HasSuffix(u.Path, "/v1/traces") {
			c.OTLPEndpoint = u.JoinPath("v1/traces").String()
		}
	}
	return c.Validate()
}

// serve runs a node until ctx ends.
func (a *app) serve(ctx context.Context, c *node.Config) error {
	if err := a.checkServe(c); err != nil {
		return &usageError{err: err, command: "shortline serve"}
	}
	if a.detailsBytes > 0 {
		c.Edge.DetailsBytes = a.detailsBytes
	}
	c.Edge.Version, c.Stderr, c.Controller = a.version, a.stderr, a.deps
	key := filepath.Join(c.Data, node.AdminKeyFile)
	c.AdminKey = func(secret string) error {
		if !a.isTerminal(a.stderr) { // stderr is a log, which others read
			return nil
		}
		_, err := fmt.Fprintf(a.stderr, "\n  admin key: %s\n  It is shown this once and kept in %s; "+
			"make more with: shortline keys create\n\n", secret, key)
		return err
	}
	c.Ready = func(url string) error {
		if _, err := fmt.Fprintln(a.stdout, "ready "+url); err != nil {
			return fmt.Errorf("print the ready line: %w", err)
		}
		if !c.Witness && c.Log.Format != "json" {
			a.suggest(c, url, key)
		}
		return nil
	}
	n, err := node.New(c)
	if err != nil {
		return err
	}
	return n.Run(ctx)
}

// demoStore is the demo store nearest to Times Square, for the commands that newcomers are shown.
const demoStore = "kc-03576"

// suggest prints what a newcomer may try, ready to be pasted.
func (a *app) suggest(c *node.Config, url, key string) {
	if !c.Demo {
		_, _ = fmt.Fprint(a.stderr, firstSteps(url, key, edge.NetworkHosts(c.Listen)))
		return
	}
	_, _ = fmt.Fprintf(a.stderr, `
  Try, in another terminal:

    curl '%[1]s/v1/nearby?lat=40.7580&lng=-73.9855&radius=2km'
    curl -X POST '%[1]s/v1/stores/%[3]s/queue' -H "Authorization: Bearer $(cat %[2]s)" -H 'Content-Type: application/json' -d '{"length": 7}'
    curl '%[1]s/v1/stores/%[3]s/queue'

  The API for people: %[1]s/docs

`, url, shellQuote(key), demoStore)
}

// firstSteps says where the managers' page and its key are. Other devices reach the node at hosts.
func firstSteps(base, key string, hosts []string) string {
	text := fmt.Sprintf("\n  Bring in stores:  drop your list on %s/#shops\n", base)
	if u, err := url.Parse(base); err == nil && u.Scheme == "http" && len(hosts) > 0 { // a certificate needs its name
		text += fmt.Sprintf("  In your network:  http://%s/#shops\n", net.JoinHostPort(hosts[0], u.Port()))
	}
	return text + fmt.Sprintf("  The page's key:   the admin key, kept in %s\n"+
		"  Or by command:    SHORTLINE_KEY=$(cat %s) shortline import stores.csv\n"+
		"  The API:          %s/docs\n\n", key, shellQuote(key), base)
}

// shellQuote makes a path safe to paste into a shell.
func shellQuote(s string) string {
	if strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("/._-", r)
	}) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
