package rediscache

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"
)

// Facts are what a Redis node reports about itself, for diagnosis.
type Facts struct {
	Version   string
	Cluster   bool   // it is in cluster mode
	State     string // of the cluster: "ok"
	Unserved  int    // slots of the cluster that have no server
	MaxMemory string // "0": no limit
	Policy    string // the eviction policy
	// Fault is why it cannot be used, nil if it can.
	Fault error
}

// Inspect collects one node's Facts. It returns an error if the node does not answer.
func Inspect(ctx context.Context, cfg Config, addr string) (f Facts, err error) {
	cfg = cfg.withDefaults()
	info, err := infoOf(ctx, cfg, addr)
	if cfg.TLS != nil && errors.Is(err, syscall.ECONNRESET) { // the reset may arrive before the TLS alert
		err = fmt.Errorf("%w: it may refuse this node's certificate", err)
	}
	if err != nil {
		return f, fmt.Errorf("ask the Redis at %s: %w", addr, err)
	}
	fields := infoFields(info)
	f = Facts{Version: fields["redis_version"], Cluster: fields["cluster_enabled"] == "1",
		MaxMemory: fields["maxmemory"], Policy: fields["maxmemory_policy"], Fault: judgeInfo(addr, info)}
	client := redis.NewClient(&redis.Options{Addr: addr, Username: cfg.Username, Password: cfg.Password,
		TLSConfig: cfg.TLS, PoolSize: 1, MaxRetries: -1,
		DialTimeout: cfg.StartTimeout / 4, ReadTimeout: cfg.StartTimeout / 4, ContextTimeoutEnabled: true,
		DisableIdentity: true, MaintNotificationsConfig: noMaintenance})
	defer func() { _ = client.Close() }()
	if text, err := client.ClusterInfo(ctx).Result(); err == nil {
		state, served := clusterState(text)
		f.State, f.Unserved = state, slots-served
	}
	return f, nil
}

// infoFields parses the response to INFO or CLUSTER INFO.
func infoFields(text string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, v, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = v
		}
	}
	return fields
}
