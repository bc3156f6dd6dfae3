package replication

import (
	"fmt"
	"math"
)

// Lineage names the history that counts: the newest epoch, and where it forked from the previous one. A timeline number
// is not enough, because two partitioned servers may choose the same one.
type Lineage struct {
	// Epoch is the newest epoch that has begun, or 0 if nothing is known yet.
	Epoch uint64
	// Fork is the WAL position up to which this epoch keeps the previous epoch's history. Old writes past it are lost.
	// It is NoFork if the epoch keeps everything.
	Fork uint64
}

// NoFork is the Fork of an epoch that lost nothing.
const NoFork = math.MaxUint64

// excludes reports whether a database may hold writes that the lineage has lost. Such a database is in an older epoch.
// It is either past the fork, or so far behind that a fork in between is no longer known.
func (l Lineage) excludes(epoch, lsn uint64) bool {
	return epoch < l.Epoch && (lsn > l.Fork || epoch+1 < l.Epoch)
}

// Forks lists the known lineages from some epoch on, in any order.
type Forks []Lineage

// Lineage returns the newest lineage.
func (f Forks) Lineage() (newest Lineage) {
	for _, l := range f {
		if l.Epoch > newest.Epoch {
			newest = l
		}
	}
	return newest
}

// ForkOf returns the WAL position up to which the epoch's writes survive. That is the lowest fork of all later epochs.
// known is false if f lacks the next epoch, which may then have forked anywhere.
func (f Forks) ForkOf(epoch uint64) (lsn uint64, known bool) {
	lsn, known = NoFork, epoch >= f.Lineage().Epoch
	for _, l := range f {
		known = known || l.Epoch == epoch+1
		if l.Epoch > epoch {
			lsn = min(lsn, l.Fork)
		}
	}
	return lsn, known
}

// history tracks which database history a view or a file was read from. It is a value type, and judge advances it.
type history struct {
	// forks is true if lineages are in use.
	forks bool
	// known is the newest epoch whose history is known to contain everything read so far.
	known uint64
	// epoch and lsn come from the last accepted head. lsn is an upper bound of everything read. horizon is the greatest
	// horizon seen.
	epoch, lsn, horizon uint64
	// server is the server run that answered all reads since the epoch began. It is 0 if there were several.
	server uint64
}

// verdict is what to do with what was read from a database.
type verdict uint8

const (
	verdictFollow verdict = iota // it continues memory's history: apply it
	verdictWait                  // undecided: apply nothing and poll again
	verdictLost                  // the database holds lost writes: apply nothing until it is rewound
	verdictResync                // memory may hold lost writes: resync
)

// beginHistory starts the history of a new reader, so everything it reads belongs to the database's own epoch. l is nil
// if history never forks. The verdict is verdictFollow, or verdictLost if the database must not be read.
func beginHistory(head Head, l *Lineage) (history, verdict, string) {
	h := history{epoch: head.Epoch, lsn: head.LSN, horizon: head.Horizon, server: head.Server}
	if l == nil {
		return h, verdictFollow, ""
	}
	h.forks, h.known = true, max(head.Epoch, l.Epoch)
	if l.excludes(head.Epoch, head.LSN) {
		return h, verdictLost, lostReason(head, *l)
	}
	return h, verdictFollow, ""
}

// judge decides whether some changes, or a snapshot chunk, may be applied. head was read together with the changes, or
// after the chunk. l was read after head. judge records the head only if the verdict is to follow.
func (h *history) judge(head Head, l *Lineage) (verdict, string) {
	// A server that kept running has lost nothing. Its position may still seem to go back at a promotion, which drops
	// an incomplete record at the end of the received WAL.
	same := head.Server != 0 && head.Server == h.server
	switch { // these checks need only the head, so they also work without lineages
	case head.Epoch < h.epoch:
		return verdictResync, fmt.Sprintf("the database went back from epoch %d to epoch %d", h.epoch, head.Epoch)
	case head.XMax < h.horizon:
		return verdictResync, fmt.Sprintf("the database went back from transaction %d to before %d",
			h.horizon-1, head.XMax)
	case head.Epoch == h.epoch && head.LSN < h.lsn && !same:
		return verdictResync, fmt.Sprintf("the database went back from log position %d to %d in epoch %d",
			h.lsn, head.LSN, h.epoch)
	}
	if h.forks && l != nil {
		reason := h.adopt(*l)
		switch {
		case reason == "":
		case !same:
			return verdictResync, reason
		case head.Epoch == l.Epoch: // it entered the new epoch without a restart, so it lost nothing
			h.known = l.Epoch
		}
		switch {
		case head.Epoch > h.known:
			return verdictWait, fmt.Sprintf("the database is in epoch %d, of which is not known yet where it began",
				head.Epoch)
		case l.excludes(head.Epoch, head.LSN):
			return verdictLost, lostReason(head, *l)
		}
	}
	if head.Epoch > h.epoch {
		h.server = head.Server // earlier reads belong to this epoch's history, whichever server answered
	} else if !same {
		h.server = 0
	}
	h.epoch, h.lsn, h.horizon = head.Epoch, head.LSN, max(h.horizon, head.Horizon)
	return verdictFollow, ""
}

// adopt accepts a newer lineage. If earlier reads may be past its fork, adopt refuses and returns the reason. It
// ignores an older lineage, which a control plane may report while it starts.
func (h *history) adopt(l Lineage) (reason string) {
	switch {
	case l.Epoch <= h.known:
		return ""
	case l.Epoch > h.known+1:
		return fmt.Sprintf("epoch %d has begun, and where the epochs after %d forked is not known", l.Epoch, h.known)
	case h.lsn > l.Fork:
		return fmt.Sprintf("epoch %d forked at log position %d, and memory is of %d", l.Epoch, l.Fork, h.lsn)
	}
	h.known = l.Epoch
	return ""
}

// same reports whether the epoch and the lineage are unchanged since o.
func (h history) same(o history) bool { return h.epoch == o.epoch && h.known == o.known }

func lostReason(head Head, l Lineage) string {
	return fmt.Sprintf("the database is at log position %d of epoch %d, and epoch %d forked at %d; "+
		"it has to be rewound or to catch up",
		head.LSN, head.Epoch, l.Epoch, l.Fork)
}
