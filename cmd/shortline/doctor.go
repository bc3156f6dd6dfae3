package main

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/replication/postgres"
	"github.com/shortline/shortline/replication/rediscache"
)

const doctorHelp = `Check this machine and the servers that "shortline serve" or "shortline db"
would use: kernel limits, the clock, disks, ports, PostgreSQL, Redis,
certificates and names. Each problem comes with a fix.

It reads settings like "shortline config check", and changes nothing. The node
may be running.

The exit code is 0 without a FAIL, 1 with one, and 2 for a mistake in this
command line.`

func newDoctorCommand(a *app) *cobra.Command {
	var output, admin string
	cmd := &cobra.Command{
		Use: "doctor [serve|db] [-- FLAGS]", Short: "check a machine, and suggest fixes",
		Long: doctorHelp,
		Example: "  shortline doctor\n  shortline doctor --config /etc/shortline/serve.yaml\n" +
			"  shortline doctor db -- --db-dir /var/lib/shortline-db",
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := a.subject(cmd, args, output)
			if err != nil {
				return err
			}
			return a.tell(a.examine(cmd.Context(), s, admin), output)
		},
	}
	outputFlag(cmd.Flags(), &output)
	cmd.Flags().StringVar(&admin, "admin-server", "", "admin `URL` of a node to compare clocks with")
	return cmd
}

// lookWithin is the timeout for all checks of one server.
const lookWithin = 10 * time.Second

// examine runs all checks. If the settings are invalid, it skips the checks that need them.
func (a *app) examine(ctx context.Context, s *subject, admin string) findings {
	found := s.read(a)
	readable := found.count(fail) == 0
	judgeFiles(&found, openFiles())
	judgeKernel(&found, kernelLimits())
	clock(&found)
	if admin != "" {
		compareClock(ctx, &found, admin)
	}
	if !readable {
		return found
	}
	s.folders(&found)
	s.ports(ctx, &found)
	s.certificates(&found, time.Now())
	s.names(ctx, &found)
	s.reach(ctx, &found)
	if s.name == "db" {
		return found
	}
	c := &s.serve
	for _, server := range []struct{ setting, dsn string }{
		{"postgres", c.Postgres}, {"postgres-replica", c.PostgresReplica},
	} {
		if server.dsn == "" {
			continue
		}
		look, cancel := context.WithTimeout(ctx, lookWithin)
		facts, err := postgres.Inspect(look, server.dsn)
		cancel()
		if err != nil {
			found.add(server.setting, fail, "start PostgreSQL, or correct --"+server.setting, "%v", err)
			continue
		}
		judgePostgres(&found, server.setting, facts, c.PostgresConns)
	}
	cache, err := c.Redis.Connection(c.Deployment, slog.New(slog.DiscardHandler))
	if err != nil {
		found.add("redis", fail, "correct the files of --redis-tls-ca, --redis-tls-cert and --redis-tls-key", "%v", err)
		return found
	}
	for _, addr := range c.Redis.Addrs {
		look, cancel := context.WithTimeout(ctx, lookWithin)
		facts, err := rediscache.Inspect(look, cache, addr)
		cancel()
		if err != nil {
			found.add("redis "+addr, warn,
				"start Redis, or correct --redis; nodes go on without it and read from PostgreSQL", "%v", err)
			continue
		}
		judgeRedis(&found, addr, facts)
	}
	return found
}

// compareClock compares the local clock with a node's Date header, which has whole seconds.
func compareClock(ctx context.Context, found *findings, admin string) {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, admin+"/livez", nil)
	if err != nil {
		found.add("clock", warn, "--admin-server is a URL such as http://10.1.0.5:8081", "%v", err)
		return
	}
	sent := time.Now()
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		found.add("clock", warn, "is the node running?", "%s was not asked: %v", admin, err)
		return
	}
	_ = res.Body.Close()
	there, err := http.ParseTime(res.Header.Get("Date"))
	if err != nil {
		found.add("clock", warn, "is this a node of Shortline?", "%s does not say what time it is", admin)
		return
	}
	judgeClock(found, "that of "+admin, there.Add(time.Second/2).Sub(sent.Add(time.Since(sent)/2)), time.Second)
}
