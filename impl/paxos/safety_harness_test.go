package paxos_test

import (
	"slices"
	"testing"

	"multipaxos/impl/paxos"
)

// A historyMachine's state, and each of its outputs, lists all inputs so far.
type historyMachine struct{ history string }

func (m *historyMachine) Apply(input string) string {
	m.history += input + ";"
	return m.history
}

func (m *historyMachine) Snapshot() string { return m.history }

func (m *historyMachine) Restore(snapshot string) error {
	m.history = snapshot
	return nil
}

// A directedRun is a correct, deterministic driver of real nodes. Writes are durable at once, messages
// arrive in order unless they are held, and timers with a delay fire only on request.
type directedRun struct {
	t        *testing.T
	config   paxos.Config
	nodes    [paxos.MaxAddress + 1]*directedNode
	lastDisk paxos.DiskID
	queue    []paxos.Envelope
	hold     func(paxos.Envelope) bool // selects messages to withhold; may be nil
	held     []paxos.Envelope          // lost, unless the test delivers them
}

type directedNode struct {
	*paxos.Node
	disk    paxos.Durable
	alarms  []paxos.Alarm
	answers []paxos.Answer
}

func directedConfig(members ...paxos.Address) paxos.Config {
	return paxos.Config{
		ID:              1,
		Members:         members,
		NewMachine:      func() paxos.Machine { return new(historyMachine) },
		CheckpointEvery: 1,
		Alpha:           4,
	}
}

// newDirectedRun returns a cluster in which N1 leads and all members vote.
func newDirectedRun(t *testing.T, config paxos.Config) *directedRun {
	s := newQuorumRun(t, config)
	for _, a := range config.Members[config.Quorum():] {
		s.join(a)
	}
	return s
}

// newQuorumRun returns a cluster in which N1 leads and only a majority has started.
func newQuorumRun(t *testing.T, config paxos.Config) *directedRun {
	if err := config.Validate(); err != nil {
		t.Fatal(err)
	}
	s := &directedRun{t: t, config: config}
	for _, a := range config.Members[:config.Quorum()] {
		s.start(a, s.newDisk(), a == 1)
		s.retryJoin(a)
	}
	s.campaign(1)
	return s
}

func (s *directedRun) newDisk() paxos.Durable {
	s.lastDisk++
	return paxos.Durable{Disk: s.lastDisk}
}

// start crashes node a, if it runs, and starts it from disk.
func (s *directedRun) start(a paxos.Address, disk paxos.Durable, seed bool) {
	s.nodes[a] = &directedNode{disk: disk}
	s.run(a, func(n *directedNode, out *paxos.Out) { n.Node = paxos.NewNode(&s.config, a, disk.Clone(), seed, out) })
}

func (s *directedRun) restart(a paxos.Address) { s.start(a, s.nodes[a].disk, false) }

// rotateLog replaces the log of a with a new segment that starts from Node.Durable.
func (s *directedRun) rotateLog(a paxos.Address) { s.nodes[a].disk = s.nodes[a].Durable() }

// join starts a on a new disk, and lets it catch up and ask for a vote.
func (s *directedRun) join(a paxos.Address) {
	s.start(a, s.newDisk(), false)
	s.retryJoin(a)
	s.catchUp(a)
}

func (s *directedRun) retryJoin(a paxos.Address) {
	for range s.config.Members {
		s.fire(a, paxos.Retransmit)
	}
}

func (s *directedRun) catchUp(a paxos.Address) {
	s.fire(1, paxos.Heartbeat)
	for range 3 { // a snapshot, the decisions after it, and a vote
		s.fire(a, paxos.CatchupTimeout)
	}
}

// step takes one step of a, and carries out its effects.
func (s *directedRun) step(a paxos.Address, action func(*directedNode, *paxos.Out)) {
	n := s.nodes[a]
	var out paxos.Out
	action(n, &out)
	for _, w := range out.Writes {
		n.disk.Apply(w)
	}
	s.queue = append(s.queue, out.Messages...)
	n.answers = append(n.answers, out.Answers...)
	for _, alarm := range out.Alarms {
		if alarm.After > 0 {
			n.alarms = append(n.alarms, alarm)
			continue
		}
		s.step(a, func(n *directedNode, out *paxos.Out) { n.Fire(alarm.Timer, out) })
	}
}

// run takes one step of a, and delivers all messages that result.
func (s *directedRun) run(a paxos.Address, action func(*directedNode, *paxos.Out)) {
	s.step(a, action)
	s.deliver()
}

// deliver adds messages to the queue, and drains it.
func (s *directedRun) deliver(messages ...paxos.Envelope) {
	s.queue = append(s.queue, messages...)
	for len(s.queue) > 0 {
		e := s.queue[0]
		s.queue = s.queue[1:]
		if s.nodes[e.To] == nil || s.hold != nil && s.hold(e) {
			s.held = append(s.held, e)
			continue
		}
		s.step(e.To, func(n *directedNode, out *paxos.Out) {
			if err := n.Receive(e, out); err != nil && e.Config == s.config.ID {
				s.t.Fatal(err)
			}
		})
	}
}

// partition holds the messages between side and the other nodes, and drops those held earlier.
func (s *directedRun) partition(side ...paxos.Address) {
	s.held = nil
	s.hold = func(e paxos.Envelope) bool { return slices.Contains(side, e.From) != slices.Contains(side, e.To) }
}

func (s *directedRun) heal() { s.hold = nil }

// fire fires the pending timers of one kind at a.
func (s *directedRun) fire(a paxos.Address, kind paxos.TimerKind) {
	n := s.nodes[a]
	pending := n.alarms
	n.alarms = nil
	for _, alarm := range pending {
		if alarm.Timer.Kind != kind {
			n.alarms = append(n.alarms, alarm)
			continue
		}
		s.run(a, func(n *directedNode, out *paxos.Out) { n.Fire(alarm.Timer, out) })
	}
}

func (s *directedRun) campaign(a paxos.Address) {
	s.run(a, func(n *directedNode, out *paxos.Out) { n.Campaign(out) })
}

func (s *directedRun) invoke(a paxos.Address, client paxos.ClientID, seq uint64, input string) {
	s.run(a, func(n *directedNode, out *paxos.Out) { n.Invoke(client, seq, input, out) })
}

func (s *directedRun) remove(a, member paxos.Address) {
	s.run(a, func(n *directedNode, out *paxos.Out) { n.Remove(member, out) })
}

// compact writes a checkpoint of a, and discards all slots before it.
func (s *directedRun) compact(a paxos.Address) {
	snapshot := s.nodes[a].Snapshot()
	s.run(a, func(n *directedNode, out *paxos.Out) { n.Compact(snapshot.Slot, 0, snapshot.State(), out) })
}

func (s *directedRun) wantHistory(a paxos.Address, want string) {
	s.t.Helper()
	if got := s.nodes[a].Replica.Machine.Snapshot(); got != want {
		s.t.Fatalf("%v executed %q, want %q", a, got, want)
	}
}

// wantMembers checks the membership at N1 once all changes that it knows have taken effect.
func (s *directedRun) wantMembers(want ...paxos.Address) {
	s.t.Helper()
	r := s.nodes[1].Replica
	if got := r.Voters.Members(r.Slot + s.config.Alpha); got != paxos.AddressesOf(want...) {
		s.t.Fatalf("members are %v, want %v", got, want)
	}
}
