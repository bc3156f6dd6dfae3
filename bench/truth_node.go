package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/edge"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/insight"
	"github.com/shortline/shortline/replication"
)

// truthNode is a node that serves a town, without network or database. It uses the town's clock, which never goes back.
type truthNode struct {
	*source
	town    *town
	ledgers []*ledger
	view    replication.View
	handler http.Handler
	now     time.Time
	news    []shortline.Change // reports that are still to come, in order
	day     int                // the day on which it last learned the usual lines
}

func newTruthNode(t *town, ledgers []*ledger) (*truthNode, error) {
	n := &truthNode{source: newSource(new(dataset)), town: t, ledgers: ledgers, day: -1}
	catalog := new(edge.Catalog)
	n.view = catalog.Begin()
	rows := make([]replication.Row, len(t.shops))
	for i, s := range t.shops {
		rows[i] = replication.Row{Store: s.store(), Rev: 1}
		for k := range ledgers[i].queues {
			q := &ledgers[i].queues[k]
			n.news = append(n.news, shortline.Change{
				Kind: shortline.QueueSet, Rev: q.Rev, Subject: string(s.id), At: q.UpdatedAt, Queue: q,
			})
		}
	}
	slices.SortStableFunc(n.news, func(a, b shortline.Change) int { return a.At.Compare(b.At) })
	n.view.Load(rows)
	n.view.Built()
	catalog.Install(n.view)
	server, err := edge.New(edge.Config{},
		edge.Deps{Catalog: catalog, Feed: n, Writer: n, Details: n, Now: func() time.Time { return n.now }})
	if err != nil {
		return nil, fmt.Errorf("a node for the town: %w", err)
	}
	n.handler = server.Handler()
	return n, nil
}

// place maps a point in a town's plane to the globe.
func place(x, y float64) geo.Point { return offset(geo.Point{}, y, x) }

// store returns the shop as a node knows it. Its tag names how it reports.
func (s *townShop) store() shortline.Store {
	p := place(s.x, s.y)
	return shortline.Store{ID: s.id, Name: s.kind.name, Lat: p.Lat, Lng: p.Lng, Timezone: "UTC", Hours: s.text,
		ServiceS: s.givenS, Tags: []string{s.habit.tag()}}
}

func (h reporting) tag() string { return fmt.Sprintf("reports-%d", h) }

// Rows returns stores as a database does.
func (n *truthNode) Rows(_ context.Context, ids []shortline.StoreID) (rows []replication.Row, err error) {
	for _, id := range ids {
		if i, ok := storeNumber(id); ok && i < len(n.town.shops) {
			rows = append(rows, replication.Row{Store: n.town.shops[i].store(), Rev: 1})
		}
	}
	return rows, nil
}

// until gives the node all reports up to a time. Once a day it also updates the usual lines.
func (n *truthNode) until(at float64) {
	n.now = n.town.time(at)
	due, _ := slices.BinarySearchFunc(n.news, n.now, func(c shortline.Change, now time.Time) int {
		if c.At.After(now) {
			return 1
		}
		return -1
	})
	n.view.Apply(n.news[:due])
	n.news = n.news[due:]
	if today := int(at / dayS); today != n.day {
		n.day = today
		for i, s := range n.town.shops {
			if h, ok := insight.NewHabit(n.ledgers[i].rollups, time.UTC, n.now); ok {
				notes := &shortline.LineNotes{Usual: h[:], UsualAt: n.now}
				n.view.Apply([]shortline.Change{{
					Kind: shortline.QueueSet, Subject: string(s.id), At: n.now,
					Queue: new(shortline.Queue), Notes: notes,
				}})
			}
		}
	}
}

// answer asks the node for the shortest wait, and fills in the node's estimate for each shop.
func (n *truthNode) answer(a *asker, contender int) error {
	n.until(a.at)
	at := place(a.x, a.y)
	query := fmt.Sprintf("http://127.0.0.1/v1/nearby?lat=%.9f&lng=%.9f&radius=%.3f&limit=%d&sort=wait&fields=id,queue",
		at.Lat, at.Lng, a.radius, mostNear)
	if a.among < reportings {
		query += "&tag=" + a.among.tag()
	}
	r, err := http.NewRequest(http.MethodGet, query, nil)
	if err != nil {
		return fmt.Errorf("ask the node: %w", err)
	}
	r.RemoteAddr = "127.0.0.1:1" // loopback is not rate limited
	out := &kept{discard: discard{header: http.Header{}}}
	n.handler.ServeHTTP(out, r)
	var said struct {
		Stores []struct {
			ID    shortline.StoreID
			Queue *struct {
				Wait float64 `json:"wait_s"`
				Low  float64 `json:"wait_low_s"`
				High float64 `json:"wait_high_s"`
			}
		}
	}
	if err := json.Unmarshal(out.body.Bytes(), &said); err != nil || out.status != http.StatusOK {
		return fmt.Errorf("the node answers %d, %s: %w", out.status, &out.body, err)
	}
	if len(said.Stores) != len(a.near) {
		return fmt.Errorf("the node knows %d stores within %.1f m, not %d", len(said.Stores), a.radius, len(a.near))
	}
	for i, s := range said.Stores {
		k := slices.IndexFunc(a.near, func(c choice) bool { return n.town.shops[c.shop].id == s.ID })
		if k < 0 {
			return fmt.Errorf("the node names store %s, which is not within %.1f m", s.ID, a.radius)
		}
		if i == 0 {
			a.sent = k
		}
		if q := s.Queue; q != nil {
			a.near[k].told[contender] = estimate{mean: q.Wait, low: q.Low, high: q.High, known: true}
		}
	}
	return nil
}

// kept is a ResponseWriter that keeps the whole response.
type kept struct {
	discard
	body bytes.Buffer
}

func (k *kept) Write(p []byte) (int, error) { return k.body.Write(p) }
