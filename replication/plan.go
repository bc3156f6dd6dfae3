package replication

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
)

// Plan decides what one transaction writes. It holds the rows that the writes touch, and the resulting changes. It does
// no I/O. So writes to one store see each other without asking the database, and all adapters decide alike.
//
// The adapter fills the maps with the existing rows, calls Apply for each write in order, and stores what is dirty.
type Plan struct {
	// Now is the transaction's time, in whole milliseconds UTC.
	Now time.Time

	Stores  map[shortline.StoreID]*PlanStore
	Keys    map[shortline.KeyID]*PlanKey
	Answers map[AnswerID]*PlanAnswer

	// Rollups must be added to the stored rollups.
	Rollups map[RollupID]*Sums
	// Changes are the feed's rows, in order. Updates of one queue are folded into one change with the final state.
	Changes []PlanChange

	queueSet map[shortline.StoreID]int // index of each line's change in Changes; a delete removes the entry
}

// PlanStore is a store and its queue. The adapter need not read Rev and Body unless the store is put or deleted.
type PlanStore struct {
	ID       shortline.StoreID
	Stored   bool // there is a row, perhaps a tombstone
	Live     bool
	Rev      uint64
	ServiceS float64
	Point    geo.Point // set if Dirty and Live
	Body     string    // as JSON
	Dirty    bool

	Queue      shortline.Queue // Rev 0: never reported
	QueueGone  bool            // a tombstone: only Queue.Rev counts
	QueueDirty bool
	Flow       shortline.Flow
	Hour       time.Time // the newest hour with samples; Newest sums them, and older hours are kept separately
	Newest     Sums

	Notes      *shortline.LineNotes // must be loaded if an item's NotesOf names the store; nil: none
	NotesDirty bool
}

// PlanKey is an API key. Its hash does not change.
type PlanKey struct {
	Stored bool
	Rev    uint64
	Hash   []byte
	Body   string // as JSON, without the hash
	Dirty  bool
}

// AnswerID names an idempotency row.
type AnswerID struct{ Scope, Key string }

// PlanAnswer is an idempotency row. Stored means that the database has a row with this key. If Dirty is set too, that
// row has expired and this answer replaces it.
type PlanAnswer struct {
	Hash          [32]byte
	Items         []ItemResult
	At, Expires   time.Time
	Stored, Dirty bool
}

// RollupID names an hour of a store.
type RollupID struct {
	Store shortline.StoreID
	Hour  time.Time
}

// Sums summarises the queue lengths of one hour.
type Sums struct{ Samples, Sum, SumSq, Min, Max int64 }

// Add adds the samples of o.
func (r *Sums) Add(o Sums) {
	r.Samples += o.Samples
	r.Sum += o.Sum
	r.SumSq += o.SumSq
	r.Min, r.Max = min(r.Min, o.Min), max(r.Max, o.Max)
}

// PlanChange is a feed row that has no position yet. Kind decides which fields after the first three are set.
type PlanChange struct {
	Kind    shortline.ChangeKind
	Rev     uint64
	Subject string

	Queue    shortline.Queue
	QueueRev uint64
	Hash     []byte
	Body     string
	Notes    *shortline.LineNotes // nil: nothing new
}

// OneField reports whether exactly one field besides If is set.
func (it *Item) OneField() bool {
	n := 0
	for _, set := range [...]bool{
		it.Queue != nil, it.Put != nil, it.Delete != "", it.Key != nil, it.Use != nil, it.Usual != nil,
	} {
		if set {
			n++
		}
	}
	return n == 1
}

// NotesOf returns the store whose notes the item may read or change, or "". Plain reports need no notes.
func (it *Item) NotesOf() shortline.StoreID {
	switch {
	case it.Queue != nil && (it.Queue.WaitS != nil || it.Queue.ClosedUntil != nil):
		return it.Queue.ID
	case it.Put != nil:
		return it.Put.ID
	case it.Usual != nil:
		return it.Usual.ID
	}
	return it.Delete
}

// Apply applies one write to the rows.
func (b *Plan) Apply(w *Write) (Result, error) {
	var id AnswerID
	if k := w.Idempotency; k != nil {
		id = AnswerID{k.Scope, k.Key}
		if kept := b.Answers[id]; kept != nil && b.Now.Before(kept.Expires) {
			if kept.Hash != k.BodyHash {
				return Result{At: b.Now, Err: ErrIdempotencyMismatch}, nil
			}
			return Result{Items: kept.Items, At: kept.At, Replayed: true}, nil
		}
	}
	res := Result{Items: make([]ItemResult, len(w.Items)), At: b.Now}
	for i := range w.Items {
		item, err := b.item(&w.Items[i])
		if err != nil {
			return Result{}, fmt.Errorf("item %d: %w", i, err)
		}
		res.Items[i] = item
	}
	if k := w.Idempotency; k != nil {
		old := b.Answers[id]
		b.Answers[id] = &PlanAnswer{
			Hash: k.BodyHash, Items: res.Items, At: b.Now, Expires: b.Now.Add(k.TTL),
			Stored: old != nil && old.Stored, Dirty: true,
		}
	}
	return res, nil
}

func (b *Plan) item(it *Item) (ItemResult, error) {
	switch {
	case it.If != nil && !b.meets(it):
		return ItemResult{Status: StatusUnmet}, nil
	case it.Queue != nil:
		return b.update(it.Queue), nil
	case it.Put != nil:
		return b.put(it.Put)
	case it.Delete != "":
		return b.delete(it.Delete), nil
	case it.Use != nil:
		return b.useKey(it.Use)
	case it.Usual != nil:
		return b.usual(it.Usual), nil
	default:
		return b.putKey(it.Key)
	}
}

// update applies one queue update. All updates of a queue in one transaction share one change, so rev grows once. No
// reader could see the states in between, and revs without gaps let tests notice a missed change.
func (b *Plan) update(u *shortline.QueueUpdate) ItemResult {
	s := b.Stores[u.ID]
	if s == nil || !s.Live {
		return ItemResult{Status: StatusNotFound}
	}
	if u.ClosedUntil != nil {
		return b.closeUntil(s, *u.ClosedUntil)
	}
	var stored *shortline.Queue
	switch {
	case s.QueueGone:
		stored = &shortline.Queue{Rev: s.Queue.Rev} // as if never reported, but rev continues
	case s.Queue.Rev > 0:
		s.Queue.LearnedS = s.Flow.ServiceS()
		stored = &s.Queue
	}
	counted := u
	if u.WaitS != nil {
		counted = s.inPeople(u)
	}
	res := counted.Apply(b.Now, stored)
	if res.Applied {
		ch := b.lineChange(u.ID)
		folds := ch.Rev > 0
		if stored != nil && u.WaitS == nil && !u.Withdraw && stored.Length != shortline.Withdrawn {
			s.Flow = s.Flow.Seen(u, stored, &res.Queue)
		}
		res.Queue.LearnedS = s.Flow.ServiceS()
		if folds {
			res.Queue.Rev = s.Queue.Rev
		}
		s.Queue, s.QueueGone, s.QueueDirty = res.Queue, false, true
		ch.Rev, ch.Queue = res.Queue.Rev, res.Queue
		if !u.Withdraw {
			b.sample(s, res.Queue)
		}
		// This wait belongs to the previous state, which had the same rev.
		if n := s.Notes; n != nil && n.WaitRev == res.Queue.Rev {
			n.WaitS, n.WaitRev = 0, 0
		}
		if u.WaitS != nil {
			b.note(s, &shortline.LineNotes{WaitS: *u.WaitS, WaitRev: res.Queue.Rev})
		}
	}
	if u.WaitS != nil {
		res.Notes = s.told()
	}
	service := cmp.Or(s.ServiceS, res.Queue.LearnedS)
	return ItemResult{Status: StatusQueue, Queue: &res, ServiceS: service}
}

// lineChange returns the change that carries a store's queue and notes. The pointer is valid until the next call.
func (b *Plan) lineChange(id shortline.StoreID) *PlanChange {
	at, there := b.queueSet[id]
	if !there {
		if b.queueSet == nil {
			b.queueSet = map[shortline.StoreID]int{}
		}
		at = len(b.Changes)
		b.queueSet[id] = at
		b.Changes = append(b.Changes, PlanChange{
			Kind: shortline.QueueSet, Subject: string(id), Queue: shortline.Queue{UpdatedAt: time.Unix(0, 0).UTC()},
		})
	}
	return &b.Changes[at]
}

// sample adds an applied update to the hour in which it was observed.
func (b *Plan) sample(s *PlanStore, q shortline.Queue) {
	h, n := q.UpdatedAt.Truncate(time.Hour), int64(q.Length)
	one := Sums{Samples: 1, Sum: n, SumSq: n * n, Min: n, Max: n}
	switch {
	case s.Newest.Samples == 0:
		s.Hour, s.Newest = h, one
	case h.Equal(s.Hour):
		s.Newest.Add(one)
	case h.Before(s.Hour):
		b.older(RollupID{s.ID, h}, one)
	default:
		b.older(RollupID{s.ID, s.Hour}, s.Newest)
		s.Hour, s.Newest = h, one
	}
}

// older adds to an hour that is not the newest of its store.
func (b *Plan) older(id RollupID, r Sums) {
	if sum := b.Rollups[id]; sum != nil {
		sum.Add(r)
	} else {
		b.Rollups[id] = &r
	}
}

func (b *Plan) put(p *shortline.Store) (ItemResult, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return ItemResult{}, fmt.Errorf("store %s as JSON: %w", p.ID, err)
	}
	s := b.Stores[p.ID]
	if s == nil {
		s = &PlanStore{ID: p.ID}
		b.Stores[p.ID] = s
	}
	status := StatusCreated
	if s.Live {
		same, err := sameStore(s.Body, string(body), p)
		if err != nil {
			return ItemResult{}, err
		}
		if same {
			return ItemResult{Status: StatusUnchanged, Rev: s.Rev}, nil
		}
		status = StatusUpdated
	}
	s.Rev++
	s.Live, s.ServiceS, s.Body, s.Dirty = true, p.ServiceS, string(body), true
	s.Point = geo.Point{Lat: p.Lat, Lng: p.Lng}
	b.Changes = append(b.Changes, PlanChange{Kind: shortline.StorePut, Rev: s.Rev, Subject: string(p.ID), Body: s.Body})
	if status == StatusCreated { // the node that deleted the previous store may not have supported notes
		b.open(s)
	}
	return ItemResult{Status: status, Rev: s.Rev}, nil
}

// sameStore compares the stored store with the new one. Equal stores have different bytes only if another version of
// the program wrote them.
func sameStore(stored, body string, p *shortline.Store) (bool, error) {
	if stored == body {
		return true, nil
	}
	var old shortline.Store
	if err := json.Unmarshal([]byte(stored), &old); err != nil {
		return false, fmt.Errorf("store %s: its body is damaged: %w", p.ID, err)
	}
	return old.Equal(p), nil
}

func (b *Plan) delete(id shortline.StoreID) ItemResult {
	s := b.Stores[id]
	if s == nil || !s.Live {
		return ItemResult{Status: StatusNotFound}
	}
	s.Rev++
	s.Live, s.ServiceS, s.Body, s.Dirty = false, 0, "", true
	if s.Queue.Rev > 0 && !s.QueueGone {
		s.Queue, s.Flow = shortline.Queue{Rev: s.Queue.Rev + 1}, shortline.Flow{}
		s.QueueGone, s.QueueDirty = true, true
	}
	delete(b.queueSet, id)
	b.Changes = append(b.Changes,
		PlanChange{Kind: shortline.StoreDeleted, Rev: s.Rev, Subject: string(id), QueueRev: s.Queue.Rev})
	b.open(s)
	return ItemResult{Status: StatusDeleted, Rev: s.Rev}
}

func (b *Plan) putKey(k *shortline.Key) (ItemResult, error) {
	row := b.Keys[k.ID]
	if row == nil {
		row = &PlanKey{Hash: k.Hash[:]}
		b.Keys[k.ID] = row
		res, err := b.setKey(row, k)
		res.Status = StatusCreated
		return res, err
	}
	old, err := row.key()
	if err != nil {
		return ItemResult{}, err
	}
	next := *k
	next.Follow(&old)
	return b.setKey(row, &next)
}

// useKey advances the time of a key's last use.
func (b *Plan) useKey(u *shortline.KeyUse) (ItemResult, error) {
	row := b.Keys[u.ID]
	if row == nil {
		return ItemResult{Status: StatusNotFound}, nil
	}
	key, err := row.key()
	if err != nil {
		return ItemResult{}, err
	}
	if key.LastUsedAt == nil || u.At.After(*key.LastUsedAt) {
		at := u.At.UTC()
		key.LastUsedAt = &at
	}
	return b.setKey(row, &key)
}

// key decodes the row's key, without its hash.
func (k *PlanKey) key() (key shortline.Key, err error) {
	if err = json.Unmarshal([]byte(k.Body), &key); err != nil {
		err = fmt.Errorf("a key of the database: %w", err)
	}
	return key, err
}

// setKey updates a row, unless it is unchanged.
func (b *Plan) setKey(row *PlanKey, k *shortline.Key) (ItemResult, error) {
	body, err := json.Marshal(k)
	if err != nil {
		return ItemResult{}, fmt.Errorf("key %s as JSON: %w", k.ID, err)
	}
	if row.Body == string(body) {
		return ItemResult{Status: StatusUnchanged, Rev: row.Rev}, nil
	}
	row.Rev++
	row.Body, row.Dirty = string(body), true
	b.Changes = append(b.Changes,
		PlanChange{Kind: shortline.KeyPut, Rev: row.Rev, Subject: string(k.ID), Hash: row.Hash, Body: row.Body})
	return ItemResult{Status: StatusUpdated, Rev: row.Rev}, nil
}
