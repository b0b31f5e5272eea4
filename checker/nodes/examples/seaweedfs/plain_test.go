package main

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seaweedfs/raft"
)

// This file uses seaweedfs/raft alone, with its default configuration and one clock for all
// servers. Its tests pass as long as the library has the bug.

type put struct{}

func (put) CommandName() string             { return "put" }
func (put) Apply(raft.Context) (any, error) { return nil, nil }

func init() { raft.RegisterCommand(&put{}) }

// A network calls the servers directly.
type network struct {
	raft.Transporter // There are no snapshots.
	servers          map[string]raft.Server

	mu    sync.Mutex
	cut   map[string]bool            // cut holds the servers that are cut off.
	delay bool                       // delay makes the next request to b time out.
	late  *raft.AppendEntriesRequest // late is that request.
}

func (n *network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *network) SendVoteRequest(from raft.Server, to *raft.Peer, q *raft.RequestVoteRequest) *raft.RequestVoteResponse {
	var lost bool
	if n.change(func() { lost = n.cut[from.Name()] || n.cut[to.Name] }); lost {
		return nil
	}
	return n.servers[to.Name].RequestVote(q)
}

func (n *network) SendAppendEntriesRequest(from raft.Server, to *raft.Peer,
	q *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	var lost bool
	n.change(func() {
		if lost = n.cut[from.Name()] || n.cut[to.Name]; n.delay && to.Name == "b" {
			n.delay, n.late, lost = false, q, true
		}
	})
	if lost {
		return nil
	}
	return n.servers[to.Name].AppendEntries(q)
}

func TestAcknowledgedWriteIsLost(t *testing.T) { failOver(t, true) }

// If the delayed heartbeat never arrives, the write survives.
func TestControl(t *testing.T) { failOver(t, false) }

func failOver(t *testing.T, arrives bool) {
	synctest.Test(t, func(t *testing.T) {
		check := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		n, names := &network{servers: map[string]raft.Server{}, cut: map[string]bool{}}, []string{"a", "b", "c"}
		for _, name := range names {
			s, err := raft.NewServer(name, t.TempDir(), n, nil, nil, "")
			check(s, err)
			check(s, s.Start())
			defer s.Stop()
			for _, peer := range names {
				check(s, s.AddPeer(peer, ""))
			}
			n.servers[name] = s
			time.Sleep(time.Millisecond) // The library seeds its timeouts with the time.
		}
		a, b, c := n.servers["a"], n.servers["b"], n.servers["c"]
		check(a.Do(&raft.DefaultJoinCommand{Name: "a"}))
		time.Sleep(time.Second)

		n.change(func() { n.cut["c"], n.delay = true, true })
		synctest.Sleep(raft.DefaultHeartbeatInterval)
		check(a.Do(&put{})) // The servers a and b have it.
		index := a.CommitIndex()
		n.change(func() { n.cut["a"], n.cut["c"] = true, false })
		if arrives {
			b.AppendEntries(n.late)
		}
		time.Sleep(5 * time.Second)

		if b.CommitIndex() < index || c.CommitIndex() < index {
			t.Fatal("b and c have no leader")
		}
		entry := b.LogEntries()[index-1]
		t.Logf("put was acknowledged at index %d, where b and c have committed %s", index, entry.CommandName())
		if lost := entry.CommandName() != "put"; lost != arrives {
			t.Errorf("lost: got %t, want %t", lost, arrives)
		}
	})
}
