package storetest

import (
	"bytes"
	"maps"
	"slices"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/replication"
)

// replica models a node's memory: stores and queues, of which the greatest rev wins.
type replica struct {
	stores map[shortline.StoreID]replicaStore
	queues map[shortline.StoreID]replicaQueue
	notes  map[shortline.StoreID]shortline.LineNotes
	keys   map[shortline.KeyID]shortline.Key
}

type replicaStore struct {
	rev   uint64
	store *shortline.Store // nil: deleted
}

type replicaQueue struct {
	rev   uint64
	queue *shortline.Queue // nil: deleted with its store
}

func newReplica() *replica {
	return &replica{stores: map[shortline.StoreID]replicaStore{}, queues: map[shortline.StoreID]replicaQueue{},
		notes: map[shortline.StoreID]shortline.LineNotes{}, keys: map[shortline.KeyID]shortline.Key{}}
}

func (m *replica) load(rows []replication.Row) {
	for _, row := range rows {
		if row.Deleted {
			m.setStore(row.Store.ID, row.Rev, nil)
		} else {
			m.setStore(row.Store.ID, row.Rev, &row.Store)
		}
		m.setQueue(row.Store.ID, row.QueueRev, row.Queue)
		m.note(row.Store.ID, row.Notes)
	}
}

func (m *replica) apply(changes []shortline.Change) {
	for _, c := range changes {
		id := shortline.StoreID(c.Subject)
		switch c.Kind {
		case shortline.StorePut:
			m.setStore(id, c.Rev, c.Store)
		case shortline.StoreDeleted:
			m.setStore(id, c.Rev, nil)
			if c.Queue != nil {
				m.setQueue(id, c.Queue.Rev, nil)
			}
		case shortline.QueueSet:
			m.setQueue(id, c.Rev, c.Queue)
			m.note(id, c.Notes)
		case shortline.KeyPut:
			if c.Rev > m.keys[c.Key.ID].Rev {
				m.keys[c.Key.ID] = *c.Key
			}
		}
	}
}

func (m *replica) setStore(id shortline.StoreID, rev uint64, s *shortline.Store) {
	if rev > m.stores[id].rev {
		m.stores[id] = replicaStore{rev, s}
	}
}

func (m *replica) setQueue(id shortline.StoreID, rev uint64, q *shortline.Queue) {
	if rev > m.queues[id].rev {
		m.queues[id] = replicaQueue{rev, q}
	}
}

func (m *replica) note(id shortline.StoreID, n *shortline.LineNotes) {
	if n != nil {
		m.notes[id] = m.notes[id].Merge(n)
	}
}

// rows is the replica in the form of a snapshot.
func (m *replica) rows() []replication.Row {
	var rows []replication.Row
	for _, id := range slices.Sorted(maps.Keys(m.stores)) {
		s, q := m.stores[id], m.queues[id]
		row := replication.Row{Store: shortline.Store{ID: id}, Rev: s.rev, Queue: q.queue, Deleted: s.store == nil,
			QueueRev: q.rev}
		if n, ok := m.notes[id]; ok {
			row.Notes = &n
		}
		if s.store != nil {
			row.Store = *s.store
		}
		rows = append(rows, row)
	}
	return rows
}

// expectRows compares two snapshots row by row.
func expectRows(r *rig, what string, got, want []replication.Row) {
	r.Helper()
	if len(got) != len(want) {
		r.Errorf("%s has %d rows, want %d", what, len(got), len(want))
		return
	}
	for i := range got {
		g, w := &got[i], &want[i]
		if !g.Store.Equal(&w.Store) || g.Rev != w.Rev || g.Deleted != w.Deleted || g.QueueRev != w.QueueRev {
			r.Errorf("%s: row %d is %+v, want %+v", what, i, *g, *w)
			return
		}
		expectQueue(r, what+": the queue of store "+string(g.Store.ID), g.Queue, w.Queue)
		expectNotes(r, what+": the notes of store "+string(g.Store.ID), notesOf(g), notesOf(w))
	}
}

// notesOf returns the row's notes that still apply. A wait applies only to one rev of the queue.
func notesOf(row *replication.Row) shortline.LineNotes {
	var n shortline.LineNotes
	if row.Notes != nil {
		n = *row.Notes
	}
	if row.Queue == nil || row.Queue.Rev != n.WaitRev {
		n.WaitS, n.WaitRev = 0, 0
	}
	return n
}

func expectNotes(r *rig, what string, got, want shortline.LineNotes) {
	r.Helper()
	same := bytes.Equal(got.Usual, want.Usual) && got.UsualAt.Equal(want.UsualAt) &&
		got.ClosedUntil.Equal(want.ClosedUntil) &&
		got.ClosedAt.Equal(want.ClosedAt) && got.WaitS == want.WaitS && got.WaitRev == want.WaitRev
	if !same {
		r.Errorf("%s are %+v, want %+v", what, got, want)
	}
}
