package storetest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/shortline/shortline/replication"
)

func onlyIf(it replication.Item, match, noneMatch *replication.Revs) replication.Item {
	it.If = &replication.Condition{Match: match, NoneMatch: noneMatch}
	return it
}

func revs(list ...uint64) *replication.Revs { return &replication.Revs{List: list} }

func checkConditions(r *rig) {
	const unmet = replication.StatusUnmet
	one, two, all := put(place("a", "One")), put(place("a", "Two")), &replication.Revs{Any: true}
	for _, step := range []struct {
		name string
		item replication.Item
		want replication.Status
	}{
		{"replace no store", onlyIf(one, all, nil), unmet},
		{"delete no store", onlyIf(del("a"), all, nil), replication.StatusNotFound},
		{"create", onlyIf(one, nil, all), replication.StatusCreated},
		{"create again", onlyIf(one, nil, all), unmet},
		{"match no rev", onlyIf(two, revs(), nil), unmet},
		{"meet one of two parts", onlyIf(two, all, revs(1)), unmet},
		{"replace", onlyIf(two, revs(7, 1), revs(2)), replication.StatusUpdated},
		{"delete a stale rev", onlyIf(del("a"), revs(1), nil), unmet},
		{"delete", onlyIf(del("a"), revs(2), nil), replication.StatusDeleted},
		{"replace a tombstone", onlyIf(one, revs(2, 3), nil), unmet},
		{"create over a tombstone", onlyIf(one, nil, all), replication.StatusCreated},
	} {
		expect(r, step.name+": status", r.item(step.item).Status, step.want)
	}
	first := write(onlyIf(two, revs(4), nil))
	first.Idempotency = keyed("scope", "key", 1, time.Hour)
	results, _ := r.commit(first, write(onlyIf(one, revs(4), nil)))
	expect(r, "status of the second writer in one transaction", results[1].Items[0].Status, unmet)
	results, _ = r.commit(first)
	expect(r, "status of the winner's retry", results[0].Items[0].Status, replication.StatusUpdated)
	expect(r, "name", r.mustRow("a").Store.Name, "Two")
}

// checkConditionsRace lets writers race to create a store, and then to replace each of its revs.
func checkConditionsRace(r *rig) {
	for rev := range uint64(20) {
		var writers sync.WaitGroup
		var winners atomic.Int32
		for writer := range 6 {
			it := onlyIf(put(place("a", fmt.Sprint(rev, " by ", writer))), revs(rev), nil)
			if rev == 0 {
				it = onlyIf(it, nil, &replication.Revs{Any: true})
			}
			writers.Go(func() {
				if results, _, err := r.Commit(r.ctx, []replication.Write{write(it)}); err != nil {
					r.Errorf("Commit: %v", err)
				} else if results[0].Items[0].Status != replication.StatusUnmet {
					winners.Add(1)
				}
			})
		}
		writers.Wait()
		expect(r, "the number of winners", winners.Load(), 1)
		expect(r, "rev", r.mustRow("a").Rev, rev+1)
	}
}
