package merge

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/wire"
	"multipaxos/internal/rescue"
)

// Options change how journals are merged.
type Options struct {
	// Machine returns the constructor of a state machine by name. Nil: refine.MachineOf.
	Machine func(name string) (func() paxos.Machine, error)
	// Progress, unless it is nil, is called now and then with the number of events so far.
	Progress func(events int)
}

// Result describes the merged run.
type Result struct {
	Header  trace.Header
	Files   int // journals
	Crashes int
	Undone  int // steps that were lost with the disk's last writes
	Steps   int
	Time    time.Duration

	Replicas Replicas // of the members that were running at the end

	Partial string     // why the trace ends before the run did; empty: it does not
	Wrong   *Violation // nil: none

	recorded *recorded
}

// recorded is what History needs of a merge.
type recorded struct {
	clients
	newMachine func() paxos.Machine
}

// History returns the calls and responses that the nodes recorded, for package linear. It does not
// rely on the nodes' clocks. Its slots number the executed commands, not their batches. Queries that
// accept a stale state are left out. An error says why there is no history.
func (r Result) History() (*linear.History, error) {
	if r.recorded == nil || r.Partial != "" || r.Wrong != nil {
		return nil, errors.New("the journals cover only a part of the run")
	}
	return r.recorded.history(r.Header.Machine, r.recorded.newMachine)
}

func (r Result) String() string {
	text := fmt.Sprintf("%d steps of %d nodes in %v, with %d crashes", r.Steps, len(r.Header.Nodes),
		r.Time.Round(time.Millisecond), r.Crashes)
	if r.Undone > 0 {
		text += fmt.Sprintf(", which undid %d steps", r.Undone)
	}
	if r.Partial != "" {
		text += "\nThis is only a part of the run: " + r.Partial
	}
	return text
}

// Violation is an event that no order of the steps can explain. The trace ends before it.
type Violation struct {
	Node  paxos.Address
	Event string // in words
	Err   error  // the expected and the found value
}

func (v *Violation) Error() string { return fmt.Sprintf("%v, %s: %v", v.Node, v.Event, v.Err) }

// Unwrap returns the error.
func (v *Violation) Unwrap() error { return v.Err }

// Dir merges the journals below a folder, and writes the trace. An error is about the files; a
// violation is in the Result.
func Dir(dir string, w io.Writer, o Options) (result Result, err error) {
	defer rescue.Caught(&err)
	m, err := newMerger(find(dir), w, o)
	if err != nil {
		return Result{}, fmt.Errorf("%s: %w", dir, err)
	}
	defer m.close()
	m.run()
	m.result.recorded = &recorded{m.clients, m.config.NewMachine}
	return m.result, m.trace.Close()
}

// merger orders the events of all nodes.
type merger struct {
	Options
	config  paxos.Config
	nodes   []*node // by address; nil: none
	aheads  []*ahead
	flights flights
	unsent  map[key]bool        // messages of steps that did not happen
	lost    [512]paxos.Envelope // the last messages that never arrived, to explain one that nobody sent
	arrived [1 << 12]key        // the last messages that arrived, to know one that arrives twice
	trace   *trace.Recorder
	out     paxos.Out
	scratch []byte
	lastID  uint64 // of messages
	epoch   time.Time
	now     time.Duration // since the epoch
	events  int
	clients clients
	result  Result
}

func newMerger(all *journals, w io.Writer, o Options) (*merger, error) {
	if o.Machine == nil {
		o.Machine = refine.MachineOf
	}
	h := all.header
	machine, err := machineOf(&h, o)
	if err != nil {
		return nil, err
	}
	m := &merger{Options: o, flights: flights{}, unsent: map[key]bool{},
		config: paxos.Config{ID: h.Config, Members: h.Members, NewMachine: machine, CheckpointEvery: h.CheckpointEvery,
			CheckpointBytes: h.CheckpointBytes, Window: h.Window, Alpha: h.Alpha}}
	if err := m.config.Validate(); err != nil {
		return nil, err
	}
	m.result = Result{Files: all.files, Header: trace.Header{Nodes: all.nodes(), Quorum: m.config.Quorum(),
		Machine: h.Machine, Config: h.Config, CheckpointEvery: cmp.Or(h.CheckpointEvery, paxos.DefaultWindow),
		Window: cmp.Or(h.Window, paxos.DefaultWindow), Alpha: h.Alpha, Run: map[string]string{"cluster": h.Cluster}}}
	if len(m.result.Header.Nodes) > len(h.Members) {
		m.result.Header.Founders = h.Members
	}
	m.nodes = make([]*node, paxos.MaxAddress+1)
	m.aheads = make([]*ahead, paxos.MaxAddress+1)
	for _, a := range m.result.Header.Nodes {
		lives := all.lives[a]
		m.nodes[a] = &node{replay: replay{config: &m.config, self: a, initial: all.initial}, lives: lives}
		m.aheads[a] = &ahead{self: a, lives: lives, coming: map[key]int{}}
		if len(lives) > 0 && (m.epoch.IsZero() || lives[0].started.Before(m.epoch)) {
			m.epoch = lives[0].started
		}
	}
	m.trace = trace.NewRecorder(w, m.result.Header)
	m.result.Header = m.trace.Header()
	return m, nil
}

// machineOf returns a constructor of the cluster's state machine in its initial state.
func machineOf(h *journal.Header, o Options) (func() paxos.Machine, error) {
	machine, err := o.Machine(h.Machine)
	if err != nil {
		return nil, err
	}
	if err := machine().Restore(h.Initial); err != nil {
		return nil, fmt.Errorf("want the snapshot of a %s, found %w", h.Machine, err)
	}
	return func() paxos.Machine {
		m := machine()
		_ = m.Restore(h.Initial) // it did above
		return m
	}, nil
}

func (m *merger) close() {
	for _, a := range m.result.Header.Nodes {
		for _, r := range []*journal.Reader{m.nodes[a].reader, m.aheads[a].reader} {
			if r != nil {
				_ = r.Close()
			}
		}
	}
}

// run takes events until none can come next.
func (m *merger) run() {
	defer m.end()
	for n := m.choose(); n != nil; n = m.choose() {
		if !m.take(n) {
			return
		}
		if m.events++; m.Progress != nil && m.events%(1<<14) == 0 {
			m.Progress(m.events)
		}
	}
	rescue.Check(m.explain())
}

// choose returns the node with the earliest event that can come next.
func (m *merger) choose() (earliest *node) {
	var at time.Duration
	for _, a := range m.result.Header.Nodes {
		n := m.nodes[a]
		e := n.head()
		if e == nil || e.Message != nil && len(m.flights[e.key]) == 0 {
			continue
		}
		if t := m.time(n, e); earliest == nil || t < at {
			earliest, at = n, t
		}
	}
	return earliest
}

// time returns when an event happens.
func (m *merger) time(n *node, e *event) time.Duration {
	if e.end != nil {
		return m.now
	}
	return e.At.Sub(m.epoch) + n.late
}

// take takes the next event of a node. It returns false for an impossible event, which becomes
// Result.Wrong.
func (m *merger) take(n *node) bool {
	e := n.next[0]
	n.next = n.next[1:]
	if e.end != nil {
		m.endLife(n, e.end)
		return true
	}
	var sent flight
	if e.Message != nil {
		sent = m.flights.receive(e.key)
		m.arrived[m.result.Steps%len(m.arrived)] = e.key
		n.late = max(n.late, sent.at-e.At.Sub(m.epoch))
		m.aheads[n.self].number--
	}
	m.now = max(m.now, m.time(n, &e))
	if e.IsCall() {
		m.clients.record(n.self, &e.Record, m.now)
		return true
	}
	if e.Durable != nil && n.disk.Disk != 0 && e.Durable.Disk != n.disk.Disk {
		m.trace.Wipe(m.now, n.self)
	}
	cause, err := n.step(&e.Record, &m.out)
	if err != nil {
		if e.Message != nil {
			m.flights.send(e.key, sent)
		}
		m.violate(n.self, &e, err)
		return false
	}
	if cause.Action == "" || cause.Action == "ReplicaWriteCheckpoint" && len(m.out.Writes) == 0 {
		return true // no step. A trace does not show that a checkpoint waits for more bytes, so its alarm is left out
	}
	cause.ID = sent.id
	m.trace.Step(m.now, n.node, cause, &m.out, m.lastID+1, len(m.out.Messages))
	m.result.Steps++
	m.clients.step(n.node, &m.out, m.now)
	m.send()
	return true
}

// send sends the messages of a step. A message that nobody will receive is lost.
func (m *merger) send() {
	for i := range m.out.Messages {
		m.lastID++
		e := &m.out.Messages[i]
		a := m.aheads[e.To]
		a.fill()
		if k := m.keyOf(e); a.expects(k) {
			m.flights.send(k, flight{m.lastID, m.now})
		} else {
			m.trace.Lose(m.now, m.lastID, "never arrived")
			m.lost[m.lastID%uint64(len(m.lost))] = *e
		}
	}
}

func (m *merger) keyOf(e *paxos.Envelope) key {
	m.scratch = wire.AppendMessage(m.scratch[:0], e.Message)
	return keyOf(e.From, e.To, m.scratch)
}

// endLife crashes a node. The messages that its undone steps received are lost.
func (m *merger) endLife(n *node, e *end) {
	a := m.aheads[n.self]
	for i := range e.lost {
		r := &e.lost[i]
		if r.Message == nil {
			continue
		}
		a.number--
		if k := keyOf(r.From, n.self, r.Message); len(m.flights[k]) > 0 {
			m.trace.Lose(m.now, m.flights.receive(k).id, "crashed")
		} else {
			a.expects(k) // its sender comes later
		}
	}
	for i := range e.unsent {
		m.unsent[m.keyOf(&e.unsent[i])] = true
	}
	m.result.Undone += len(e.lost)
	if e.crash {
		m.result.Crashes++
		m.trace.Crash(m.now, n.self, fmt.Sprintf("with %d steps that were not on disk", len(e.lost)))
		n.node = nil
	}
}

// end ends the trace.
func (m *merger) end() {
	ids := []uint64{}
	for _, list := range m.flights {
		for _, f := range list {
			ids = append(ids, f.id)
		}
	}
	slices.Sort(ids)
	if v := m.result.Wrong; v != nil {
		m.trace.Fault(m.now, v.Node, v.Error())
	}
	m.trace.End(m.now, ids)
	m.result.Time = m.now
	for _, a := range m.result.Header.Nodes {
		if n := m.nodes[a].node; n != nil && n.Replica != nil {
			r := n.Replica
			state := paxos.State{Machine: r.Machine.Snapshot(), Sessions: r.Sessions, Voters: r.Voters}
			m.result.Replicas = append(m.result.Replicas, Replica{a, r.Slot, state})
		}
	}
	m.result.Replicas = m.result.Replicas.members()
}
