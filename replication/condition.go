package replication

import "slices"

// Condition makes a put or a delete depend on the store's rev, as the transaction reads it. Both parts must hold.
type Condition struct {
	Match     *Revs // if set, the rev must be among these
	NoneMatch *Revs // if set, the rev must not be among these
}

// Revs is a set of revisions of one store. A store that does not exist is in no set.
type Revs struct {
	Any  bool
	List []uint64
}

func (r *Revs) has(exists bool, rev uint64) bool {
	return exists && (r.Any || slices.Contains(r.List, rev))
}

// Holds reports whether the write may proceed. A nil Condition always holds.
func (c *Condition) Holds(exists bool, rev uint64) bool {
	return c == nil ||
		(c.Match == nil || c.Match.has(exists, rev)) && (c.NoneMatch == nil || !c.NoneMatch.has(exists, rev))
}

// meets reports whether the item's condition holds. Deleting a missing store gives "not found", whatever the condition.
func (b *Plan) meets(it *Item) bool {
	id := it.Delete
	if it.Put != nil {
		id = it.Put.ID
	}
	if s := b.Stores[id]; s != nil && s.Live {
		return it.If.Holds(true, s.Rev)
	}
	return it.Put == nil || it.If.Holds(false, 0)
}
