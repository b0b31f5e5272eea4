package main

import (
	"fmt"
	"io"
	"log"
	"testing"

	"google.golang.org/protobuf/proto"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// These tests reproduce the bugs with nothing but the library. They will fail once it is fixed.

func newDisk(voters ...uint64) *raft.MemoryStorage {
	disk := raft.NewMemoryStorage()
	must(disk.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)),
		ConfState: &pb.ConfState{Voters: voters}}}))
	return disk
}

func newRaw(id uint64, disk raft.Storage, async bool) *raft.RawNode {
	n, err := raft.NewRawNode(&raft.Config{ID: id, ElectionTick: 10,
		HeartbeatTick: 1, Storage: disk, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256, AsyncStorageWrites: async,
		Logger: quiet{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}})
	must(err)
	return n
}

// A member is a RawNode with AsyncStorageWrites. Messages to other nodes are sent at once, as the
// documentation allows, and are delivered by the test. The append thread performs its writes in
// order, and a crash loses those that are pending.
type member struct {
	*raft.RawNode
	disk    *raft.MemoryStorage
	appends []*pb.Message
	applied map[uint64]string
}

type cluster struct {
	members  map[uint64]*member
	inFlight []*pb.Message
}

func (c *cluster) ready(id uint64) {
	for n := c.members[id]; n.HasReady(); {
		for _, m := range n.Ready().Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				n.appends = append(n.appends, m)
			case raft.LocalApplyThread:
				for _, e := range m.GetEntries() {
					n.applied[e.GetIndex()] = string(e.GetData())
				}
				for _, r := range m.GetResponses() {
					must(n.Step(r))
				}
			default:
				c.inFlight = append(c.inFlight, m)
			}
		}
	}
}

// save performs all pending writes of a node's append thread.
func (c *cluster) save(id uint64) {
	for len(c.members[id].appends) > 0 {
		c.saveOne(id)
	}
}

func (c *cluster) saveOne(id uint64) {
	n := c.members[id]
	m := n.appends[0]
	n.appends = n.appends[1:]
	must(n.disk.Append(m.GetEntries()))
	if h := (&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}); !raft.IsEmptyHardState(h) {
		must(n.disk.SetHardState(h))
	}
	for _, r := range m.GetResponses() {
		if r.GetTo() == id {
			must(n.Step(r))
		} else {
			c.inFlight = append(c.inFlight, r)
		}
	}
	c.ready(id)
}

// deliver delivers the oldest matching message.
func (c *cluster) deliver(t *testing.T, kind pb.MessageType, from, to uint64) {
	for i, m := range c.inFlight {
		if m.GetType() == kind && m.GetFrom() == from && m.GetTo() == to {
			c.inFlight = append(c.inFlight[:i:i], c.inFlight[i+1:]...)
			must(c.members[to].Step(m))
			c.ready(to)
			return
		}
	}
	t.Fatalf("no %v from %d to %d is in flight", kind, from, to)
}

func (c *cluster) campaign(id uint64) {
	must(c.members[id].Campaign())
	c.ready(id)
}

// Node 1 commits the entry v, and node 2 then commits another entry at the same index.
func TestCommittedEntryIsLost(t *testing.T) {
	c := &cluster{members: map[uint64]*member{}}
	for id := uint64(1); id <= 3; id++ {
		disk := newDisk(1, 2, 3)
		c.members[id] = &member{RawNode: newRaw(id, disk, true), disk: disk, applied: map[uint64]string{}}
	}
	c.campaign(1)
	c.save(1)
	for len(c.inFlight) > 0 { // Node 1 becomes leader, and all nodes store its first entry.
		m := c.inFlight[0]
		c.inFlight = c.inFlight[1:]
		must(c.members[m.GetTo()].Step(m))
		for id := range uint64(3) {
			c.ready(id + 1)
			c.save(id + 1)
		}
	}

	must(c.members[1].Propose([]byte("v")))
	c.ready(1)
	c.save(1)
	c.deliver(t, pb.MsgApp, 1, 2) // Node 2 has v in memory.
	c.campaign(2)                 // It requests votes in term 2, with v in its log.
	c.deliver(t, pb.MsgApp, 1, 3)
	c.deliver(t, pb.MsgVote, 2, 3)
	c.save(3) // Node 3 has v on disk, and has voted for node 2 in term 2.
	n := c.members[2]
	n.RawNode, n.appends = newRaw(2, n.disk, true), nil // Node 2 crashes before v, its term and its vote are durable.
	c.campaign(2)                                       // It requests votes in term 2 again, without v.
	c.deliver(t, pb.MsgVoteResp, 3, 2)
	c.save(2) // Node 2 wins term 2 with the vote for its first candidacy.
	c.deliver(t, pb.MsgAppResp, 3, 1)
	c.deliver(t, pb.MsgApp, 2, 3)
	c.save(3)
	c.deliver(t, pb.MsgAppResp, 3, 2)
	c.save(2)
	v, other := c.members[1].applied[3], c.members[2].applied[3]
	t.Logf("index 3 was applied as %q at node 1, and as %q at node 2", v, other)
	if v != "v" || other != "" || c.members[2].BasicStatus().GetCommit() < 3 {
		t.Error("v was not lost: if the library is fixed, update README.md")
	}
}

// A node snapshots its applied state and compacts the log before its commit index is durable. After
// a crash, the library panics at every start.
func TestNodeDoesNotStartAgain(t *testing.T) {
	disk := newDisk(1)
	c := &cluster{members: map[uint64]*member{1: {RawNode: newRaw(1, disk, true), disk: disk,
		applied: map[uint64]string{}}}}
	c.campaign(1)
	n := c.members[1]
	for len(n.applied) == 0 { // The apply thread runs ahead of the append thread.
		c.saveOne(1)
	}
	_, err := disk.CreateSnapshot(2, &pb.ConfState{Voters: []uint64{1}}, nil)
	must(err)
	must(disk.Compact(2)) // The write of commit index 2 is still pending.
	defer func() {
		if found := fmt.Sprint(recover()); found != "1 state.commit 1 is out of range [2, 2]" {
			t.Errorf("NewRawNode did not panic as expected, but gave %s: if the library is fixed, update README.md", found)
		}
	}()
	newRaw(1, disk, true)
}

// The leader of two nodes is removed or demoted to a learner, and then serves a read without
// contacting a quorum. The removal needs no message loss. After the demotion, the new leader's
// messages do not reach it.
func TestStaleReads(t *testing.T) {
	for _, kind := range []pb.ConfChangeType{pb.ConfChangeRemoveNode, pb.ConfChangeAddLearnerNode} {
		t.Run(kind.String(), func(t *testing.T) {
			disks := map[uint64]*raft.MemoryStorage{1: newDisk(1, 2), 2: newDisk(1, 2)}
			all := map[uint64]*raft.RawNode{1: newRaw(1, disks[1], false), 2: newRaw(2, disks[2], false)}
			applied, reads := map[string]uint64{}, map[string]uint64{}
			handle := func(id uint64, rd raft.Ready) {
				must(disks[id].Append(rd.Entries))
				if !raft.IsEmptyHardState(rd.HardState) {
					must(disks[id].SetHardState(rd.HardState))
				}
				for _, m := range rd.Messages {
					if kind == pb.ConfChangeRemoveNode || m.GetTerm() < 2 {
						_ = all[m.GetTo()].Step(m)
					}
				}
				for _, e := range rd.CommittedEntries {
					if e.GetType() == pb.EntryConfChange {
						change := new(pb.ConfChange)
						must(proto.Unmarshal(e.GetData(), change))
						all[id].ApplyConfChange(change)
					} else {
						applied[fmt.Sprint(string(e.GetData()), " at ", id)] = e.GetIndex()
					}
				}
				for _, r := range rd.ReadStates {
					reads[string(r.RequestCtx)] = r.Index
				}
			}
			settle := func() { // Process all Readys.
				for all[1].HasReady() || all[2].HasReady() {
					for id, n := range all {
						if n.HasReady() {
							rd := n.Ready()
							handle(id, rd)
							n.Advance(rd)
						}
					}
				}
			}
			must(all[2].Campaign())
			settle()
			must(all[2].ProposeConfChange(&pb.ConfChange{Type: kind.Enum(), NodeId: new(uint64(2))}))
			settle()
			must(all[1].Campaign())
			settle()
			must(all[1].Propose([]byte("w")))
			settle() // The write w is acknowledged here.
			all[2].ReadIndex([]byte("a"))
			settle()
			t.Logf("w was applied at index %d, and then the read a was given the index %d",
				applied["w at 1"], reads["a"])
			if reads["a"] == 0 || reads["a"] >= applied["w at 1"] {
				t.Error("the read was not stale: if the library is fixed, update README.md")
			}
		})
	}
}

// The leader of two nodes is removed. The other node becomes the sole voter, and serves a read
// before it has applied its whole log. That log holds a write that the old leader has acknowledged.
func TestStaleReadOfANewLeader(t *testing.T) {
	disks := map[uint64]*raft.MemoryStorage{1: newDisk(1, 2), 2: newDisk(1, 2)}
	all := map[uint64]*raft.RawNode{1: newRaw(1, disks[1], false), 2: newRaw(2, disks[2], false)}
	var inFlight []*pb.Message
	applied, read := map[string]uint64{}, uint64(0)
	handle := func(id uint64) { // Process one Ready.
		n := all[id]
		rd := n.Ready()
		must(disks[id].Append(rd.Entries))
		if !raft.IsEmptyHardState(rd.HardState) {
			must(disks[id].SetHardState(rd.HardState))
		}
		inFlight = append(inFlight, rd.Messages...)
		for _, e := range rd.CommittedEntries {
			if e.GetType() == pb.EntryConfChange {
				change := new(pb.ConfChange)
				must(proto.Unmarshal(e.GetData(), change))
				n.ApplyConfChange(change)
			}
			applied[fmt.Sprint(string(e.GetData()), " at ", id)] = e.GetIndex()
		}
		for _, r := range rd.ReadStates {
			read = r.Index
		}
		n.Advance(rd)
	}
	settle := func(id uint64) {
		for all[id].HasReady() {
			handle(id)
		}
	}
	arrive := func(to uint64) { // Deliver the oldest message.
		for i, m := range inFlight {
			if m.GetTo() == to {
				inFlight = append(inFlight[:i:i], inFlight[i+1:]...)
				must(all[to].Step(m))
				return
			}
		}
		t.Fatalf("no message to node %d is in flight", to)
	}
	must(all[2].Campaign())
	for settle(2); len(inFlight) > 0; settle(2) {
		arrive(inFlight[0].GetTo())
		settle(1)
	}
	must(all[2].ProposeConfChange(&pb.ConfChange{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: new(uint64(2))}))
	settle(2)
	must(all[2].Propose([]byte("w")))
	settle(2)
	arrive(1)
	handle(1) // Node 1 stores the change.
	arrive(2)
	settle(2) // The change is committed. Node 2 is removed, but still leads.
	arrive(1)
	arrive(1)
	handle(1) // Node 1 stores w, and learns that it is the only voter.
	must(all[1].Campaign())
	handle(1)
	arrive(2)
	settle(2) // Node 2 commits and acknowledges w.
	all[1].ReadIndex([]byte("a"))
	handle(1)
	t.Logf("w was applied at index %d, and then the read a was given the index %d", applied["w at 2"], read)
	if read == 0 || read >= applied["w at 2"] {
		t.Error("the read was not stale: if the library is fixed, update README.md")
	}
}
