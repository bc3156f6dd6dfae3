package rediscache

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/shortline/shortline/replication"
)

// spendScript adds to a client's usage and returns how far the client is ahead of its rate, in microseconds. It uses
// the Redis clock, because the nodes' clocks differ. Usage is capped at the burst, so a client that slipped past a
// limit is not blocked for long. The explicit format is needed because Lua prints only 14 digits by default.
var spendScript = `local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local at = tonumber(redis.call('GET', KEYS[1]) or 0)
if at < now then at = now end
at = math.min(at + ARGV[1] * ARGV[2], now + ARGV[2] * ARGV[3])
redis.call('SET', KEYS[1], string.format('%.0f', at), 'PX', math.ceil((at - now) / 1000) + 1000)
return at - now`

// spending marks the context of Spend for the breakers. If Redis refuses to count, the cache may still work.
type spending struct{}

// errNotUsable says that Redis has not been checked yet.
var errNotUsable = errors.New("the cache in Redis cannot be used at the moment")

// Spend adds to the clients' usage for the whole region, in one round trip to each Redis node. It returns how far each
// client is ahead of its rate, at most Burst times Every. An error means that some or all were not counted.
func (c *Cache) Spend(ctx context.Context, used []replication.Spending) ([]time.Duration, error) {
	if !c.usable.Load() {
		return nil, errNotUsable
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, spending{}, true), c.cfg.WriteTimeout)
	defer cancel()
	pipe := c.client.Pipeline()
	answers := make([]*redis.Cmd, len(used))
	for i, u := range used {
		key := keyPrefix + string(c.cfg.Deployment) + ":rate:" + u.Subject
		answers[i] = pipe.Eval(ctx, spendScript, []string{key}, u.N, u.Every.Microseconds(), u.Burst)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, fmt.Errorf("count what clients use: %w", err)
	}
	ahead := make([]time.Duration, len(used))
	for i, a := range answers {
		us, err := a.Int64()
		if err != nil {
			return nil, fmt.Errorf("count what clients use: %w", err)
		}
		ahead[i] = time.Duration(us) * time.Microsecond
	}
	return ahead, nil
}

// trySpending logs the needed permissions once if Redis refuses to count. The cache is still used.
func (c *Cache) trySpending(ctx context.Context) {
	_, err := c.Spend(ctx, []replication.Spending{{Subject: "nobody", Every: time.Second, Burst: 1}})
	if err != nil && forbidden(err) {
		c.log.Warn("Redis does not count what clients use in the region: each node counts alone",
			"err", refusal(c.cfg, c.cfg.Addrs[0], err))
	}
}
