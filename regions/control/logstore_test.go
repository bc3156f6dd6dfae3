package control

import (
	"errors"
	"os"
	"testing"

	"github.com/hashicorp/raft"
)

// TestReleasedVoterGoesOn starts a voter on a folder that the first release wrote. testdata/released belongs to the
// sole voter "a". Its log ends with the remark "kept".
func TestReleasedVoterGoesOn(t *testing.T) {
	w := newWorld(t, "a")
	if err := os.CopyFS(w.folder("a"), os.DirFS("testdata/released")); err != nil {
		t.Fatal(err)
	}
	w.start("a", "a")
	w.allKnow("kept", "a")
	w.set("a", remark("and on"))
	w.halt("a")
	w.start("a", "a")
	w.allKnow("and on", "a")
}

func TestLogStore(t *testing.T) {
	s, err := openLogStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	span := func(first, last uint64) {
		t.Helper()
		a, errA := s.FirstIndex()
		b, errB := s.LastIndex()
		if a != first || b != last || errA != nil || errB != nil {
			t.Errorf("the log goes from %d to %d (%v, %v), want %d to %d", a, b, errA, errB, first, last)
		}
	}
	span(0, 0)
	if _, err := s.GetUint64([]byte("term")); err == nil || err.Error() != "not found" {
		t.Errorf("a value that was never set: %v; raft knows only \"not found\"", err)
	}
	if err := s.GetLog(1, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("an entry that is not there: %v", err)
	}
	var logs []*raft.Log
	for i := range uint64(300) { // more than one byte can count
		logs = append(logs, &raft.Log{Index: i + 1, Term: 7, Data: []byte{byte(i)}})
	}
	if err := errors.Join(s.StoreLogs(logs), s.DeleteRange(1, 9), s.DeleteRange(291, 400)); err != nil {
		t.Fatal(err)
	}
	span(10, 290)
	var got raft.Log
	if err := s.GetLog(257, &got); err != nil || got.Index != 257 || got.Term != 7 || got.Data[0] != 0 {
		t.Errorf("entry 257 came back as %+v, %v", got, err)
	}
	if err := s.SetUint64([]byte("term"), 1<<40); err != nil {
		t.Fatal(err)
	}
	if term, err := s.GetUint64([]byte("term")); term != 1<<40 || err != nil {
		t.Errorf("the term came back as %d, %v", term, err)
	}
}
