package node

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// readGossipKeys reads --gossip-key-file, one key per line. It skips empty lines and lines that begin with #.
func readGossipKeys(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("--gossip-key-file: %w", err)
	}
	var keys []string
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			keys = append(keys, line)
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("--gossip-key-file: %s has no key; make one with: openssl rand -hex 32", path)
	}
	return keys, nil
}

// secrets returns the gossip keys in order of use. It prefers the file, then the flags, then the cluster keys.
func (c *Config) secrets() ([]string, error) {
	switch {
	case c.GossipKeyFile != "":
		return readGossipKeys(c.GossipKeyFile)
	case len(c.GossipKeys) > 0:
		return c.GossipKeys, nil
	}
	return c.ClusterKeys, nil
}

// followGossipKeys reloads --gossip-key-file whenever it changes, until ctx ends. If the file is unusable, the previous
// keys stay in force.
func (n *Node) followGossipKeys(ctx context.Context, every time.Duration) error {
	last, _ := n.cfg.secrets()
	said := ""
	for n.cfg.GossipKeyFile != "" && sleep(ctx, every) {
		keys, err := n.cfg.secrets()
		if err == nil && !slices.Equal(keys, last) {
			if err = n.gossip.SetKeys(keys); err == nil {
				last = keys
				n.log.Info("the keys of gossip were changed", "keys", len(keys))
			}
		}
		if err == nil {
			said = ""
		} else if err.Error() != said {
			said = err.Error()
			n.log.Error("the file of --gossip-key-file cannot be used; the keys before stay in force", "err", err)
		}
	}
	return nil
}
