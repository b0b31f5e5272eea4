package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"multipaxos/checker/nodes"
)

// A node is a Raft with its transport. Its name is one digit.
type node struct {
	*nodes.Host
	disk
	raft  *raft.Raft
	inbox chan raft.RPC
}

type disk struct {
	store     *raft.InmemStore
	snapshots *raft.InmemSnapshotStore
}

type id = raft.ServerID
type address = raft.ServerAddress

func start(h *nodes.Host) nodes.Server {
	c, members := raft.DefaultConfig(), raft.Configuration{}
	c.LocalID, c.LogLevel, c.TrailingLogs, c.CommitTimeout = id(fmt.Sprint(h.ID)), "off", 1, time.Second/5
	for i := 1; i <= h.Size; i++ {
		members.Servers = append(members.Servers, raft.Server{ID: id(fmt.Sprint(i)), Address: address(fmt.Sprint(i))})
	}
	if h.Disk == nil {
		h.Disk = disk{raft.NewInmemStore(), raft.NewInmemSnapshotStore()}
	}
	n := &node{Host: h, disk: h.Disk.(disk), inbox: make(chan raft.RPC)}
	_ = raft.BootstrapCluster(c, n.store, n.store, n.snapshots, n, members) // It refuses after a restart.
	var err error
	if n.raft, err = raft.NewRaft(c, &raft.MockFSM{}, n.store, n.store, n.snapshots, n); err != nil {
		panic(err)
	}
	return n
}

func (n *node) Stop() { _ = n.raft.Shutdown().Error() }

func (n *node) Do(order string) bool {
	switch verb, name, _ := strings.Cut(order, " "); {
	case verb == "snapshot":
		n.raft.Snapshot()
	case n.raft.State() != raft.Leader:
		return false
	case verb == "transfer":
		n.raft.LeadershipTransfer()
	case verb == "write":
		if f := n.raft.Apply([]byte(name), 0); f.Error() == nil {
			n.Answer(name, f.Index())
		}
	case verb == "read": // As in Raft's read index, the leader must have committed an entry of its term.
		l, index := new(raft.Log), n.raft.CommitIndex()
		if n.store.GetLog(index, l) == nil && l.Term == n.raft.CurrentTerm() && n.raft.VerifyLeader().Error() == nil {
			n.Answer(name, index)
		}
	default:
		return false
	}
	return true
}

// An rpc is a request. Data is the content of a snapshot.
type rpc struct {
	Args any
	Data []byte `json:",omitempty"`
}

func (n *node) Serve(m *nodes.Message) {
	request := rpc{Args: map[string]any{"append": new(raft.AppendEntriesRequest), "vote": new(raft.RequestVoteRequest),
		"heartbeat": new(raft.AppendEntriesRequest), "campaign": new(raft.TimeoutNowRequest),
		"snapshot": new(raft.InstallSnapshotRequest)}[m.Kind]}
	m.Decode(&request)
	responses := make(chan raft.RPCResponse, 1)
	n.inbox <- raft.RPC{Command: request.Args, Reader: bytes.NewReader(request.Data), RespChan: responses}
	if r := <-responses; r.Error == nil {
		m.Reply(r.Response)
	}
}

func (n *node) Status() nodes.Status {
	last, _ := n.store.LastIndex()
	s := nodes.Status{Leads: n.raft.State() == raft.Leader, Term: n.raft.CurrentTerm(), Commit: n.raft.CommitIndex()}
	for l := new(raft.Log); n.store.GetLog(last, l) == nil; last-- {
		if l.Type != raft.LogCommand {
			l.Data = nil
		}
		s.First, s.Log = last, slices.Insert(s.Log, 0, nodes.Entry{Term: l.Term, Data: string(l.Data)})
	}
	return s
}

func (n *node) call(to id, kind string, request rpc, response any) error {
	return n.Call(int(to[0]-'0'), kind, request, response, time.Second)
}

// The remaining methods implement raft.Transport.

func (n *node) Consumer() <-chan raft.RPC          { return n.inbox }
func (n *node) LocalAddr() address                 { return address(fmt.Sprint(n.ID)) }
func (n *node) EncodePeer(_ id, a address) []byte  { return []byte(a) }
func (n *node) DecodePeer(b []byte) address        { return address(b) }
func (n *node) SetHeartbeatHandler(func(raft.RPC)) {}

func (n *node) AppendEntriesPipeline(id, address) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (n *node) AppendEntries(to id, _ address, q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	if q.PrevLogEntry == 0 && q.Entries == nil { // Another goroutine sends these.
		return n.call(to, "heartbeat", rpc{Args: q}, r)
	}
	return n.call(to, "append", rpc{Args: q}, r)
}

func (n *node) RequestVote(to id, _ address, q *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	return n.call(to, "vote", rpc{Args: q}, r)
}

func (n *node) TimeoutNow(to id, _ address, q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	return n.call(to, "campaign", rpc{Args: q}, r)
}

func (n *node) InstallSnapshot(to id, _ address, q *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse,
	data io.Reader) error {
	all, _ := io.ReadAll(data)
	return n.call(to, "snapshot", rpc{q, all}, r)
}
