package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/replication"
	"github.com/shortline/shortline/replication/postgres"
	"github.com/shortline/shortline/replication/sqlite"
)

func newBackupCommand() *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "copy the database of a node without PostgreSQL, also while it runs",
		Long: `Copies the embedded database of a data folder into FILE, as it is at one
moment. The node may go on meanwhile. FILE must be new.

To restore it, stop the node and put the copy into an empty data folder under
the name shortline.db. It holds stores, queues, history and the hashes of keys,
and not the file admin.key.`,
		Example: "  shortline backup --data /var/lib/shortline /backup/shortline-$(date +%F).db",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return sqlite.Backup(data, args[0])
		},
	}
	cmd.Flags().StringVar(&data, "data", "shortline-data", "data `folder` of the node")
	return cmd
}

func newMigrateCommand(a *app) *cobra.Command {
	var data, write, owner string
	cmd := &cobra.Command{
		Use: "migrate", Short: "copy a data folder into an empty PostgreSQL, for several nodes",
		Long: `Copies stores, queues, history, API keys and the answers that are kept for
requests that come again, from the embedded database of a data folder into an
empty PostgreSQL. Stop the node first, and start it with --postgres afterwards:
clients and keys go on as before.

It copies all or nothing. The old database stays in the folder as
shortline.db.moved; to go back, give it its old name.`,
		Example: "  SHORTLINE_POSTGRES=postgres://shortline@10.1.0.9/shortline shortline migrate --data " +
			"/var/lib/shortline",
		Args: cobra.NoArgs,
	}
	f := cmd.Flags()
	f.StringVar(&data, "data", "shortline-data", "data `folder` of the node")
	f.StringVar(&write, "postgres", "", "`DSN` of the PostgreSQL primary; better set as SHORTLINE_POSTGRES")
	f.StringVar(&owner, "postgres-owner", "", "`DSN` of the role that owns the schema; default: as --postgres")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if write == "" {
			return usagef(cmd, "--postgres is missing: name the database to copy to")
		}
		if !sqlite.Holds(data) {
			return fmt.Errorf("there is no embedded database in %s: name its folder with --data", data)
		}
		return a.migrate(cmd.Context(), data,
			postgres.Config{Write: write, Owner: owner, Log: slog.New(slog.DiscardHandler)})
	}
	return cmd
}

func (a *app) migrate(ctx context.Context, data string, to postgres.Config) (err error) {
	from, err := sqlite.Open(ctx, sqlite.Config{Dir: data})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	db, err := postgres.Open(ctx, to)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	var stores, queues, hours, keys int
	err = db.Fill(ctx, func(add func(*replication.Plan) error) error {
		return from.Move(ctx, func(p *replication.Plan) error {
			for _, s := range p.Stores {
				if s.Live {
					stores++
				}
				if s.Live && s.Queue.Rev > 0 {
					queues++
				}
			}
			hours, keys = hours+len(p.Rollups), keys+len(p.Keys)
			return add(p)
		})
	})
	if err != nil {
		return err
	}
	aside, err := from.Retire()
	if err != nil {
		return fmt.Errorf("all is copied, but the old database could not be put aside: %w", err)
	}
	_, err = fmt.Fprintf(a.stdout, "copied: %d stores, %d with a line, %d hours of history, %d keys\n"+
		"The old database is kept as %s. Start the node with --postgres now.\n",
		stores, queues, hours, keys, aside)
	return err
}
