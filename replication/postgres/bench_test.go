package postgres

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/replication"
)

// benchStores is how many stores there are, all with a queue.
const benchStores = 100_000

func benchID(i int) shortline.StoreID { return shortline.StoreID(fmt.Sprintf("store-%07d", i)) }

// BenchmarkCommit commits batches of queue updates for scattered stores, with fsync, from one goroutine and from four.
func BenchmarkCommit(b *testing.B) {
	p := startServer(b, planet.PostgresConfig{
		Name: "bench", Settings: map[string]string{"shared_buffers": "256MB", "max_wal_size": "4GB"},
	})
	s := openStore(b, Config{Write: p.DSN(owner, newDatabase(b, p))})
	for i := 0; i < benchStores; i += 1000 {
		var items []replication.Item
		for j := i; j < i+1000; j++ {
			items = append(items, put(benchID(j), "Corner Coffee"), length(benchID(j), 3))
		}
		commitAll(b, s, items...)
	}
	for _, lanes := range []int{1, 4} {
		for _, n := range []int{1, 100, 500} {
			b.Run(fmt.Sprintf("lanes=%d/updates=%d", lanes, n), func(b *testing.B) {
				b.ReportAllocs()
				benchCommits(b, s, lanes, n)
				b.ReportMetric(float64(n)*float64(b.N)/b.Elapsed().Seconds(), "updates/s")
			})
		}
	}
}

func benchCommits(b *testing.B, s *Store, lanes, n int) {
	work := make(chan int)
	failed := make(chan error, lanes)
	for lane := range lanes {
		go func() {
			rng := rand.New(rand.NewPCG(1, uint64(lane)))
			for range work {
				writes := make([]replication.Write, n)
				first := rng.IntN(benchStores)
				for i := range writes {
					// Each lane has its own stores, because concurrent transactions never share one.
					j := (first + i*7919) % benchStores
					writes[i].Items = []replication.Item{length(benchID(j-j%lanes+lane), rng.IntN(40))}
				}
				if _, _, err := s.Commit(context.Background(), writes); err != nil {
					failed <- err
					return
				}
			}
			failed <- nil
		}()
	}
	b.ResetTimer()
	for range b.N {
		work <- 1
	}
	close(work)
	for range lanes {
		check(b, <-failed)
	}
}

// BenchmarkPrune deletes old changes, one per operation. wal-B/op is the WAL that this writes. For comparison,
// committed-wal-B/op is the WAL of the original queue update, in batches of 500.
func BenchmarkPrune(b *testing.B) {
	p := startServer(b, planet.PostgresConfig{Name: "prune"})
	name := newDatabase(b, p)
	old := time.Now().Add(-2 * time.Hour)
	s := openStore(b, Config{Write: p.DSN(owner, name), Now: func() time.Time { return old }})
	conn := connect(b, p, name)
	position := func() (lsn int64) {
		check(b, conn.QueryRow(deadline(b), sqlInsertLSN).Scan(&lsn))
		return lsn
	}
	for first := 0; first < 5000; first += 500 {
		var items []replication.Item
		for i := range 500 {
			items = append(items, put(shortline.StoreID(fmt.Sprintf("s%05d", first+i)), "S"))
		}
		commitAll(b, s, items...)
	}
	before := position()
	for done := 0; done < b.N; done += 500 {
		var items []replication.Item
		for i := range min(500, b.N-done) {
			items = append(items, length(shortline.StoreID(fmt.Sprintf("s%05d", (done+i)%5000)), i))
		}
		commitAll(b, s, items...)
	}
	committed := position()
	b.ResetTimer()
	check(b, s.Prune(context.Background(), time.Now().Add(-time.Hour), old))
	b.StopTimer()
	b.ReportMetric(float64(committed-before)/float64(b.N), "committed-wal-B/op")
	b.ReportMetric(float64(position()-committed)/float64(b.N), "wal-B/op")
}

// BenchmarkPoll gives the server's CPU time for a poll that finds one change. The statement of the first release, the
// usual one and the one that looks at floors take turns on one connection. It needs Linux.
func BenchmarkPoll(b *testing.B) {
	const released = `WITH h AS MATERIALIZED (SELECT epoch, pruned_xid, pruned_id, pg_snapshot_xmin(s) AS xmin,
		pg_snapshot_xmax(s) AS xmax, ` + sqlBound + ` AS lsn,
		(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::int8 AS server
		FROM control, pg_current_snapshot() AS s WHERE one)
		SELECT h.*, ch.* FROM h LEFT JOIN (SELECT xid, id, epoch, kind, rev, committed_at, subject, length, observed_at,
		queue_rev, hash, body, learned_s FROM changes
		WHERE (xid, id) > ($1, $2) AND xid < pg_snapshot_xmin(pg_current_snapshot())
		ORDER BY xid, id LIMIT $3) ch ON true ORDER BY ch.xid, ch.id`
	p := startServer(b, planet.PostgresConfig{Name: "bench"})
	s := openStore(b, Config{Write: p.DSN(owner, newDatabase(b, p))})
	commitAll(b, s, put("a", "A"))
	_, last := commitAll(b, s, length("a", 3))
	conn, err := s.reads.Acquire(b.Context())
	check(b, err)
	defer conn.Release()
	cpu := func() (ns float64) {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", conn.Conn().PgConn().PID()))
		if err != nil {
			b.Skip(err)
		}
		_, err = fmt.Sscan(string(text), &ns)
		check(b, err)
		return ns
	}
	const turn = 100
	spent := map[string]float64{}
	for b.Loop() {
		for name, sql := range map[string]string{"released": released, "usual": sqlUsualPage, "floors": sqlPage} {
			before := cpu()
			for range turn {
				_, err := conn.Exec(b.Context(), sql, last.XID, 0, 1000)
				check(b, err)
			}
			spent[name] += cpu() - before
		}
	}
	for name, ns := range spent {
		b.ReportMetric(ns/1000/turn/float64(b.N), name+"-µs")
	}
}
