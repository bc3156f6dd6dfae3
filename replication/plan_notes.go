package replication

import (
	"cmp"
	"math"
	"time"

	"github.com/shortline/shortline"
)

// note merges n into a store's notes. The change carries the whole final notes.
func (b *Plan) note(s *PlanStore, n *shortline.LineNotes) {
	if s.Notes == nil {
		s.Notes = &shortline.LineNotes{}
	}
	*s.Notes = s.Notes.Merge(n)
	s.NotesDirty = true
	b.lineChange(s.ID).Notes = s.Notes
}

// inPeople converts a reported wait to a queue length, using the best known pace of the store.
func (s *PlanStore) inPeople(u *shortline.QueueUpdate) *shortline.QueueUpdate {
	service := cmp.Or(s.ServiceS, s.Flow.ServiceS(), shortline.DefaultServiceS)
	n := int(math.Round(min(float64(*u.WaitS)/service, shortline.MaxQueueLength)))
	if *u.WaitS > 0 {
		n = max(n, 1)
	}
	return &shortline.QueueUpdate{ID: u.ID, Length: &n, ObservedAt: u.ObservedAt}
}

// closeUntil records until when a store takes no customers. The queue is unchanged.
func (b *Plan) closeUntil(s *PlanStore, until time.Time) ItemResult {
	b.setClosed(s, until)
	res := shortline.QueueResult{Applied: true, Notes: s.told()}
	if s.Queue.Rev > 0 && !s.QueueGone {
		res.Queue = s.Queue
		res.Queue.LearnedS = s.Flow.ServiceS()
	}
	return ItemResult{Status: StatusQueue, Queue: &res, ServiceS: cmp.Or(s.ServiceS, res.Queue.LearnedS)}
}

// setClosed dates each closing after the previous one, even within one millisecond or across nodes whose clocks differ.
func (b *Plan) setClosed(s *PlanStore, until time.Time) {
	at := b.Now
	if s.Notes != nil && !at.After(s.Notes.ClosedAt) {
		at = s.Notes.ClosedAt.Add(time.Millisecond)
	}
	b.note(s, &shortline.LineNotes{ClosedUntil: until.UTC().Truncate(time.Millisecond), ClosedAt: at})
}

// open clears a closing when a store is deleted or a new store takes its id.
func (b *Plan) open(s *PlanStore) {
	if s.Notes != nil && !s.Notes.ClosedUntil.IsZero() {
		b.setClosed(s, time.Time{})
	}
}

// told returns the part of the notes that goes into an answer.
func (s *PlanStore) told() *shortline.LineNotes {
	var n shortline.LineNotes
	if s.Notes != nil {
		n = *s.Notes
	}
	n.Usual, n.UsualAt = nil, time.Time{}
	if n.WaitRev != s.Queue.Rev {
		n.WaitS, n.WaitRev = 0, 0
	}
	return &n
}

// usual records what is usual at a store, unless the stored value is at least as new.
func (b *Plan) usual(u *shortline.UsualUpdate) ItemResult {
	s := b.Stores[u.ID]
	switch {
	case s == nil || !s.Live:
		return ItemResult{Status: StatusNotFound}
	case s.Notes != nil && !u.At.After(s.Notes.UsualAt):
		return ItemResult{Status: StatusUnchanged}
	}
	b.note(s, &shortline.LineNotes{Usual: u.Usual, UsualAt: u.At.UTC()})
	return ItemResult{Status: StatusUpdated}
}
