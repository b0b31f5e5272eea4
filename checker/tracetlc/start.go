package tracetlc

// This file writes the state in which a segment starts, as a TLA+ record for spec/Trace.tla. A
// segment is a part of a trace that TLC checks separately. Its start has every node, every disk and
// the messages in flight, as the splitter has followed them through the earlier events.
//
// Two things keep the record short. The state machines omit the commands that all of them have
// executed. And the decisions of the trace are written once, as its log, to which the nodes' tables
// refer. The writer's fields omitted and logFrom say how many commands are left out, and at which
// slot that log begins.
//
// A node is torn if a crash has cut its last step short, and wiped if it has lost its disk. A
// shelved disk is one that its node has used earlier.

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// beginSegment starts a segment at the current event.
func (s *splitter) beginSegment() *segment {
	if s.past == nil { // otherwise the segment starts with the whole history, and omits nothing
		// A module has the log only from its first segment's logFrom on. So logFrom never falls,
		// although a new disk starts at a low slot.
		s.writer.omitted, s.writer.logFrom = s.commonPrefix(), max(s.writer.logFrom, s.lowestSlot())
	}
	seg := &segment{splitter: s, omitted: s.writer.omitted, logFrom: s.writer.logFrom, actions: map[uint64]string{},
		violated: map[string]Verdict{}}
	r := record{"nodes |-> " + s.perNode(s.node)}
	var flight []string
	var duplicates []uint64 // the ID of each further copy of a message
	last := uint64(0)
	for id, m := range s.flight.All() {
		if id == last {
			duplicates = append(duplicates, id)
			continue
		}
		last = id
		flight = append(flight, s.writer.number(id)+" :> "+s.writer.message(m))
	}
	r.add("flight", table(flight))
	r.add("extra", s.writer.copies(duplicates)) // how many further copies of each are in flight
	r.add("lastID", s.writer.number(s.flight.Last()))
	r.add("started", s.nodeSet(func(p *nodeState) bool { return p.Started }))
	r.add("up", s.nodeSet(func(p *nodeState) bool { return p.Up }))
	r.add("torn", s.nodeSet(func(p *nodeState) bool { return p.Torn }))
	r.add("wiped", s.nodeSet(func(p *nodeState) bool { return p.Wiped }))
	r.add("shelved", s.perNode(s.shelved))
	r.add("firsts", s.firstSlots())
	r.add("reached", s.writer.slot(s.reached)) // how far any node has executed
	r.add("reads", s.perNode(s.lastRead))
	if s.startsWithVoters {
		r.add("formed", "FirstMembers")
	}
	s.past.addTo(&r, s.newNode("n"))
	seg.start = r.String()
	return seg
}

// shelved writes the other disks of a node.
func (s *splitter) shelved(a paxos.Address) string {
	w := s.writer
	w.node = a
	return table(texts(s.returnableDisks(s.nodes[a]), func(d shelvedDisk) string {
		return w.disk(d.Disk) + " :> " + record{"disk |-> " + s.disk(&d.Durable, d.acceptor),
			role("acceptor", d.acceptor, w.acceptor)}.String()
	}))
}

// firstSlots writes, for each disk, the lowest slot that the disk has not discarded.
func (s *splitter) firstSlots() string {
	var entries []string
	for _, a := range s.header.Nodes {
		if p := s.nodes[a]; p.Started {
			for _, d := range append([]shelvedDisk{{Durable: p.disk}}, p.shelved...) {
				entries = append(entries, s.writer.disk(d.Disk)+" :> "+s.writer.slot(d.First))
			}
		}
	}
	return table(entries)
}

// perNode writes a sequence with a value for each node.
func (s *splitter) perNode(value func(paxos.Address) string) string {
	return list("<<", texts(s.header.Nodes, value), ">>")
}

// nodeSet writes a set of nodes.
func (s *splitter) nodeSet(in func(*nodeState) bool) string {
	out := func(a paxos.Address) bool { return !in(s.nodes[a]) }
	return list("{", texts(slices.DeleteFunc(slices.Clone(s.header.Nodes), out), s.writer.address), "}")
}

// commonPrefix returns the number of commands that all state machines have executed: those of
// nodes, disks and Welcomes in flight. A disk without a checkpoint has slot 0, and no state
// machine.
func (s *splitter) commonPrefix() int {
	least := len(s.writer.executed.commands)
	see := func(slot paxos.Slot) {
		if count, ok := s.writer.executed.commandsBelow(slot); ok && slot > 0 {
			least = min(least, count)
		}
	}
	for _, p := range s.nodes {
		see(p.disk.Slot)
		for _, d := range s.returnableDisks(p) {
			see(d.Slot)
		}
		if p.state.Replica != nil {
			see(p.state.Replica.Slot)
		}
	}
	for _, m := range s.flight.All() {
		if w, ok := m.Message.(paxos.Welcome); ok {
			see(w.Slot)
		}
	}
	return least
}

// lowestSlot returns a slot below all entries in the nodes' tables. Two tables do not count: the
// old votes in a Scout, and the tables of nodes with a new disk.
func (s *splitter) lowestSlot() paxos.Slot {
	lowest := s.writer.executed.slot
	for _, p := range s.nodes {
		lowest = min(lowest, p.disk.First)
		if p.state.Replica != nil {
			lowest = min(lowest, p.state.Replica.First)
		}
	}
	return lowest
}

// node writes the whole state of a node.
func (s *splitter) node(a paxos.Address) string {
	p, w := s.nodes[a], s.writer
	w.node = a
	if !p.Started {
		return s.newNode(w.address(a))
	}
	r := record{
		role("acceptor", p.state.Acceptor, w.acceptor), s.replica(p),
		role("leader", p.state.Leader, w.leader), role("scout", p.state.Scout, w.scout),
		"commanders |-> " + slotsOf(w.names, p.state.Commanders, w.commander),
		"requester |-> " + w.requests(p.state.Requesters),
		role("bootstrap", p.state.Bootstrap, w.bootstrap), role("seed", p.state.Seed, w.seed),
	}
	r.add("disk", s.disk(&p.disk, p.state.Acceptor))
	return r.String()
}

// newNode writes the state of the node n before its first start.
func (s *splitter) newNode(n string) string {
	if s.startsWithVoters {
		return "FirstStart(" + n + `, FirstMembers, Nodes \ FirstMembers)`
	}
	return "NewNode(" + n + ")"
}

// disk writes a disk. Its log belongs to the Acceptor, if there is one.
func (s *splitter) disk(d *paxos.Durable, acceptor *paxos.Acceptor) string {
	w := s.writer
	var log *paxos.Acceptor
	if acceptor == nil && d.Slot != 0 && s.learnersHaveLog() {
		log = trace.AcceptorOn(d)
	}
	return fmt.Sprintf("[disk |-> %s, scouted |-> %s, slot |-> %s, state |-> %s, %s]",
		w.disk(d.Disk), w.ballot(d.Scouted), w.slot(d.Slot), w.state(d.Slot, d.State), role("log", log, w.acceptor))
}

// role writes the field of a node for one role, which is None if the node does not play it.
func role[R any](name string, state *R, fields func(before, after *R) record) string {
	if state == nil {
		return name + " |-> None"
	}
	return name + " |-> " + fields(nil, state).String()
}

// replica writes the field for a node's Replica. Its state machine and checkpoint are not recorded
// with the role, so they come from the log and the disk.
func (s *splitter) replica(p *nodeState) string {
	if p.state.Replica == nil {
		return "replica |-> None"
	}
	r := s.writer.replica(nil, p.state.Replica)
	r.add("machine", s.writer.machine(p.state.Replica.Slot))
	r.add("checkpoint", s.writer.slot(p.disk.Slot))
	return "replica |-> " + r.String()
}
