package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/regions"
	"github.com/shortline/shortline/regions/control"
)

const controlHelp = `Back up and restore the control state: the primary region, the epoch, and who
confirms writes.

Every node keeps the newest state in its data folder, and may keep running
during a backup. You need the backup only if you lose all voters. Start a single
lost voter with an empty folder, and it gets the state from the others.`

const controlRestoreHelp = `Continue with one voter, after the majority is lost for good.

  1. Stop all voters, and keep the others stopped. Otherwise you can get two
     primaries.
  2. Run this command on the remaining voter's data folder. Add --from to use a
     backup, and --database-restored if you restored the primary's database too.
  3. Start that voter's node.
  4. Empty DATA/control of each other voter before you start it. It then joins
     as a new voter. With its old state it is refused.

A new epoch begins, with the same primary unless you give --primary. Writes wait
for no standby until one has caught up.`

func newControlCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "control", Short: "back up and restore the control state", Long: controlHelp,
		Args: cobra.NoArgs}
	cmd.AddCommand(newControlBackupCommand(a), newControlRestoreCommand(a))
	return cmd
}

func newControlBackupCommand(a *app) *cobra.Command {
	var data, out string
	cmd := &cobra.Command{
		Use: "backup", Short: "write a node's control state to a file", Args: cobra.NoArgs,
		Example: "  shortline control backup --data /var/lib/shortline --out control.json",
		RunE: func(*cobra.Command, []string) error {
			text, view, err := control.Backup(filepath.Join(data, "control"))
			if err != nil {
				return err
			}
			if out == "-" {
				_, err := a.stdout.Write(text)
				return err
			}
			if err := writeNew(out, text); err != nil {
				return fmt.Errorf("write the backup: %w", err)
			}
			_, err = fmt.Fprintf(a.stderr, "%s: cluster %s, epoch %d, primary %s, change %d\n",
				out, view.State.Cluster, view.State.Epoch, view.State.Primary, view.Index)
			return err
		},
	}
	cmd.Flags().StringVar(&data, "data", "shortline-data", "the node's data `folder`")
	cmd.Flags().StringVar(&out, "out", "-", "new output `file`; - is stdout")
	return cmd
}

// writeNew creates a file that only its owner can read. It fails if the file exists.
func writeNew(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Sync(), f.Close())
}

func newControlRestoreCommand(a *app) *cobra.Command {
	var data, deployment, sole, primary, from, confirm, reason string
	var epoch uint64
	var database bool
	cmd := &cobra.Command{
		Use: "restore", Short: "continue with one voter, after the majority is lost for good", Long: controlRestoreHelp,
		Args:    cobra.NoArgs,
		Example: "  shortline control restore --data /var/lib/shortline --sole-voter eu-west --reason 'two sites lost'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			id, err := regions.ParseID(sole)
			if err != nil {
				return &usageError{err: fmt.Errorf("--sole-voter: %w", err), command: "shortline control restore"}
			}
			cfg := control.RestoreConfig{Cluster: deployment, Dir: filepath.Join(data, "control"), Region: id,
				From: from, Primary: regions.ID(primary), Epoch: epoch, Database: database,
				By: "operator " + a.getenv("USER"), Why: reason, Now: time.Now().UTC()}
			if err := a.confirmSoleVoter(cmd.Context(), id, confirm); err != nil {
				return err
			}
			before, after, aside, err := control.Restore(cfg)
			if err != nil {
				return fmt.Errorf("restore the control state: %w", err)
			}
			_, err = fmt.Fprintf(a.stderr, `epoch %d → %d, primary %s → %s, %s is the only voter
what was there before is in %s
now start this node; empty DATA/control of every other voter before you start it again
`, before.State.Epoch, after.State.Epoch, before.State.Primary, after.State.Operation.Target, id, aside)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&data, "data", "shortline-data", "the node's data `folder`")
	f.StringVar(&deployment, "deployment", "", "expected deployment `name` (default: the state's)")
	f.StringVar(&sole, "sole-voter", "", "`region` of the remaining voter")
	f.StringVar(&primary, "primary", "", "new primary `region` (default: unchanged)")
	f.Uint64Var(&epoch, "epoch", 0,
		"lowest new `epoch`; must exceed every database's, if the backup predates a failover")
	f.BoolVar(&database, "database-restored", false,
		"the primary's database was restored too; all others copy it and lose later writes")
	f.StringVar(&from, "from", "", "backup `file` (default: the folder's state)")
	f.StringVar(&confirm, "confirm", "",
		"the sole voter's `region`, instead of typing it; confirms that all others are stopped")
	f.StringVar(&reason, "reason", "", "`text` for the history")
	return cmd
}

// confirmSoleVoter returns nil once somebody has typed the region's name.
func (a *app) confirmSoleVoter(_ context.Context, id regions.ID, typed string) error {
	if typed == "" {
		_, _ = fmt.Fprintf(a.stderr, "This makes %[1]s decide alone. If another voter still runs, "+
			"or is started with what it had, there can be two primaries.\nAre all other voters stopped for good? Type "+
			"the name of the region that goes on (%[1]s): ", id)
		line, err := bufio.NewReader(a.stdin).ReadString('\n')
		if err != nil && line == "" {
			return errors.New(
				"nothing was confirmed and nothing changed; type the region's name, or give it with --confirm")
		}
		typed = strings.TrimSpace(line)
	}
	if typed != string(id) {
		return fmt.Errorf("%q is not %s: nothing was changed", typed, id)
	}
	return nil
}
