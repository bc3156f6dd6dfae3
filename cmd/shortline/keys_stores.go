package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/csv"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge/client"
	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/storefile"
)

// eachStore is "keys create --each-store": a till key for every store, written to a CSV file.
//
// The file holds a random seed before the first key is made, and the service derives the keys from it. The table
// replaces the seed in one step. So a run that is cut off at any point gets the same keys when it is repeated.
type eachStore struct {
	on                    bool
	out, server, linkBase string
}

// unfinished begins a file that holds a seed. The seed follows on a line of its own.
const unfinished = "Unfinished. Keep this file secret, and run shortline keys create --each-store again.\n"

func (e *eachStore) bind(flags *pflag.FlagSet) {
	flags.BoolVar(&e.on, "each-store", false, "create a till key for each store, or for each --store")
	flags.StringVar(&e.out, "out", "till-keys.csv", "output `file` of --each-store")
	flags.StringVar(&e.server, "server", defaultServer, "the service's `URL`, for --each-store")
	flags.StringVar(&e.linkBase, "link-base", "",
		"the service's `URL` for phones, for --each-store (default: --server)")
}

// run checks the command line, makes the keys and tells where they are.
func (e *eachStore) run(cmd *cobra.Command, admin *target, spec client.KeySpec) error {
	a, base := admin.app, strings.TrimRight(cmp.Or(e.linkBase, e.server), "/")
	to := &target{app: a, server: e.server, key: admin.key, writes: true}
	c, err := to.client(nil)
	switch {
	case err != nil:
		return err
	case len(spec.Scopes) > 0 && !slices.Equal(spec.Scopes, []shortline.Scope{shortline.ScopeQueueWrite}):
		return usagef(cmd, "--each-store makes keys of the scope queue:write alone; leave --scope out")
	case cmd.Flags().Changed("admin-server") && !cmd.Flags().Changed("server"):
		return usagef(cmd, "--each-store talks to the public API, not to --admin-server; give --server")
	case e.out == "" || e.out == "-":
		return usagef(cmd, "--out must name a file: it keeps the secrets safe if the command is interrupted")
	case client.Config{Server: base}.Validate() != nil:
		return usagef(cmd, "--link-base %q is not a base URL such as https://queues.example.org", base)
	}
	stores, err := chosenStores(cmd.Context(), c, spec.Stores)
	if err != nil {
		return fmt.Errorf("keys create: %w", to.explain(err))
	}
	seed, err := keepSeed(e.out)
	if err != nil {
		return fmt.Errorf("keys create: %s: %w", e.out, plainPathError(err))
	}
	tills := client.TillKeysSpec{Name: spec.Name, ExpiresAt: spec.ExpiresAt, Seed: seed}
	table, err := tillKeyTable(cmd.Context(), c, tills, stores, base)
	if err == nil {
		err = durable.WriteFile(e.out, table)
	}
	if err != nil {
		return fmt.Errorf("keys create: %w; no key is lost: keep %s and run the command again", to.explain(err), e.out)
	}
	if u, err := url.Parse(base); err == nil && isLoopback(u.Hostname()) {
		_, _ = fmt.Fprintf(a.stderr, "The links begin with %s, which no phone can reach. "+
			"Replace that in the file, or give --link-base next time.\n", base)
	}
	_, err = fmt.Fprintf(a.stdout, "wrote %d till keys to %s; they cannot be shown again\n",
		len(stores), printable(e.out))
	return err
}

// chosenStores returns the stores with these ids, sorted by id. Without ids it returns all stores.
func chosenStores(ctx context.Context, c *client.Client, ids []shortline.StoreID) ([]shortline.Store, error) {
	missing := map[shortline.StoreID]bool{}
	for _, id := range ids {
		missing[id] = true
	}
	var stores []shortline.Store
	all := client.ListQuery{ReadOptions: client.ReadOptions{Consistency: client.Strong}}
	for store, err := range c.Stores(ctx, all) {
		if err != nil {
			return nil, err
		}
		if len(ids) == 0 || missing[store.ID] {
			stores = append(stores, store)
			delete(missing, store.ID)
		}
	}
	for _, id := range ids {
		if missing[id] {
			return nil, fmt.Errorf("there is no store %q", id)
		}
	}
	if len(stores) == 0 {
		return nil, errors.New("there are no stores yet; bring them with: shortline import FILE")
	}
	return stores, nil
}

// keepSeed returns the seed of an unfinished file, or writes a new one to disk. It refuses a file with other content.
func keepSeed(path string) (string, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return "", errors.New("is not an ordinary file; name another with --out")
	}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if seed, ok := strings.CutPrefix(string(text), unfinished); ok {
		return strings.TrimSpace(seed), nil
	}
	if len(text) > 0 {
		return "", errors.New("exists and may hold keys that cannot be shown again; name another file with --out")
	}
	seed := rand.Text()
	return seed, durable.WriteFile(path, []byte(unfinished+seed+"\n"))
}

// tillKeyTable makes the keys and returns them as CSV.
func tillKeyTable(
	ctx context.Context, c *client.Client, spec client.TillKeysSpec, stores []shortline.Store, base string,
) ([]byte, error) {
	rows := [][]string{{"id", "name", "key_id", "key", "till_link", "door_link"}}
	for batch := range slices.Chunk(stores, client.MaxTillKeys) {
		spec.Stores = nil
		for i := range batch {
			spec.Stores = append(spec.Stores, batch[i].ID)
		}
		made, err := c.CreateTillKeys(ctx, spec)
		if err != nil {
			return nil, err
		}
		for i, key := range made.Keys {
			id := string(batch[i].ID) // neither ids nor keys have characters that a URL escapes
			rows = append(rows, []string{storefile.Protect(id), storefile.Protect(batch[i].Name), string(key.ID),
				key.Secret, base + "/till#store=" + id + "&key=" + key.Secret, base + "/s/" + id})
		}
	}
	table := bytes.NewBufferString("\uFEFF") // Excel needs the byte order mark to read UTF-8
	err := csv.NewWriter(table).WriteAll(rows)
	return table.Bytes(), err
}
