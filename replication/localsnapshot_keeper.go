package replication

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// SnapshotKeeperConfig sets up a SnapshotKeeper. Path and Save.Deployment have to be set.
type SnapshotKeeperConfig struct {
	Path string
	// Save configures the saves. All but the last one are gentle.
	Save SaveConfig
	// Every is the time between two saves (default 15 min). It has 10% jitter, so that nodes do not save together. The
	// first save comes after FirstAfter (default 1 min).
	Every, FirstAfter time.Duration
	// StopTimeout bounds the final save (default 10 s). After a timeout, the previous file stays.
	StopTimeout time.Duration
	Log         *slog.Logger
	Registerer  prometheus.Registerer
}

// SnapshotKeeper saves a node's local snapshot periodically, and when the node stops.
type SnapshotKeeper struct {
	cfg    SnapshotKeeperConfig
	source Source
	saved  atomic.Int64 // the last save, in milliseconds since 1970; 0: none since the start
	failed prometheus.Counter
}

// NewSnapshotKeeper makes a SnapshotKeeper. It starts nothing; see Run.
func NewSnapshotKeeper(source Source, cfg SnapshotKeeperConfig) *SnapshotKeeper {
	cfg.Every = cmp.Or(cfg.Every, 15*time.Minute)
	cfg.FirstAfter = cmp.Or(cfg.FirstAfter, time.Minute)
	cfg.StopTimeout = cmp.Or(cfg.StopTimeout, 10*time.Second)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	k := &SnapshotKeeper{cfg: cfg, source: source,
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shortline_local_snapshot_failures_total", Help: "Local snapshots that could not be saved.",
		})}
	if cfg.Registerer != nil {
		cfg.Registerer.MustRegister(k.failed, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "shortline_local_snapshot_saved_timestamp_seconds",
			Help: "When the local snapshot was last saved; 0: not since the start."},
			func() float64 { return float64(k.saved.Load()) / 1000 }))
	}
	return k
}

// Run saves periodically until ctx ends, saves once more, and returns nil. A failed save is logged, and the previous
// file stays until the next attempt.
func (k *SnapshotKeeper) Run(ctx context.Context) error {
	wait := k.cfg.FirstAfter
	for {
		sleep(ctx, wait)
		if ctx.Err() != nil {
			break
		}
		cfg := k.cfg.Save
		cfg.Gentle = true
		k.save(ctx, cfg)
		wait = k.cfg.Every + time.Duration((rand.Float64()-0.5)*0.2*float64(k.cfg.Every))
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), k.cfg.StopTimeout)
	defer cancel()
	k.save(last, k.cfg.Save)
	return nil
}

func (k *SnapshotKeeper) save(ctx context.Context, cfg SaveConfig) {
	info, err := SaveSnapshot(ctx, k.source, k.cfg.Path, cfg)
	switch {
	case err == nil:
		k.saved.Store(time.Now().UnixMilli())
		k.cfg.Log.Info("local snapshot saved", "stores", info.Rows, "keys", info.Keys)
	case ctx.Err() == nil || context.Cause(ctx) == context.DeadlineExceeded:
		k.failed.Inc()
		k.cfg.Log.Error("the local snapshot was not saved; the former one stays", "err", err)
	}
}
