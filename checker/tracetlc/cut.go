package tracetlc

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// segment is a part of a trace that TLC checks separately.
type segment struct {
	source *source
	base   int
	start  string
	events []string
	last   uint64     // the number of its last event
	goesOn bool       // the next segment goes on from its end
	low    paxos.Slot // entries below are written out
}

// source is a trace that is cut into segments.
type source struct {
	name    string
	number  int
	header  trace.Header
	founder paxos.Address
	writer  *writer
	nodes   map[paxos.Address]*place
	flight  trace.Ledger[paxos.Envelope]
	seq     uint64        // of the last event
	time    time.Duration // of the last event
	reached paxos.Slot    // the highest that any node has executed up to
	ended   bool
}

// place is the state of a node in a trace.
type place struct {
	trace.Life
	state trace.State // of a node that is down, as it was before it crashed
	disk  paxos.Durable
	began paxos.Slot // what reached was when its last read began

	shelved []shelvedDisk // its other disks
}

// shelvedDisk is a disk that its node does not run on at present.
type shelvedDisk struct {
	paxos.Durable
	acceptor *paxos.Acceptor
}

// returnable returns the other disks on which a node may start.
func (s *source) returnable(p *place) []shelvedDisk {
	if s.header.Before(7) {
		return nil
	}
	return p.shelved
}

// cut reads a trace to its end. size returns the length of the segment that begins with an event.
func cut(next func() (trace.Event, error), s *source, size func(seq uint64) int) ([]*segment, error) {
	var segments []*segment
	var g *segment
	room := 0
	for {
		e, err := next()
		if err == io.EOF {
			if s.ended {
				return segments, nil
			}
			e, err = trace.Event{Seq: s.seq + 1, Action: "no End"}, nil // which TLC will not allow
		}
		if err != nil {
			return nil, err
		}
		if room == 0 {
			if g != nil {
				g.goesOn = true
			}
			g, room = s.begin(), size(e.Seq)
			segments = append(segments, g)
		}
		g.events, g.last = append(g.events, s.take(&e)), e.Seq
		if room--; e.Action == "no End" {
			return segments, s.writer.err
		}
		if s.writer.err != nil {
			return nil, fmt.Errorf("%s:%d: %w", s.name, e.Seq+1, s.writer.err)
		}
	}
}

func newSource(name string, number int, h trace.Header) *source {
	s := &source{name: name, number: number, header: h, nodes: map[paxos.Address]*place{}, reached: 1}
	s.writer = &writer{names: newNames(h.Nodes), executed: newExecuted(h.Machine, h.Sessions), trace: number}
	s.writer.ordered = h.Sessions > 0
	for _, a := range h.Nodes {
		s.nodes[a] = &place{}
	}
	return s
}

// take writes an event, and follows its effects.
func (s *source) take(e *trace.Event) string {
	if s.ended || e.Seq != s.seq+1 || e.Time < s.time {
		e = &trace.Event{Seq: e.Seq, Action: e.Action + " out of order"} // which TLC will not allow
	}
	s.seq, s.time, s.ended = e.Seq, max(e.Time, s.time), s.ended || e.Action == trace.End
	s.learn(e)
	p := s.nodes[e.Node]
	if p == nil {
		p = &place{} // an event of the network
	}
	before := p.state
	if e.Action == trace.Start {
		before = trace.State{}
		s.writer.format(e.Node, e.Durable.Disk)
		if !p.Started && s.founder == 0 && e.IsFounders() {
			s.founder = e.Node
		}
	}
	text := s.writer.event(e, before, s.fly(e))
	if e.Action == trace.Start && p.Started && e.Durable.Disk != p.disk.Disk {
		p.shelved = slices.DeleteFunc(append(p.shelved, shelvedDisk{p.disk, p.state.Acceptor}),
			func(d shelvedDisk) bool { return d.Disk == e.Durable.Disk })
	}
	if e.Read != 0 {
		p.began = s.reached
	}
	if p.follow(e); e.IsStep() && e.State.Replica != nil {
		s.reached = max(s.reached, e.State.Replica.Slot)
	}
	return text
}

// fly follows the messages, and reports whether a message arrives with another content.
func (s *source) fly(e *trace.Event) (changed bool) {
	sent, err := s.flight.Fate(e)
	for i, m := range e.Sent {
		_ = s.flight.Send(m.ID, m.Envelope, i < e.Left) // TLC finds what is wrong with it
	}
	return e.Message != nil && err == nil && !reflect.DeepEqual(sent, e.Message.Envelope)
}

// learn notes the decisions in e.
func (s *source) learn(e *trace.Event) {
	for _, m := range e.Sent {
		if d, ok := m.Message.(paxos.Decision); ok {
			s.writer.executed.decide(d.Slot, d.Proposal)
		}
	}
	if e.State.Replica != nil {
		decisions := e.State.Replica.Decisions.From(s.writer.executed.slot)
		for slot, p := range decisions.All() {
			s.writer.executed.decide(slot, p)
		}
	}
}

// follow updates the node, its state and its disk.
func (p *place) follow(e *trace.Event) {
	p.Follow(e)
	if e.Action == trace.Start {
		p.disk = *e.Durable
	}
	if !e.IsStep() {
		return
	}
	for _, w := range e.Writes {
		p.disk.Apply(w)
	}
	p.state = e.State
}

// begin starts a segment at the current event.
func (s *source) begin() *segment {
	s.writer.base, s.writer.low = s.common(), max(s.writer.low, s.lowest()) // a new disk begins low
	g := &segment{source: s, base: s.writer.base, low: s.writer.low}
	r := record{"nodes |-> " + s.each(s.node)}
	var flight []string
	var copies []uint64
	last := uint64(0)
	for id, m := range s.flight.All() {
		if id == last {
			copies = append(copies, id)
			continue
		}
		last = id
		flight = append(flight, s.writer.number(id)+" :> "+s.writer.message(m))
	}
	r.add("flight", table(flight))
	r.add("extra", s.writer.copies(copies))
	r.add("lastID", s.writer.number(s.flight.Last()))
	r.add("started", s.those(func(p *place) bool { return p.Started }))
	r.add("up", s.those(func(p *place) bool { return p.Up }))
	r.add("torn", s.those(func(p *place) bool { return p.Torn }))
	r.add("wiped", s.those(func(p *place) bool { return p.Wiped }))
	r.add("shelved", s.each(s.shelved))
	r.add("firsts", s.firsts())
	r.add("reached", s.writer.slot(s.reached))
	r.add("reads", s.each(func(a paxos.Address) string {
		return "LastRead(" + s.writer.number(s.writer.begun[a]) + ", " + s.writer.slot(s.nodes[a].began) + ")"
	}))
	g.start = r.String()
	return g
}

// shelved writes the other disks of a node.
func (s *source) shelved(a paxos.Address) string {
	w := s.writer
	w.node = a
	return table(texts(s.returnable(s.nodes[a]), func(d shelvedDisk) string {
		return w.disk(d.Disk) + " :> " + record{"disk |-> " + s.disk(&d.Durable),
			role("acceptor", d.acceptor, w.acceptor)}.String()
	}))
}

// firsts writes the lowest slot that each disk has not forgotten.
func (s *source) firsts() string {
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

// each writes a sequence with a value for each node.
func (s *source) each(value func(paxos.Address) string) string {
	return list("<<", texts(s.header.Nodes, value), ">>")
}

// those writes a set of nodes.
func (s *source) those(in func(*place) bool) string {
	out := func(a paxos.Address) bool { return !in(s.nodes[a]) }
	return list("{", texts(slices.DeleteFunc(slices.Clone(s.header.Nodes), out), s.writer.address), "}")
}

// common counts the commands that all machines have executed: those of nodes, disks and Welcomes in
// flight. A disk without a checkpoint has slot 0, and no machine.
func (s *source) common() int {
	least := len(s.writer.executed.commands)
	see := func(slot paxos.Slot) {
		if count, ok := s.writer.executed.below(slot); ok && slot > 0 {
			least = min(least, count)
		}
	}
	for _, p := range s.nodes {
		see(p.disk.Slot)
		for _, d := range s.returnable(p) {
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

// lowest returns a slot below all entries in the nodes' tables. Two tables do not count: the old
// votes in a Scout, and the tables of nodes with a new disk.
func (s *source) lowest() paxos.Slot {
	low := s.writer.executed.slot
	for _, p := range s.nodes {
		low = min(low, p.disk.First)
		if p.state.Replica != nil {
			low = min(low, p.state.Replica.First)
		}
	}
	return low
}

// node writes the whole state of a node.
func (s *source) node(a paxos.Address) string {
	p, w := s.nodes[a], s.writer
	w.node = a
	if !p.Started {
		return "NewNode(" + w.address(a) + ")"
	}
	r := record{
		role("acceptor", p.state.Acceptor, w.acceptor), s.replica(p),
		role("leader", p.state.Leader, w.leader), role("scout", p.state.Scout, w.scout),
		"commanders |-> " + slotsOf(w.names, p.state.Commanders, w.commander),
		"requester |-> " + w.requests(p.state.Requesters),
		role("bootstrap", p.state.Bootstrap, w.bootstrap), role("seed", p.state.Seed, w.seed),
	}
	r.add("disk", s.disk(&p.disk))
	return r.String()
}

func (s *source) disk(d *paxos.Durable) string {
	w := s.writer
	return fmt.Sprintf("[disk |-> %s, scouted |-> %s, slot |-> %s, state |-> %s]",
		w.disk(d.Disk), w.ballot(d.Scouted), w.slot(d.Slot), w.state(d.Slot, d.State))
}

func role[R any](name string, state *R, fields func(before, after *R) record) string {
	if state == nil {
		return name + " |-> None"
	}
	return name + " |-> " + fields(nil, state).String()
}

func (s *source) replica(p *place) string {
	if p.state.Replica == nil {
		return "replica |-> None"
	}
	r := s.writer.replica(nil, p.state.Replica)
	r.add("machine", s.writer.machine(p.state.Replica.Slot))
	r.add("checkpoint", s.writer.slot(p.disk.Slot))
	return "replica |-> " + r.String()
}
