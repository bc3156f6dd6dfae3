package rediscache

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

type jobKind uint8

const (
	fill jobKind = iota
	change
)

// job is a value to be written.
type job struct {
	kind  jobKind
	id    shortline.StoreID
	cell  geo.Cell
	value value
	bad   string // the SHA-1 of an invalid value to overwrite, whatever its version
}

// batchSize is how many jobs go to Redis in one round trip.
const batchSize = 64

// enqueueLocked queues the job, or drops it if the queue is full. c.mu must be held, to keep a store's jobs in order.
func (c *Cache) enqueueLocked(j job) {
	if !c.usable.Load() {
		c.metrics.writes[dropped].Inc()
		return
	}
	c.pending.Add(1)
	select {
	case c.queue <- j:
	default:
		c.pending.Add(-1)
		c.metrics.writes[dropped].Inc()
	}
}

// Run writes fills and changes to Redis, in order. When ctx ends, it drops the queued jobs and returns nil.
func (c *Cache) Run(ctx context.Context) error {
	c.seek(ctx)
	for {
		select {
		case <-ctx.Done():
			return nil
		case first := <-c.queue:
			jobs := append(make([]job, 0, batchSize), first)
			for len(jobs) < batchSize && len(c.queue) > 0 { // this is the only receiver
				jobs = append(jobs, <-c.queue)
			}
			if c.late != nil {
				c.late(jobs)
			} else {
				c.write(ctx, jobs)
			}
			c.pending.Add(-int64(len(jobs)))
		}
	}
}

// script sets a value, unless the key has the same or a greater version. It always overwrites an invalid value: one
// that is malformed, or whose SHA-1 a reader has reported. It returns 0 if it kept the old value, 1 if it wrote, and 2
// if it overwrote an invalid value.
const script = `
local new, old = ARGV[1], redis.pcall('GET', KEYS[1])
local result = 1
if type(old) == 'table' then
  result = 2
elseif old then
  if string.sub(old, 1, 4) ~= 'SL1:' or not string.match(string.sub(old, 5, 44), '^%d+$')
      or #old < 45 or redis.sha1hex(old) == ARGV[3] then
    result = 2
  elseif string.sub(old, 5, 44) >= string.sub(new, 5, 44) then
    return 0
  end
end
redis.call('SET', KEYS[1], new, 'PX', ARGV[2])
return result`

// write sends jobs in one round trip. It sends the script's text each time, and Redis compiles it once. A hash would
// not do: a promoted or restarted node does not know it, and a pipeline cannot load the script on demand.
func (c *Cache) write(ctx context.Context, jobs []job) {
	bounded, cancel := context.WithTimeout(ctx, c.cfg.WriteTimeout)
	defer cancel()
	pipe := c.client.Pipeline()
	var replies []*redis.Cmd
	for _, j := range jobs {
		if j.kind == fill && c.isOld(j) {
			c.metrics.writes[overtaken].Inc()
			continue
		}
		text, err := encodeValue(c.owner, j.id, j.value)
		if err != nil {
			c.log.Debug("a store cannot be cached", "store", j.id, "err", err)
			c.metrics.writes[unfit].Inc()
			continue
		}
		replies = append(replies,
			pipe.Eval(bounded, script, []string{c.key(j.cell, j.id)}, text, c.ttl().Milliseconds(), j.bad))
	}
	if len(replies) == 0 {
		return
	}
	_, _ = pipe.Exec(bounded) // each reply has its own error
	for _, r := range replies {
		n, err := r.Int()
		c.metrics.writes[written(n, err)].Inc()
	}
}

func written(n int, err error) writeOutcome {
	switch {
	case errors.Is(err, errSkipped):
		return passedOver
	case err != nil:
		return lost
	case n == 0:
		return kept
	case n == 2:
		return replaced
	}
	return stored
}

// isOld reports whether a fill became stale while it was queued.
func (c *Cache) isOld(j job) bool {
	if j.value.lineage < c.lineage.Load() {
		return true
	}
	w := c.want(j.id)
	return c.cfg.MinRev != nil && (!w.known || j.value.rev < w.minRev)
}

// ttl adds jitter, so that values written together do not expire together.
func (c *Cache) ttl() time.Duration {
	return c.cfg.TTL*9/10 + rand.N(c.cfg.TTL/5+1)
}
