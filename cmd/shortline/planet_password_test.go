package main

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/shortline/shortline/internal/planet"
	"github.com/shortline/shortline/regions"
)

// The replication password is changed following docs/operations/keys.md. Writes continue, and a standby must confirm
// each. Connections that break meanwhile come back only once they have the new password.
func TestPlanetChangesTheReplicationPassword(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three regions")
	}
	w := startWorld(t, 8, planet.Options{Nodes: 1})
	home := w.Region("us-east")
	w.zero(home.Nodes[0])
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })
	l := w.steady(w.Nodes())
	progress := func(when string) {
		before := l.count()
		w.eventually("writes go on "+when, func() bool { return l.count() > before+30 })
	}
	// sender returns the process that sends WAL to a region's standby, or 0 if there is none.
	sender := func(id regions.ID) string {
		rows, err := home.Postgres.Rows(w.deadline(),
			"shortline", fmt.Sprintf("SELECT coalesce(max(pid), 0) FROM pg_stat_replication WHERE application_name = "+
				"'%s' AND state = 'streaming'", id))
		w.check(err)
		return rows[0][0]
	}
	cut := func(id regions.ID) (old string) {
		old = sender(id)
		_, err := home.Postgres.Rows(w.deadline(), "shortline", "SELECT pg_terminate_backend("+old+")")
		w.check(err)
		return old
	}
	progress("before")
	next := rand.Text()
	_, err := home.Postgres.Rows(w.deadline(), "shortline", "ALTER ROLE shortline_replicator PASSWORD '"+next+"'")
	w.check(err)
	progress("while no agent has the new one")

	cut("eu-west")
	w.eventually("eu-west's server is refused with the old password", func() bool {
		return sender("eu-west") == "0" &&
			strings.Contains(w.out.String(), `password authentication failed for user "shortline_replicator"`)
	})
	progress("without eu-west")
	for _, r := range w.Regions() {
		w.check(r.Postgres.SetReplicationPassword(next))
	}
	w.eventually("eu-west is back", func() bool { return sender("eu-west") != "0" })
	old := cut("ap-southeast")
	w.eventually("ap-southeast is back", func() bool { s := sender("ap-southeast"); return s != "0" && s != old })
	progress("after")
	l.settle("the password of replication")
	w.eventually("both standbys confirm writes", func() bool { return w.durable() && len(w.syncSet()) == 2 })

	// An agent also uses the new password, to make the old primary a standby.
	w.eventually("the primary moves", func() bool {
		var answer map[string]any
		_, err := w.client(home.Nodes[0], nil).AdminPost(w.deadline(),
			"switchover", map[string]any{"to": "eu-west", "reason": "a test"}, &answer)
		return err == nil || w.Primary() == "eu-west"
	})
	w.eventually("us-east follows", func() bool {
		return w.Primary() == "eu-west" && w.follows("us-east") && w.follows("ap-southeast")
	})
}
