package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/agent"
)

// pages lists all pages of docs/operations. They run in this order on one planet.
var pages = []page{
	{name: "README"},
	{name: "alerts", long: true,
		before: func(w *world) { w.moveTo("eu-west") },
		after:  map[int]func(*world){1: (*world).well}},
	{name: "managed", none: "it has no commands; what it says of a server is tested in replication/postgres"},
	{name: "nodes", none: "TestPagesStartNodes runs the commands that start nodes"},
	{name: "restore", none: "TestPlanetRestoresABackupOfAnOlderEpoch runs its commands for several regions"},
	{name: "proxies", shell: `shortline() { settings "$@"; }`}, // TestProxies runs its configurations
	{name: "postgres-major", none: "TestMajorOfOneRegion and TestMajorOfSeveralRegions run its commands"},
	{name: "sizing"},
	{name: "slo", shell: "mkdir -p etc/prometheus",
		cannot: map[string]string{"promtool": "make lint runs it over the same files"}},
	{name: "install", shell: "export SHORTLINE_LISTEN=127.0.0.1:0 SHORTLINE_ADMIN_LISTEN=127.0.0.1:0"},
	{name: "exec-driver",
		shell: "export SHORTLINE_CA_DIR=somebody; shortline ca init; shortline ca issue eu-west/node-1 --out tls; " +
			"systemctl() { :; } # whose database is not ours"},
	{name: "routing", shell: "mkdir -p etc/gdnsd/zones etc/powerdns/pdns.d", cannot: map[string]string{
		"gdnsd": "it is not installed", "gdnsdctl": "it is not installed", "pdnsutil": "it is not installed",
		"aws": "it needs an account"}},
	{name: "keys",
		after: map[int]func(*world){
			1: (*world).takeCertificates, 2: (*world).takeCertificates, 4: (*world).takeCertificates,
		},
		shell: "ID=$(shortline keys create --name old --scope queue:write | cut -d_ -f2)",
		cannot: map[string]string{
			"psql": "it asks at a terminal; TestPlanetChangesTheReplicationPassword does the same",
		}},
	{name: "lost-writes", before: (*world).loseWrites, shell: "unset SHORTLINE_DEPLOYMENT; FILE=$HOME/lost.ndjson; " +
		"NODE=$(cat $HOME/node); cp $HOME/ca/ca.pem $HOME/ca/node.pem $HOME/ca/node.key ."},
	{name: "regions", long: true,
		at:     []string{"us-east", "us-east", "us-east", "us-east", "us-east", "eu-west", "us-east"},
		before: func(w *world) { w.moveTo("ap-southeast") }, after: map[int]func(*world){4: (*world).well},
		shell: "export SHORTLINE_CA_DIR=new; : >roles.sql"},
	{name: "upgrade", long: true,
		at:     []string{"eu-west us-east ap-southeast", "us-east ap-southeast", "us-east", "eu-west"},
		before: func(w *world) { w.moveTo("eu-west") },
		after:  map[int]func(*world){1: (*world).well, 2: (*world).well}},
	{name: "failover", long: true,
		at: []string{"us-east", "us-east", "us-east", "us-east", "us-east", "eu-west", "us-east"},
		before: func(w *world) {
			w.moveTo("us-east")
			w.dies("us-east")
			w.eventually("another region takes writes", func() bool { return w.Primary() != "us-east" && w.durable() })
		},
		after: map[int]func(*world){
			3: func(w *world) {
				w.eventually("us-east follows", func() bool { return w.held("us-east") && w.follows("us-east") })
			},
			4: (*world).well,
			5: func(w *world) {
				w.well()
				w.verb("pause")
				w.dies("us-east")
			},
			6: func(w *world) {
				w.verb("resume")
				w.starts("us-east")
				w.verb("regions/us-east/undrain")
				w.well()
				w.eventually("both standbys confirm writes", func() bool { return len(w.syncSet()) == 2 })
				w.Region("us-east").Postgres.Kill()
				w.Region("ap-southeast").Postgres.Kill()
				w.eventually("nobody can write", func() bool {
					c, err := w.cluster()
					return err == nil && c.Stopped != nil
				})
			},
			8: func(w *world) {
				w.eventually("writes go on", func() bool { return w.writes() == nil })
				w.check(w.Region("ap-southeast").Postgres.Start(w.deadline()))
			},
		}},
	{name: "control-state", long: true, at: []string{"eu-west", "us-east ap-southeast", "eu-west"},
		shell: `runuser() { shift 3; "$@"; } # the nodes are those of the test's own user`,
		before: func(w *world) {
			w.moveTo("us-east")
			w.dies("ap-southeast") // the standby first, or it takes over before it dies
			w.dies("us-east")
		}},
}

// moveTo makes a region primary, unless it already is.
func (w *world) moveTo(id regions.ID) {
	w.Helper()
	w.well()
	if w.Primary() != id {
		w.switchTo(id)
	}
	w.well()
}

// starts starts all processes of a region.
func (w *world) starts(id regions.ID) {
	w.Helper()
	w.check(w.Region(id).Postgres.Start(w.deadline()))
	w.check(w.Region(id).Nodes[0].Start(w.deadline()))
}

// takeCertificates installs the certificates that a page has issued, and waits until all nodes and agents use them.
func (w *world) takeCertificates() {
	w.Helper()
	dir, _ := w.machine("ap-southeast")
	for _, r := range w.Regions() {
		for _, part := range []struct{ issued, name, admin string }{
			{"node-1", r.Nodes[0].Name(), r.Nodes[0].Admin()}, {"db", string(r.ID) + "-db", r.Postgres.Admin()},
		} {
			from, to := filepath.Join(dir, "tls", string(r.ID)+"-"+part.issued), filepath.Join(w.Dir(), "ca", part.name)
			for _, kind := range []string{".key", ".pem"} {
				text, err := os.ReadFile(from + kind)
				w.check(err)
				w.check(durable.WriteFile(to+kind, text))
			}
			cert, err := firstCertificate(to + ".pem")
			w.check(err)
			w.eventually(part.name+" has the new certificate", func() bool {
				return w.tells(part.admin,
					`shortline_certificate_expiry_timestamp_seconds{use="cluster"}`) == float64(cert.NotAfter.Unix())
			})
		}
	}
}

// loseWrites creates a file with one lost write, as an agent does, and the address and certificate to import it with.
func (w *world) loseWrites() {
	w.Helper()
	seven, at := 7, time.Now().UTC().Truncate(time.Millisecond)
	var text strings.Builder
	for _, line := range []any{
		agent.LostHeader{Format: agent.LostFormat, Region: "us-east", Epoch: 1, Written: at},
		agent.LostTransaction{
			XID: 739, Epoch: 1, At: at,
			Changes: []agent.LostChange{
				{Kind: "queue", ID: string(w.stores[1]), Rev: 1, Length: &seven, ObservedAt: &at},
			},
		},
		agent.LostEnd{End: true, Transactions: 1, Changes: 1},
	} {
		w.check(json.NewEncoder(&text).Encode(line))
	}
	w.check(os.WriteFile(filepath.Join(w.Dir(), "lost.ndjson"), []byte(text.String()), 0o600))
	node := w.Region(w.Primary()).Nodes[0].Internal()["cluster-listen"]
	w.check(os.WriteFile(filepath.Join(w.Dir(), "node"), []byte(node), 0o600))
	_, err := w.Identity(w.Primary(), "node")
	w.check(err)
}

// writes reports a queue through every node.
func (w *world) writes() error {
	for _, n := range w.Nodes() {
		one := 1
		if _, err := w.client(n, nil).SetQueue(w.deadline(), shortline.QueueUpdate{ID: w.stores[0], Length: &one},
			client.WriteOptions{}); err != nil {
			return fmt.Errorf("%s: %w", n.Name(), err)
		}
	}
	return nil
}
