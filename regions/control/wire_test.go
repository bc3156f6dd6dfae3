package control

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// transport listens at addr until the test ends.
func transport(t *testing.T, addr string) *raft.NetworkTransport {
	t.Helper()
	w, err := raft.NewTCPTransport(addr, nil, 1, 5*time.Second, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		w.CloseStreams() // Close leaves pooled connections open, and their readers at the other end running
		_ = w.Close()
	})
	return w
}

// A call that is stuck behind unread responses ends, so raft can shut down.
func TestCallsEndWhereNobodyReadsAnswers(t *testing.T) {
	from, to := transport(t, "127.0.0.1:0"), transport(t, "127.0.0.1:0")
	done := make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case rpc := <-to.Consumer():
				rpc.Respond(&raft.AppendEntriesResponse{Term: 2}, nil)
			case <-done:
				return
			}
		}
	}()
	real, err := from.AppendEntriesPipeline("to", to.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	p := &pipeline{real, 100 * time.Millisecond}
	defer func() { _ = p.Close() }()
	for range 10 { // two or three are taken
		// Not a heartbeat, which is answered without raft.
		_, err = p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}, new(raft.AppendEntriesResponse))
		if err != nil {
			break
		}
	}
	if !errors.Is(err, raft.ErrPipelineShutdown) {
		t.Errorf("the last call: %v", err)
	}
}

// A leader has entries for an absent voter. They arrive as soon as the voter is back, however long it was away.
func TestEntriesWaitForAVoterThatIsAway(t *testing.T) {
	away, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	calls := make(chan struct{})
	go func() {
		defer close(calls)
		for range 3 { // failed attempts
			if conn, err := away.Accept(); err == nil {
				_ = conn.Close()
			}
		}
		_ = away.Close()
	}()
	addr := raft.ServerAddress(away.Addr().String())
	w := &wire{NetworkTransport: transport(t, "127.0.0.1:0"), done: make(chan struct{})}
	if err := w.AppendEntries("to", addr, &raft.AppendEntriesRequest{Term: 1},
		new(raft.AppendEntriesResponse)); err == nil {
		t.Error("a heartbeat to a voter that is away was answered")
	}
	taken := make(chan error, 1)
	go func() {
		taken <- w.AppendEntries("to", addr, &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1},
			new(raft.AppendEntriesResponse))
	}()
	select {
	case err := <-taken:
		t.Fatalf("raft is told of a failure: %v", err)
	case <-calls:
	}
	rpc := <-transport(t, string(addr)).Consumer()
	rpc.Respond(&raft.AppendEntriesResponse{Term: 1, Success: true}, nil)
	if err := <-taken; err != nil {
		t.Error(err)
	}
}
