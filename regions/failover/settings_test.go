package failover

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/shortline/shortline/regions"
)

// restartTime is how long a server of the model is away when it is restarted.
const restartTime = 2 * time.Second

// Settings knows one setting in the model: the connection limit, which needs a restart.
func (r *remote) Settings(
	ctx context.Context, o regions.Order, change map[string]string,
) (all []regions.Setting, err error) {
	what := "status" // only commands count as calls
	if len(change) > 0 {
		what = "settings of"
	}
	_, err = r.call(ctx, what, o, func(d *db) error {
		if n, err := strconv.Atoi(change["max_connections"]); err == nil {
			d.given = n
		}
		one := regions.Setting{Name: "max_connections", Value: strconv.Itoa(d.allows), Given: strconv.Itoa(d.given)}
		if d.given != d.allows {
			one.Next = one.Given
		}
		all = []regions.Setting{one}
		return nil
	})
	return all, err
}

func (r *remote) Restart(ctx context.Context, o regions.Order) error {
	_, err := r.call(ctx, "restart", o, func(d *db) error {
		w := r.i.w
		d.up = false
		w.wg.Go(func() {
			w.rest(restartTime)
			w.mu.Lock()
			defer w.mu.Unlock()
			d.up, d.allows = true, d.given
		})
		return nil
	})
	return err
}

// The connection limit grows in every region. The primary never allows more than a standby, nor would it after a crash.
// Writes continue while standbys restart. The primary restarts last.
func TestSettingsOfEveryRegion(t *testing.T) {
	inCalm(t, func(t *testing.T, w *world, leader, other *Controller) {
		if _, err := other.Settings(w.ctx, regions.SettingsChange{}); err == nil {
			t.Error("a node that does not lead has answered")
		}
		w.mu.Lock()
		for _, d := range w.dbs {
			d.allows, d.given = 200, 200
		}
		from := len(w.acks)
		w.mu.Unlock()
		change := regions.SettingsChange{Set: map[string]string{"max_connections": "300"}, Restart: true}
		bring := func() (out regions.SettingsAnswer) {
			for end := time.Now().Add(time.Minute); time.Now().Before(end); w.rest(100 * time.Millisecond) {
				var err error
				if out, err = leader.Settings(w.ctx, change); err != nil {
					t.Fatal(err)
				}
				w.mu.Lock()
				primary := w.dbs[w.state.Primary]
				for id, d := range w.dbs {
					if d != primary && d.up && d.allows < max(primary.allows, primary.given) {
						t.Errorf("the primary would allow %d connections after a crash, and %s allows %d",
							primary.given, id, d.allows)
					}
				}
				w.mu.Unlock()
				if out.Did.Region == "" || t.Failed() {
					return out
				}
			}
			t.Fatalf("it does not end: %+v", out)
			return out
		}
		out := bring()
		w.mu.Lock()
		for i := from + 1; i < len(w.acks); i++ {
			if pause := w.acks[i].acked.Sub(w.acks[i-1].acked); pause > restartTime/2 {
				t.Errorf("no write was confirmed for %v", pause)
			}
		}
		if a := w.dbs["a"]; a.allows != 200 || a.given != 300 || len(out.Left) != 1 {
			t.Errorf("the primary has %d and is given %d; left is %q", a.allows, a.given, out.Left)
		}
		w.mu.Unlock()

		change.RestartPrimary = true
		if out = bring(); len(out.Left) > 0 {
			t.Errorf("left is %q", out.Left)
		}
		if !w.settled(30*time.Second, time.Second) {
			t.Error("it does not come to rest")
		}
	})
}
