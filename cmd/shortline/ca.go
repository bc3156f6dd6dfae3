package main

import (
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/internal/pki"
)

const caHelp = `Make the certificates that identify a deployment's nodes, database agents and
witnesses. They then use mutual TLS 1.3, and refuse every certificate of another
authority or deployment.

  1. shortline ca init                          an authority in ./shortline-ca
  2. shortline ca issue us-east/node-1 …        a certificate for each node
  3. copy ca.pem, NODE.pem and NODE.key to the node, and give it
     --cluster-tls-ca, --cluster-tls-cert and --cluster-tls-key

Keep the authority's folder off the nodes: anyone with ca.key can make
certificates. Nodes reload changed files without a restart. If a node or its key
is lost, use "shortline ca revoke".

You can use your own authority. A certificate needs the URI name
spiffe://DEPLOYMENT/REGION/NODE, and both client and server usage. Nodes still
need --cluster-key.`

const caRotateHelp = `Replace the authority's key. Nodes accept each other throughout.

  1. shortline ca rotate            a new key, signed by the old authority
  2. shortline ca issue …           new certificates for all nodes
  3. copy ca.pem and the certificates to every node, in any order
  4. shortline ca rotate --finish   retires the old authority
  5. copy ca.pem to every node again, and crl.pem if nodes have one

Between steps 1 and 4, all nodes accept old and new certificates. Open
connections stay open. If the old key may have leaked, do all steps at once and
then restart the nodes one at a time.`

func newCACommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "ca", Short: "make certificates between nodes", Long: caHelp, Args: cobra.NoArgs}
	var dir string
	cmd.PersistentFlags().StringVar(&dir, "ca-dir", "shortline-ca", "the authority's `folder`")
	cmd.AddCommand(newCAInitCommand(a, &dir), newCAIssueCommand(a, &dir), newCARotateCommand(a, &dir),
		newCARevokeCommand(a, &dir))
	return cmd
}

func newCAInitCommand(a *app, dir *string) *cobra.Command {
	var deployment string
	cmd := &cobra.Command{
		Use: "init", Short: "make an authority", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if _, err := pki.Init(*dir, deployment, time.Now()); err != nil {
				return fmt.Errorf("ca init: %w", err)
			}
			_, err := fmt.Fprintf(a.stdout, "%s\nNext: shortline ca issue REGION/NODE\n",
				filepath.Join(*dir, pki.BundleFile))
			return err
		},
	}
	cmd.Flags().StringVar(&deployment, "deployment", "shortline", "deployment `name`, as on the nodes")
	return cmd
}

func newCAIssueCommand(a *app, dir *string) *cobra.Command {
	var out string
	var days int
	cmd := &cobra.Command{
		Use: "issue REGION/NODE...", Short: "make certificates for nodes, agents and witnesses",
		Args: cobra.MinimumNArgs(1),
		Long: `Writes REGION-NODE.pem and REGION-NODE.key (mode 0600) to --out for each name,
with a copy of ca.pem. It replaces existing files. REGION must match the node's
--region. NODE is only for people and logs.`,
		Example: "  shortline ca issue us-east/node-1 us-east/db eu-west/node-1 eu-west/db\n" +
			"  shortline ca issue witness/witness --days 90",
		RunE: func(cmd *cobra.Command, args []string) error {
			if days < 1 || days > 3650 {
				return usagef(cmd, "--days %d is not between 1 and 3650", days)
			}
			var names []pki.Name
			for _, arg := range args {
				region, node, ok := strings.Cut(arg, "/")
				if !ok || region == "" || node == "" || strings.Trim(region+node, nameLetters) != "" ||
					strings.Trim(region+node, ".") == "" {
					return usagef(cmd, "%q is no name such as us-east/node-1, of letters, digits, '-', '_' and '.'",
						arg)
				}
				names = append(names, pki.Name{Region: region, Node: node})
			}
			ca, err := pki.Open(*dir)
			if err != nil {
				return fmt.Errorf("ca issue: %w", err)
			}
			if err := os.MkdirAll(out, 0o700); err != nil {
				return fmt.Errorf("ca issue: %w", err)
			}
			if err := durable.WriteFile(filepath.Join(out, pki.BundleFile), ca.Trusted()); err != nil {
				return fmt.Errorf("ca issue: %w", err)
			}
			for _, name := range names {
				cert, key, err := ca.Issue(name, time.Duration(days)*24*time.Hour, time.Now())
				if err != nil {
					return fmt.Errorf("ca issue: %w", err)
				}
				base := filepath.Join(out, name.Region+"-"+name.Node)
				for path, text := range map[string][]byte{base + ".key": key, base + ".pem": cert} {
					if err := durable.WriteFile(path, text); err != nil {
						return fmt.Errorf("ca issue: %w", err)
					}
				}
				if _, err := fmt.Fprintf(a.stdout,
					"--cluster-tls-ca %s --cluster-tls-cert %s.pem --cluster-tls-key %s.key\n",
					filepath.Join(out, pki.BundleFile), base, base); err != nil {
					return err
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&out, "out", ".", "output `folder`")
	cmd.Flags().IntVar(&days, "days", 365, "`days` until expiry")
	return cmd
}

const nameLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

func newCARotateCommand(a *app, dir *string) *cobra.Command {
	var finish bool
	cmd := &cobra.Command{
		Use: "rotate", Short: "replace the authority's key", Long: caRotateHelp, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			ca, err := pki.Open(*dir)
			if err != nil {
				return fmt.Errorf("ca rotate: %w", err)
			}
			next := "issue new certificates, copy them and ca.pem to every node, then: shortline ca rotate --finish"
			if finish {
				next = "copy ca.pem to every node"
				if ca.Lists() {
					next += ", and " + pki.RevokedFile + " as its --cluster-tls-crl"
				}
				err = ca.Finish(time.Now())
			} else {
				err = ca.Rotate(time.Now())
			}
			if err != nil {
				return fmt.Errorf("ca rotate: %w", err)
			}
			_, err = fmt.Fprintf(a.stdout, "%s\nNext: %s\n", filepath.Join(*dir, pki.BundleFile), next)
			return err
		},
	}
	cmd.Flags().BoolVar(&finish, "finish", false, "retire the old authority, once all nodes have new certificates")
	return cmd
}

const caRevokeHelp = `Revoke the certificate of a lost node or a leaked key.

  1. shortline ca revoke us-east-node-1.pem
  2. copy crl.pem to every node, agent and witness, as its --cluster-tls-crl
     (set that flag from the start, so that you only have to copy the file)

Nodes reload the file when it changes. They then refuse the certificate in both
directions, and close its open connections. They log an unusable file and keep
the previous list.

The list expires after --days. Renew it with "shortline ca revoke" alone. An
expired list stays in force, but a running node does not load one.

Gossip uses no certificates. If you lost a whole node, change --gossip-key and
--cluster-key too.`

func newCARevokeCommand(a *app, dir *string) *cobra.Command {
	var days int
	var numbers []string
	cmd := &cobra.Command{
		Use: "revoke [CERTIFICATE.pem...]", Short: "revoke certificates", Long: caRevokeHelp,
		Example: "  shortline ca revoke us-east-node-1.pem\n  shortline ca revoke --serial 4f3a90…",
		RunE: func(cmd *cobra.Command, args []string) error {
			if days < 1 || days > 3650 {
				return usagef(cmd, "--days %d is not between 1 and 3650", days)
			}
			ca, err := pki.Open(*dir)
			if err != nil {
				return fmt.Errorf("ca revoke: %w", err)
			}
			var serials []*big.Int
			for _, text := range numbers {
				n, ok := new(big.Int).SetString(strings.ReplaceAll(text, ":", ""), 16)
				if !ok || n.Sign() <= 0 {
					return usagef(cmd, "--serial %q is no number in hexadecimal", text)
				}
				serials = append(serials, n)
			}
			for _, path := range args {
				n, err := ca.Serial(path)
				if err != nil {
					return fmt.Errorf("ca revoke: %w", err)
				}
				serials = append(serials, n)
			}
			if err := ca.Revoke(serials, time.Duration(days)*24*time.Hour, time.Now()); err != nil {
				return fmt.Errorf("ca revoke: %w", err)
			}
			_, err = fmt.Fprintf(a.stdout, "%s\nNext: copy it to every node, as its --cluster-tls-crl\n",
				filepath.Join(*dir, pki.RevokedFile))
			return err
		},
	}
	cmd.Flags().IntVar(&days, "days", int(pki.ListLife/(24*time.Hour)), "`days` until expiry")
	cmd.Flags().StringSliceVar(&numbers, "serial", nil,
		"hexadecimal serial `number`, if the certificate's file is gone")
	return cmd
}
