// Command seaweedfs model-checks github.com/seaweedfs/raft, with its goroutines, timers and files.
// README.md describes the bug that it finds.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/seaweedfs/raft"

	"multipaxos/checker/nodes"
)

// A node is a Server with its transport. Its name is one digit.
type node struct {
	*nodes.Host
	raft raft.Server
}

// A write is a command that returns its index.
type write struct{ Name string }

func (*write) CommandName() string               { return "write" }
func (*write) Apply(c raft.Context) (any, error) { return c.CommitIndex(), nil }

func init() { raft.RegisterCommand(&write{}) }

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func start(h *nodes.Host) nodes.Server {
	n := &node{Host: h}
	n.raft = must(raft.NewServer(fmt.Sprint(h.ID), h.Dir(), n, nil, nil, ""))
	n.raft.SetHeartbeatInterval(49 * time.Millisecond) // Timers that expire together fire in a random order.
	must(0, n.raft.Start())
	for peer := 1; peer <= h.Size; peer++ {
		if peer != h.ID {
			must(0, n.raft.AddPeer(fmt.Sprint(peer), ""))
		}
	}
	return n
}

func (n *node) Stop() { n.raft.Stop() }

func (n *node) Do(order string) bool {
	switch verb, name, _ := strings.Cut(order, " "); {
	case verb == "join": // This makes the first leader.
		must(n.raft.Do(&raft.DefaultJoinCommand{Name: n.raft.Name()}))
	case verb == "write" && n.raft.State() == raft.Leader:
		if index, err := n.raft.Do(&write{name}); err == nil {
			n.Answer(name, index.(uint64))
		}
	default:
		return false
	}
	return true
}

func (n *node) Serve(m *nodes.Message) {
	if m.Kind == "vote" {
		request := new(raft.RequestVoteRequest)
		m.Decode(request)
		if response := n.raft.RequestVote(request); response != nil {
			m.Reply(response)
		}
		return
	}
	request := new(raft.AppendEntriesRequest)
	m.Decode(request)
	if response := n.raft.AppendEntries(request); response != nil {
		var encoded bytes.Buffer // The response has no exported fields.
		must(response.Encode(&encoded))
		m.Reply(encoded.Bytes())
	}
}

func (n *node) Status() nodes.Status {
	s := nodes.Status{Leads: n.raft.State() == raft.Leader, Term: n.raft.Term(), Commit: n.raft.CommitIndex()}
	for _, e := range n.raft.LogEntries() {
		var w write
		if e.CommandName() == w.CommandName() {
			must(0, json.Unmarshal(e.Command(), &w))
		}
		s.Log = append(s.Log, nodes.Entry{Term: e.Term(), Data: w.Name})
	}
	return s
}

// The remaining methods implement raft.Transporter.

func (n *node) call(to *raft.Peer, kind string, request, response any) bool {
	return n.Call(int(to.Name[0]-'0'), kind, request, response, 100*time.Millisecond) == nil
}

func (n *node) SendVoteRequest(_ raft.Server, to *raft.Peer, q *raft.RequestVoteRequest) (r *raft.RequestVoteResponse) {
	n.call(to, "vote", q, &r)
	return r
}

func (n *node) SendAppendEntriesRequest(_ raft.Server, to *raft.Peer,
	q *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	var encoded []byte
	if !n.call(to, "append", q, &encoded) {
		return nil
	}
	r := new(raft.AppendEntriesResponse)
	must(r.Decode(bytes.NewReader(encoded)))
	return r
}

// Without a state machine, the library takes no snapshots.

func (n *node) SendSnapshotRequest(raft.Server, *raft.Peer, *raft.SnapshotRequest) *raft.SnapshotResponse {
	return nil
}

func (n *node) SendSnapshotRecoveryRequest(raft.Server, *raft.Peer,
	*raft.SnapshotRecoveryRequest) *raft.SnapshotRecoveryResponse {
	return nil
}

// replicated checks that a majority has each committed entry. Otherwise an election can lose it.
func replicated(all []nodes.Node) error {
	for _, n := range all {
		s := n.Status()
		for i, e := range s.Log[:s.Commit] {
			copies := 0
			for _, other := range all {
				if log := other.Status().Log; i < len(log) && log[i] == e {
					copies++
				}
			}
			if 2*copies <= len(all) {
				return fmt.Errorf("index %d is committed as %v, but only a minority has it", i+1, e)
			}
		}
	}
	return nil
}

var models = []nodes.Model{
	{Name: "truncate", Once: true, May: []string{"N1 tick", "N1 tick", "N1 write x"}, Invariant: replicated,
		Finds: "only a minority has it"},
	{Name: "random", Once: true, Often: []string{"tick", "write *"}, Crashes: 3, Steps: 200, Invariant: replicated},
}

func main() {
	for i := range models {
		m := &models[i]
		m.Size, m.Start, m.Raft, m.Before = 3, start, true, []string{"N1 join"}
	}
	nodes.Main(models...)
}
