package storetest

import "github.com/shortline/shortline/internal/mutants"

// Mutants returns mutants of replication.Plan, which all adapters share. An adapter's test that calls Run must be named
// TestContract, and must catch them.
func Mutants() []mutants.Mutant {
	in := func(file string) func(name, text, broken string, says map[string]string) mutants.Mutant {
		return func(name, text, broken string, says map[string]string) mutants.Mutant {
			tests := map[string]string{}
			for check, words := range says {
				tests["TestContract/"+check] = words
			}
			edit := mutants.Edit{File: "replication/" + file, Text: text, Broken: broken}
			return mutants.Mutant{Name: name, Edits: []mutants.Edit{edit}, Tests: tests}
		}
	}
	plan, notes := in("plan.go"), in("plan_notes.go")
	return []mutants.Mutant{
		plan("rev starts again after a delete",
			"	status := StatusCreated\n",
			"	if mutated && !s.Live { s.Rev = 0 }; status := StatusCreated\n",
			map[string]string{
				"Stores":           "put after a delete: rev is 1, want 4",
				"SnapshotThenTail": "snapshot and tail: row",
			}),
		plan("idempotency keys are forgotten",
			"b.Now.Before(kept.Expires) {",
			"b.Now.Before(kept.Expires) && !mutated {",
			map[string]string{"Idempotency": "is not a replay of"}),
		plan("conditions are ignored",
			"!b.meets(it):",
			"!b.meets(it) && !mutated:",
			map[string]string{"Conditions": "create again: status", "RacingWriters": "the number of winners is 6"}),
		plan("revoked keys come back",
			"next.Follow(&old)",
			"if !mutated { next.Follow(&old) }",
			map[string]string{"Keys": "put by somebody who does not know of the use"}),
		plan("a delete leaves the queue",
			"&& !s.QueueGone {",
			"&& !s.QueueGone && !mutated {",
			map[string]string{
				"QueueTombstones": "queue of a store that came back is",
				"SnapshotOverlap": "the tail brought back a queue",
			}),
		plan("updates are not folded",
			"folds := ch.Rev > 0",
			"folds := ch.Rev > 0 && !mutated",
			map[string]string{"Folding": "want length 7 at rev 2"}),
		plan("updates that are folded do not count",
			"if stored != nil && u.WaitS == nil",
			"if stored != nil && !(folds && mutated) && u.WaitS == nil",
			map[string]string{"Flow": "want a service time of"}),
		plan("a withdrawal counts as a length",
			"if !u.Withdraw {",
			"if !u.Withdraw || mutated {",
			map[string]string{"Withdrawn": "the samples are", "LinesFolded": "has 120 samples"}),
		plan("a withdrawn line teaches its pace",
			"&& stored.Length != shortline.Withdrawn {",
			"&& (stored.Length != shortline.Withdrawn || mutated) {",
			map[string]string{"LinesFolded": "the queue in an answer is"}),
		plan("a wait is told of the length that came after it",
			"n.WaitRev == res.Queue.Rev {",
			"n.WaitRev == res.Queue.Rev && !mutated {",
			map[string]string{"Waits": "has the wait that was told before it (apart: false)"}),
		notes("closings are dated by the clock alone",
			"!at.After(s.Notes.ClosedAt) {",
			"!at.After(s.Notes.ClosedAt) && !mutated {",
			map[string]string{"ClosedUntil": "another note within a millisecond is"}),
		notes("a closing outlives its store",
			"!s.Notes.ClosedUntil.IsZero() {",
			"!s.Notes.ClosedUntil.IsZero() && !mutated {",
			map[string]string{"ClosedStoreReturns": "has the notes of the one before it"}),
		notes("what is usual is taken in the order in which it comes",
			"&& !u.At.After(s.Notes.UsualAt):",
			"&& !u.At.After(s.Notes.UsualAt) && !mutated:",
			map[string]string{"Usual": "an older one: status is"}),
		notes("nodes that do not know notes take them for a queue",
			"b.lineChange(s.ID).Notes = s.Notes",
			"ch := b.lineChange(s.ID); ch.Notes = s.Notes; if mutated && ch.Rev == 0 { ch.Rev = s.Queue.Rev + 1 }",
			map[string]string{"ClosedUntil": "the feed replayed: row 0 is"}),
	}
}
