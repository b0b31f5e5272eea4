// Command etcdraft model-checks the released go.etcd.io/raft. README.md lists the bugs that it
// finds.
package main

import (
	"encoding/json"
	"io"
	"log"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"multipaxos/checker/nodes"
)

// A node is a RawNode with what an application must add: storage, a state machine and clients.
type node struct {
	raft.Config
	voters   int // voters is the initial number of voters. Other nodes may join.
	raw      *raft.RawNode
	disk     *raft.MemoryStorage
	members  *pb.ConfState   // members is the configuration as of the applied index.
	applied  []nodes.Entry   // applied starts at index 2.
	slow     bool            // slow defers each Ready until the order "handle".
	appends  []*pb.Message   // appends holds the asynchronous writes that are not durable yet.
	patient  bool            // patient delays vote requests until the node's state is durable.
	waits    map[string]bool // waits holds unacknowledged writes, including a leader's empty entry.
	reads    int             // reads counts the ReadIndex requests from other nodes.
	maxReads int             // maxReads limits reads; 0 means no limit.
}

// timeout is the election timeout in ticks. The library adds up to as many ticks at random, so one
// wait of this length almost never starts an election, and a second one always does.
const timeout = 1000

// start starts a node with the settings of n.
func (n node) start(id int) nodes.Node {
	n.disk = raft.NewMemoryStorage()
	if id <= n.voters {
		members := &pb.ConfState{}
		for i := range n.voters {
			members.Voters = append(members.Voters, uint64(i+1))
		}
		must(n.disk.ApplySnapshot(&pb.Snapshot{Data: []byte("[]"),
			Metadata: &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: members}}))
	}
	n.ID, n.Storage, n.ElectionTick, n.HeartbeatTick, n.MaxSizePerMsg, n.MaxInflightMsgs = uint64(id), n.disk,
		timeout, timeout-1, 1<<30, 1<<20
	n.Logger = quiet{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}
	n.restart()
	return &n
}

type quiet struct{ *raft.DefaultLogger }

func (quiet) Infof(string, ...any)    {}
func (quiet) Warningf(string, ...any) {}

// restart creates the RawNode from its storage.
func (n *node) restart() {
	s, err := n.disk.Snapshot()
	must(err)
	n.restore(s)
	config := n.Config
	config.Applied = s.GetMetadata().GetIndex()
	n.raw, err = raft.NewRawNode(&config)
	must(err)
	n.appends, n.waits = nil, map[string]bool{"": true}
}

// restore loads a snapshot into the state machine.
func (n *node) restore(s *pb.Snapshot) {
	n.applied, n.members = nil, s.GetMetadata().GetConfState()
	if len(s.GetData()) > 0 {
		must(json.Unmarshal(s.GetData(), &n.applied))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (n *node) Receive(_ int, message string, out *nodes.Out) bool {
	m := new(pb.Message)
	must(proto.Unmarshal([]byte(message), m))
	if m.GetType() == pb.MsgReadIndex && n.maxReads > 0 {
		if n.reads++; n.reads > n.maxReads { // Each duplicate would grow the library's queue forever.
			return false
		}
	}
	_ = n.raw.Step(m) // An error means that the message was dropped.
	return n.drainReady(out)
}

func (n *node) Do(order string, out *nodes.Out) bool {
	verb, name, _ := strings.Cut(order, " ")
	leads, follows := n.leads(), n.raw.BasicStatus().RaftState == raft.StateFollower
	switch {
	case verb == nodes.Crash:
		n.restart()
	case verb == "handle" && n.raw.HasReady():
		n.handle(out)
		return true
	case verb == "save" && len(n.appends) > 0: // Perform the oldest pending write.
		m := n.appends[0]
		n.appends = n.appends[1:]
		n.write(m.GetEntries(), &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}, m.GetSnapshot())
		n.send(m.GetResponses(), out)
	case verb == "read":
		n.raw.ReadIndex([]byte(name))
	case verb == "wait":
		for range timeout {
			n.raw.Tick()
		}
	case verb == "campaign" && follows:
		must(n.raw.Campaign())
	case verb == "write" && leads:
		n.waits[name] = n.raw.Propose([]byte(name)) == nil
	case verb == "transfer" && leads: // transfer N2
		n.raw.TransferLeader(uint64(name[1] - '0'))
	case verb == "report" && leads: // report failure, or report finish
		if !n.reportSnapshots(name == "finish") {
			return false
		}
	case verb == "forget" || verb == "compact" && n.commitIsDurable(uint64(1+len(n.applied))):
		return n.compact(uint64(1 + len(n.applied)))
	case verb == "change" && leads: // "+N4-N1" adds N4 and removes N1; "~N1" demotes N1.
		c := &pb.ConfChangeV2{}
		for ; len(name) > 2; name = name[3:] {
			c.Changes = append(c.Changes, &pb.ConfChangeSingle{Type: changes[name[0]].Enum(),
				NodeId: new(uint64(name[2] - '0'))})
		}
		_ = n.raw.ProposeConfChange(c)
	default:
		return false
	}
	return n.drainReady(out)
}

var changes = map[byte]pb.ConfChangeType{'+': pb.ConfChangeAddNode, '-': pb.ConfChangeRemoveNode,
	'~': pb.ConfChangeAddLearnerNode}

// reportSnapshots tells the leader the fate of the snapshots that it has sent, and reports whether
// there were any. Until then, it sends nothing more to those followers. The report may be wrong: a
// snapshot that timed out can still arrive, and one that was sent can still be lost.
func (n *node) reportSnapshots(finished bool) bool {
	var pending []uint64
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if p.State == tracker.StateSnapshot {
			pending = append(pending, id)
		}
	})
	status := raft.SnapshotFailure
	if finished {
		status = raft.SnapshotFinish
	}
	for _, id := range pending {
		n.raw.ReportSnapshot(id, status)
	}
	return len(pending) > 0
}

func (n *node) leads() bool { return n.raw.BasicStatus().RaftState == raft.StateLeader }

// commitIsDurable reports whether the stored commit index has reached index.
func (n *node) commitIsDurable(index uint64) bool {
	state, _, err := n.disk.InitialState()
	must(err)
	return state.GetCommit() >= index
}

// compact takes a snapshot at the applied index, and truncates the log up to it.
func (n *node) compact(index uint64) bool {
	first, _ := n.disk.FirstIndex()
	last, _ := n.disk.LastIndex()
	if index < first || index > last {
		return false
	}
	data, err := json.Marshal(n.applied)
	must(err)
	_, err = n.disk.CreateSnapshot(index, n.members, data)
	must(err)
	must(n.disk.Compact(index))
	return true
}

func (n *node) drainReady(out *nodes.Out) bool {
	for !n.slow && n.raw.HasReady() {
		n.handle(out)
	}
	return true
}

// handle processes one Ready.
func (n *node) handle(out *nodes.Out) {
	rd := n.raw.Ready()
	for _, r := range rd.ReadStates {
		out.Answer(string(r.RequestCtx), r.Index)
	}
	if n.AsyncStorageWrites {
		if n.patient {
			rd.Messages = deferVoteRequests(rd.Messages)
		}
		n.send(rd.Messages, out)
		return
	}
	n.write(rd.Entries, rd.HardState, rd.Snapshot)
	n.send(rd.Messages, out)
	n.apply(rd.CommittedEntries, out)
	n.raw.Advance(rd)
}

// deferVoteRequests makes the append thread send the vote requests after its write.
func deferVoteRequests(list []*pb.Message) []*pb.Message {
	isVote := func(m *pb.Message) bool { return m.GetType() == pb.MsgVote }
	for _, m := range list {
		if m.GetTo() == raft.LocalAppendThread {
			for _, vote := range list {
				if isVote(vote) {
					m.Responses = append(m.Responses, vote)
				}
			}
			return slices.DeleteFunc(slices.Clone(list), isVote)
		}
	}
	return list
}

func (n *node) write(entries []*pb.Entry, state *pb.HardState, s *pb.Snapshot) {
	if !raft.IsEmptySnap(s) && n.disk.ApplySnapshot(s) == nil { // An outdated snapshot is rejected.
		n.restore(s)
	}
	must(n.disk.Append(entries))
	if !raft.IsEmptyHardState(state) {
		must(n.disk.SetHardState(state))
	}
}

// text formats a message lazily.
type text struct{ *pb.Message }

func (t text) String() string { return raft.DescribeMessage(t.Message, nil) }

// send routes messages. Those for the append thread are queued, and those for the apply thread are
// processed at once.
func (n *node) send(list []*pb.Message, out *nodes.Out) {
	for _, m := range list {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			n.appends = append(n.appends, m)
		case raft.LocalApplyThread:
			n.apply(m.GetEntries(), out)
			n.send(m.GetResponses(), out)
		case n.ID:
			_ = n.raw.Step(m)
		default:
			b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
			must(err)
			out.Send(int(m.GetTo()), string(b), m.GetType(), text{m})
		}
	}
}

func (n *node) apply(entries []*pb.Entry, out *nodes.Out) {
	for _, e := range entries {
		data := string(e.GetData())
		if e.GetType() == pb.EntryConfChangeV2 {
			c := new(pb.ConfChangeV2)
			must(proto.Unmarshal(e.GetData(), c))
			n.members = n.raw.ApplyConfChange(c)
			data = "members " + pb.ConfChangesToString(c.GetChanges())
		} else if n.waits[data] && n.leads() {
			out.Answer(data, e.GetIndex())
		}
		n.applied = append(n.applied, nodes.Entry{Term: e.GetTerm(), Data: data})
	}
}

// Status reports the applied entries. The durable state may be older.
func (n *node) Status() nodes.Status {
	return nodes.Status{Leads: n.leads(), Term: n.raw.BasicStatus().GetTerm(), Commit: uint64(1 + len(n.applied)),
		First: 2, Log: n.applied}
}
