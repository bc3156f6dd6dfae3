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
		Long: `Writes a consistent copy of the embedded database to FILE, which must be new.
The node may keep running.

To restore, stop the node and put the copy into an empty data folder as
shortline.db. It holds stores, queues, history and key hashes, but not the file
admin.key.`,
		Example: "  shortline backup --data /var/lib/shortline /backup/shortline-$(date +%F).db",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return sqlite.Backup(data, args[0])
		},
	}
	cmd.Flags().StringVar(&data, "data", "shortline-data", "the node's data `folder`")
	return cmd
}

func newMigrateCommand(a *app) *cobra.Command {
	var data, write, owner string
	cmd := &cobra.Command{
		Use: "migrate", Short: "copy a data folder into an empty PostgreSQL, for several nodes",
		Long: `Copies stores, queues, history, API keys and idempotency keys from the embedded
database into an empty PostgreSQL. Stop the node first, and start it with
--postgres afterwards. Clients and keys keep working.

It copies all or nothing. The old database stays in the folder as
shortline.db.moved. To go back, rename it to shortline.db.`,
		Example: "  SHORTLINE_POSTGRES=postgres://shortline@10.1.0.9/shortline shortline migrate --data " +
			"/var/lib/shortline",
		Args: cobra.NoArgs,
	}
	f := cmd.Flags()
	f.StringVar(&data, "data", "shortline-data", "the node's data `folder`")
	f.StringVar(&write, "postgres", "", "`DSN` of the PostgreSQL primary; prefer the environment")
	f.StringVar(&owner, "postgres-owner", "",
		"`DSN` of the schema's owner on the primary, for migrations (default: --postgres)")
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
