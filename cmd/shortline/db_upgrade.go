package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/regions/agent"
	"github.com/shortline/shortline/replication/postgres"
)

const dbUpgradeHelp = `Move the primary's database to a newer major version of PostgreSQL.

Run it on the primary's machine while the agent is stopped, as root or as the
agent's user. Both versions must be installed, in PATH or in the usual places.
It builds the new data folder beside the old one, which is kept. If it fails,
start the agent again: the database is as it was.

With several regions, first install the new version in all of them and run
"shortline region pause". The standbys copy the upgraded primary by themselves.
Writes pause until the first one has done so; reads go on.

See docs/operations/postgres-major.md for all steps and for the way back.`

func newDBUpgradeCommand(a *app) *cobra.Command {
	cfg := agent.UpgradeConfig{SQL: postgres.KeepDeployment}
	cmd := &cobra.Command{
		Use: "upgrade", Short: "move the database to a newer major version of PostgreSQL", Long: dbUpgradeHelp,
		Args: cobra.NoArgs,
		Example: `  shortline db upgrade --db-dir /var/lib/shortline-db --major 18 --dry-run
  shortline db upgrade --db-dir /var/lib/shortline-db --major 18`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cfg.To <= 0 {
				return &usageError{
					err: errors.New("name the new version, such as --major 18"), command: cmd.CommandPath(),
				}
			}
			began := time.Now()
			kept, err := agent.Upgrade(cmd.Context(), cfg)
			switch {
			case err != nil:
			case cfg.Check:
				_, err = fmt.Fprintf(a.stdout, "the database can be upgraded to PostgreSQL %d; nothing was changed\n",
					cfg.To)
			default:
				_, err = fmt.Fprintf(a.stdout,
					"upgraded to PostgreSQL %d in %.1f s; start the agent now\nthe old folder is %s\n",
					cfg.To, time.Since(began).Seconds(), kept)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.IntVar(&cfg.To, "major", 0, "new PostgreSQL `version`, such as 18")
	f.BoolVar(&cfg.Check, "dry-run", false, "only check; the agent may be running")
	f.StringVar(&cfg.Dir, "db-dir", "shortline-db", "`folder` for the agent's state, the server's log and lost writes")
	f.StringVar(&cfg.Data, "db-data", "", "PostgreSQL's data `folder` (default: data in --db-dir)")
	f.StringVar(&cfg.Database, "db-name", "shortline", "database `name`")
	return cmd
}
