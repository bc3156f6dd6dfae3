package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/replication"
)

// AdminKeyFile is the file in the data folder that holds the first admin key, and nothing else.
const AdminKeyFile = "admin.key"

// firstKey creates and shows the first admin key if the deployment has no keys. A node outside the primary region
// creates none, because it gets its keys by replication.
func (n *Node) firstKey(ctx context.Context) error {
	if primary, _ := n.primary(); !primary {
		return nil
	}
	keys, err := n.store.Keys(ctx)
	if err != nil {
		n.log.Warn("whether there are API keys cannot be told; none is made", "err", err)
		return nil
	}
	if len(keys) > 0 {
		// Another node may have just created the key. It must be valid here before this node reports ready.
		bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if newest, err := n.feed.Ahead(bounded); err == nil {
			_ = n.feed.Wait(bounded, newest)
		}
		return nil
	}
	secret, token, err := makeAdminKey(ctx, n.router, n.cfg.Data)
	if err != nil {
		return err
	}
	if err := n.feed.Wait(ctx, token); err != nil {
		return nil // stopped meanwhile
	}
	n.log.Info("the first admin key was made; make more with: shortline keys create",
		"file", filepath.Join(n.cfg.Data, AdminKeyFile))
	return n.cfg.AdminKey(secret)
}

// makeAdminKey creates an admin key and returns its secret form. It writes the key to a file of mode 0600 before the
// key becomes valid. After a crash in between, the next start uses the key from the file. So there is never a valid key
// that nobody knows.
func makeAdminKey(ctx context.Context, writer replication.Writer, dir string) (string, replication.Token, error) {
	var none replication.Token
	path := filepath.Join(dir, AdminKeyFile)
	key, secret, err := shortline.NewKey("first admin key", []shortline.Scope{shortline.ScopeAdmin}, nil, time.Now())
	if err != nil {
		return "", none, err
	}
	left, err := os.ReadFile(path)
	switch {
	case err == nil:
		secret = strings.TrimSpace(string(left))
		if key.ID, key.Hash, err = shortline.ParseKey(secret); err != nil {
			return "", none, fmt.Errorf("%s holds something else than an API key; move it away and start again", path)
		}
		if err := os.Chmod(path, 0o600); err != nil {
			return "", none, fmt.Errorf("protect the admin key: %w", err)
		}
	case errors.Is(err, fs.ErrNotExist):
		if err := durable.WriteFile(path, []byte(secret+"\n")); err != nil {
			return "", none, fmt.Errorf("keep the admin key in %s: %w", path, err)
		}
	default:
		return "", none, fmt.Errorf("read the admin key: %w", err)
	}
	_, token, err := writer.Submit(ctx, replication.Write{Items: []replication.Item{{Key: &key}}})
	if err != nil {
		return "", none, fmt.Errorf("store the admin key: %w", err)
	}
	return secret, token, nil
}
