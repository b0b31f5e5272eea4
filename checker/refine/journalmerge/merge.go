package journalmerge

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
)

// This file merges the journals of a real cluster into one trace. A journal lists the inputs of one
// node, but the nodes' clocks cannot order the inputs of different nodes. So the merger repeats one
// move: of the nodes' next events, it takes the earliest that does not wait for an unsent message.
// It replays that event, writes the step to the trace, and puts the step's messages in flight.
//
// A lifetime is one run of a node's process. A step is undone if a crash came before its writes
// were durable. Such a step is left out of the trace. Start reading at merger.run.

// Options change how journals are merged.
type Options struct {
	// Machine returns the constructor of a state machine by name. The default is refine.MachineOf.
	Machine func(name string) (func() paxos.Machine, error)
	// Progress, if set, is called periodically with the number of events merged so far.
	Progress func(events int)
}

// Result describes the merged run.
type Result struct {
	Header  trace.Header
	Crashes int
	Undone  int // the number of steps that a crash lost before they were durable
	Steps   int
	Time    time.Duration

	Replicas Replicas // the final states of the members that were running at the end

	Partial string     // why the trace ends before the run did, or empty
	Wrong   *Violation // the first violation, or nil
	Ignored []string   // a sentence for each file, or end of a file, that is no part of the trace

	// The Replicas are replayed with the checker's own state machine. The only evidence of the real
	// states is the checksums that the members have put in the log.
	ComparedSlot paxos.Slot      // the last slot after which several members reported theirs
	Compared     paxos.Addresses // those members, or none
	Diverged     error           // the first difference, or nil

	recorded *recorded
}

// recorded holds what History needs from a merge.
type recorded struct {
	clients
	newMachine func() paxos.Machine
}

// History returns the calls and responses that the nodes recorded, for package linear. It does not
// rely on the nodes' clocks. Its slots number the executed commands, not their batches. Queries
// that accept a stale state are left out. An error says why there is no history.
//
// The history is ordered by the progress of the log. If only the wall clock shows that one call
// came after another client's response, the history does not have that order. There is no history
// if the journals cover only a part of the run, or if the state machine's version changed during
// the run. A bank whose deposits had serial numbers from the start is the exception, because the
// upgrade does not change it.
func (r Result) History() (*linear.History, error) {
	if r.recorded == nil || r.Wrong != nil {
		return nil, ErrPartial
	}
	h, err := r.recorded.history(r.Header.Machine, r.recorded.newMachine)
	if r.Partial != "" && !errors.Is(err, ErrUpgraded) { // An upgrade matters to the clients' history too.
		return nil, ErrPartial
	}
	return h, err
}

func (r Result) String() string {
	text := fmt.Sprintf("%d steps of %d nodes in %v, with %d crashes", r.Steps, len(r.Header.Nodes),
		r.Time.Round(time.Millisecond), r.Crashes)
	if r.Undone > 0 {
		text += fmt.Sprintf(", which undid %d steps", r.Undone)
	}
	for _, sentence := range r.Ignored {
		text += "\n" + sentence
	}
	if r.Partial != "" {
		text += "\nThis is only a part of the run: " + r.Partial
	}
	return text
}

// Violation is an event that no order of the steps can explain. The trace ends before it.
type Violation struct {
	Node  paxos.Address
	Event string // a description of the event
	Err   error  // what is wrong with it
}

func (v *Violation) Error() string { return fmt.Sprintf("%v, %s: %v", v.Node, v.Event, v.Err) }

// Unwrap returns the error.
func (v *Violation) Unwrap() error { return v.Err }

// Dir merges the journals below a directory, and writes the trace to w. It returns an error if the
// files cannot be read or are not the journals of one run. A violation is reported in the Result.
func Dir(dir string, w io.Writer, o Options) (result Result, err error) {
	all, err := findJournals(dir)
	if err != nil {
		return Result{}, err
	}
	m, err := newMerger(all, w, o)
	if err != nil {
		return Result{}, fmt.Errorf("%s: %w", dir, err)
	}
	defer m.close()
	if err := m.run(); err != nil {
		return Result{}, err
	}
	m.result.Partial = cmp.Or(StillRunning(all.unfinished), m.result.Partial)
	m.result.recorded = &recorded{m.clients, m.config.NewMachine}
	return m.result, m.trace.Close()
}

// StillRunning returns the value of [Result.Partial] for [journal.Listing.Unfinished].
func StillRunning(unfinished string) string {
	if unfinished == "" {
		return ""
	}
	return "a node is still running, and records " + unfinished
}

// merger orders the events of all nodes.
type merger struct {
	Options
	config     paxos.Config
	nodes      []*node             // indexed by node ID; nil for unused IDs
	lookaheads []*lookahead        // which messages each node will receive later; indexed like nodes
	flights    flights             // the messages in flight, by key: a hash of sender, receiver and content
	unsent     map[key]bool        // the messages of steps that a crash undid
	lost       [512]paxos.Envelope // the most recent lost messages, to recognize one that arrives altered
	arrived    [1 << 12]key        // the most recent received messages, to recognize a duplicate
	trace      *trace.Recorder
	out        paxos.Out     // the effects of the current step
	scratch    []byte        // the buffer of keyOf
	lastID     uint64        // the ID of the last message sent
	epoch      time.Time     // when the first node started
	now        time.Duration // the time since epoch
	events     int           // the number of events merged so far
	clients    clients       // the clients' calls and responses
	result     Result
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
			CheckpointBytes: h.CheckpointBytes, Window: h.Window, Alpha: h.Alpha, CatchupWindow: h.CatchupWindow}}
	if err := m.config.Validate(); err != nil {
		return nil, err
	}
	m.result = Result{Ignored: all.ignored, Header: trace.Header{Nodes: all.nodes(),
		Quorum: m.config.Quorum(), Machine: h.Machine, Config: h.Config,
		CheckpointEvery: cmp.Or(h.CheckpointEvery, paxos.DefaultWindow),
		Window:          cmp.Or(h.Window, paxos.DefaultWindow), Alpha: h.Alpha, CatchupWindow: h.CatchupWindow,
		Run: map[string]string{"cluster": h.Cluster}}}
	if len(m.result.Header.Nodes) > len(h.Members) {
		m.result.Header.Founders = h.Members
	}
	m.nodes = make([]*node, paxos.MaxAddress+1)
	m.lookaheads = make([]*lookahead, paxos.MaxAddress+1)
	for _, a := range m.result.Header.Nodes {
		lifetimes := all.lifetimes[a]
		m.nodes[a] = &node{replayer: replayer{config: &m.config, self: a, initial: all.initial}, lifetimes: lifetimes}
		m.lookaheads[a] = &lookahead{self: a, lifetimes: lifetimes, expected: map[key]int{}}
		if len(lifetimes) > 0 && (m.epoch.IsZero() || lifetimes[0].started.Before(m.epoch)) {
			m.epoch = lifetimes[0].started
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
	restored, err := startingFrom(h.Initial, machine)
	if err != nil {
		if missing := checkWrappersFor(headersOf(h.Initial), machine); missing != nil {
			return nil, missing
		}
		return nil, fmt.Errorf("cannot restore the initial snapshot of state machine %q: %w", h.Machine, err)
	}
	return restored, nil
}

// startingFrom returns a constructor of state machines that are restored from a snapshot.
func startingFrom(snapshot string, newMachine func() paxos.Machine) (func() paxos.Machine, error) {
	if err := newMachine().Restore(snapshot); err != nil {
		return nil, err
	}
	return func() paxos.Machine {
		m := newMachine()
		_ = m.Restore(snapshot) // succeeded above
		return m
	}, nil
}

func (m *merger) close() {
	for _, a := range m.result.Header.Nodes {
		for _, r := range []*journal.Reader{m.nodes[a].reader, m.lookaheads[a].reader} {
			if r != nil {
				_ = r.Close()
			}
		}
	}
}

// run merges events until none can come next, or one is a violation.
func (m *merger) run() error {
	defer m.finish()
	for m.result.Wrong == nil {
		n, err := m.nextNode()
		if err != nil {
			return err
		}
		if n == nil {
			return m.explainDeadEnd()
		}
		if err := m.mergeEvent(n); err != nil {
			return err
		}
		if m.events++; m.Progress != nil && m.events%(1<<14) == 0 {
			m.Progress(m.events)
		}
	}
	return nil
}

// nextNode returns the node with the earliest event that can come next, or nil.
func (m *merger) nextNode() (earliest *node, err error) {
	var at time.Duration
	for _, a := range m.result.Header.Nodes {
		n := m.nodes[a]
		e, err := n.peek()
		if err != nil {
			return nil, err
		}
		if e == nil {
			continue
		}
		if e.Message != nil && len(m.flights[e.key]) == 0 {
			continue // The message is not sent yet.
		}
		if t := m.eventTime(n, e); earliest == nil || t < at {
			earliest, at = n, t
		}
	}
	return earliest, nil
}

// eventTime returns when an event happens.
func (m *merger) eventTime(n *node, e *event) time.Duration {
	if e.end != nil {
		return m.now
	}
	return e.At.Sub(m.epoch) + n.clockCorrection
}

// mergeEvent adds the next event of a node to the trace. An impossible event becomes Result.Wrong.
func (m *merger) mergeEvent(n *node) error {
	e := n.next[0]
	n.next = n.next[1:]
	if e.end != nil {
		m.endLifetime(n, e.end) // the event is no step, but the end of a lifetime
		return nil
	}
	var sent flight
	if e.Message != nil {
		sent = m.flights.receive(e.key)
		m.arrived[m.result.Steps%len(m.arrived)] = e.key
		// Advance the receiver's clock, so that no message arrives before it was sent.
		n.clockCorrection = max(n.clockCorrection, sent.at-e.At.Sub(m.epoch))
		n.heardFrom[e.From] = max(n.heardFrom[e.From], sent.lifetimeIndex)
		m.lookaheads[n.self].pending--
	}
	m.now = max(m.now, m.eventTime(n, &e))
	if e.IsCall() {
		m.clients.recordCall(n.self, &e.Record, m.now)
		return nil
	}
	// The node starts on another disk than it had before.
	if e.Durable != nil && n.disk.Disk != 0 && e.Durable.Disk != n.disk.Disk {
		m.trace.Wipe(m.now, n.self)
	}
	cause, err := n.step(&e.Record, &m.out)
	if err != nil && e.otherRoles != "" {
		return rolesChanged(e.otherRoles)
	}
	if err != nil {
		if err := n.checkWrappers(&e.Record); err != nil {
			return fmt.Errorf("%s: %w", n.path, err)
		}
		if e.Message != nil {
			m.flights.send(e.key, sent) // the trace ends before this step, so the message stays in flight
		}
		m.reportViolation(n.self, &e, err)
		return nil
	}
	postponesCheckpoint := cause.Action == "ReplicaWriteCheckpoint" && len(m.out.Writes) == 0
	if cause.Action == "" || postponesCheckpoint {
		return nil // not a step: a trace omits the timer of a checkpoint that waits for more bytes
	}
	cause.ID = sent.id
	m.trace.Step(m.now, n.node, cause, &m.out, m.lastID+1, len(m.out.Messages))
	m.result.Steps++
	m.clients.recordStep(n.node, &m.out, m.now)
	return m.sendMessages()
}

// sendMessages puts the messages of a step in flight. It records as lost those that will not be
// received. The receiver's lookahead knows that: claim reserves a later receipt, if there is one.
func (m *merger) sendMessages() error {
	for i := range m.out.Messages {
		m.lastID++
		e := &m.out.Messages[i]
		receiver := m.lookaheads[e.To]
		if receiver == nil {
			return fmt.Errorf("the journal of %v is missing, but %v sent messages to it", e.To, e.From)
		}
		if err := receiver.fill(); err != nil {
			return err
		}
		if m.result.Header.IsCopied(e) {
			if err := m.sendCopies(*e); err != nil {
				return err
			}
		}
		if k := m.keyOf(e); receiver.claim(k) {
			m.flights.send(k, flight{m.lastID, m.now, m.nodes[e.From].lifetimeIndex})
			// A restarted node repeats an Accept from the report of a peer, perhaps long after the
			// leader has last sent it.
			for _, isAccept := e.Message.(paxos.Accept); isAccept && receiver.claim(k); {
				m.trace.Duplicate(m.now, m.lastID)
				m.flights.send(k, flight{m.lastID, m.now, m.nodes[e.From].lifetimeIndex})
			}
		} else {
			m.trace.Lose(m.now, m.lastID, "never arrived")
			m.lost[m.lastID%uint64(len(m.lost))] = *e
		}
	}
	return nil
}

// sendCopies puts in flight the copies of the last message that learners (nodes that follow the log
// without voting) will receive. The sender's journal does not say who the learners are. So any node
// counts as one, unless the step sends it such a message anyway.
func (m *merger) sendCopies(e paxos.Envelope) error {
	for _, e.To = range m.result.Header.Nodes {
		if slices.Contains(m.out.Messages, e) {
			continue
		}
		receiver := m.lookaheads[e.To]
		if err := receiver.fill(); err != nil {
			return err
		}
		if k := m.keyOf(&e); receiver.claim(k) {
			m.trace.Duplicate(m.now, m.lastID)
			m.flights.send(k, flight{m.lastID, m.now, m.nodes[e.From].lifetimeIndex})
		}
	}
	return nil
}

func (m *merger) keyOf(e *paxos.Envelope) key {
	m.scratch = wire.AppendMessage(m.scratch[:0], e.Message)
	return keyOf(e.From, e.To, m.scratch)
}

// endLifetime crashes a node. The messages that its undone steps received are lost.
func (m *merger) endLifetime(n *node, e *lifetimeEnd) {
	ahead := m.lookaheads[n.self]
	for i := range e.lost {
		r := &e.lost[i]
		if r.Message == nil {
			continue
		}
		ahead.pending--
		if k := keyOf(r.From, n.self, r.Message); len(m.flights[k]) > 0 {
			m.trace.Lose(m.now, m.flights.receive(k).id, "crashed")
		} else {
			ahead.claim(k) // the step that sends it is not merged yet
		}
	}
	for i := range e.unsent {
		m.unsent[m.keyOf(&e.unsent[i])] = true
	}
	n.lifetimeIndex++
	m.result.Undone += len(e.lost)
	if e.crash {
		m.result.Crashes++
		m.trace.Crash(m.now, n.self, fmt.Sprintf("with %d steps that were not on disk", len(e.lost)))
		n.node = nil
	}
}

// finish completes the trace and the Result.
func (m *merger) finish() {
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
		m.result.Ignored = append(m.result.Ignored, m.nodes[a].ignored...)
		if n := m.nodes[a].node; n != nil && n.Replica != nil {
			r := n.Replica
			state := paxos.State{Machine: r.Machine.Snapshot(), Sessions: r.Sessions, Voters: r.Voters}
			m.result.Replicas = append(m.result.Replicas, Replica{a, r.Slot, state})
		}
	}
	m.result.Replicas = m.result.Replicas.onlyMembers()
	m.result.ComparedSlot, m.result.Compared, m.result.Diverged = m.clients.compareChecksums()
}
