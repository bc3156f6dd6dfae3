package rediscache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ErrUnreachable means that no Redis node answered at the start. Redis is only a cache, so the caller may continue
// without it.
var ErrUnreachable = errors.New("no Redis answers")

const minMajor = 7

// check asks the first node that answers whether it can be used.
func check(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithTimeout(ctx, cfg.StartTimeout)
	defer cancel()
	var last error
	for _, addr := range cfg.Addrs {
		info, err := infoOf(ctx, cfg, addr)
		if err == nil {
			return judgeInfo(addr, info)
		}
		var answer redis.Error
		if errors.As(err, &answer) {
			return refusal(cfg, addr, err)
		}
		last = err
	}
	return fmt.Errorf("%w at %s: start it, or correct the addresses (the last error: %w)",
		ErrUnreachable, strings.Join(cfg.Addrs, ", "), last)
}

func infoOf(ctx context.Context, cfg Config, addr string) (string, error) {
	client := redis.NewClient(&redis.Options{
		Addr: addr, Username: cfg.Username, Password: cfg.Password, TLSConfig: cfg.TLS,
		PoolSize: 1, MaxRetries: -1, DialerRetries: 1,
		// Each address gets only a share of the time, so one that drops packets does not starve the others.
		DialTimeout: cfg.StartTimeout / 4, ReadTimeout: cfg.StartTimeout / 4, ContextTimeoutEnabled: true,
		DisableIdentity:          true,
		MaintNotificationsConfig: noMaintenance,
	})
	defer client.Close()
	return client.Info(ctx, "everything").Result()
}

// rights are what the user needs on every node, as ACL SETUSER takes them.
const rights = "~" + keyPrefix + "* +info +cluster|info +cluster|slots +asking +get +mget +set +eval +time"

// refusal explains an error response from a node.
func refusal(cfg Config, addr string, err error) error {
	text := err.Error()
	switch {
	case strings.HasPrefix(text, "NOAUTH"), strings.HasPrefix(text, "WRONGPASS"), strings.Contains(text, "AUTH"):
		return fmt.Errorf("the Redis at %s refuses the login: correct user and password: %w", addr, err)
	case forbidden(err):
		return fmt.Errorf("the Redis at %s refuses the user what is needed; say on every node: ACL SETUSER %s %s: %w",
			addr, cmp.Or(cfg.Username, "default"), rights, err)
	}
	return fmt.Errorf("the Redis at %s cannot be used now; try again, or start without it: %w", addr, err)
}

// forbidden reports whether the user lacks a permission. For scripts, only the message says so, and its wording changed
// after Redis 7.0.
func forbidden(err error) bool {
	return slices.ContainsFunc([]string{"NOPERM", "The user executing the script", "ACL failure"},
		func(words string) bool { return strings.Contains(err.Error(), words) })
}

func judgeInfo(addr, info string) error {
	fields := infoFields(info)
	major, _, _ := strings.Cut(fields["redis_version"], ".")
	if n, err := strconv.Atoi(major); err != nil || n < minMajor {
		return fmt.Errorf("the Redis at %s has version %q: upgrade to %d or newer",
			addr, fields["redis_version"], minMajor)
	}
	return nil
}

// markerKey names the key that records which database a deployment's keys belong to. Deployments can share a cluster,
// because every key contains the deployment's name. The marker detects two deployments with the same name. If it is
// evicted or flushed, only this early warning is lost, because each value names its database too.
func (c *Cache) markerKey() string { return keyPrefix + string(c.cfg.Deployment) + ":database" }

// mark sets the marker, or checks the existing one.
func (c *Cache) mark(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.StartTimeout)
	defer cancel()
	key, mine := c.markerKey(), string(c.cfg.Database)
	fresh, err := c.client.SetNX(ctx, key, mine, 0).Result()
	if err == nil && !fresh {
		var theirs string
		theirs, err = c.client.Get(ctx, key).Result()
		if err == nil && theirs != mine {
			return fmt.Errorf("the keys %s%s:* in Redis belong to database %q, this one is %q: "+
				"give this deployment a name of its own, or, if the old database is no more, DEL %s",
				keyPrefix, c.cfg.Deployment, theirs, mine, key)
		}
	}
	var answer redis.Error
	switch {
	case err == nil || errors.Is(err, redis.Nil):
		return nil
	case strings.HasPrefix(err.Error(), "WRONGTYPE"):
		return fmt.Errorf("the key %s in Redis is not ours: DEL it", key)
	case errors.As(err, &answer) &&
		(strings.HasPrefix(err.Error(), "NOPERM") || strings.HasPrefix(err.Error(), "NOAUTH")):
		return refusal(c.cfg, c.cfg.Addrs[0], err)
	}
	// A node of the cluster is down. The breakers handle that.
	c.log.Warn("the Redis cluster is not whole; its cache works in part until it is", "err", err)
	return nil
}
