package stepper

import (
	"fmt"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/server/outputgate"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// A Stepper owns a member's Paxos node, its write-ahead log, and the exits of its output.
//
// A method that takes a step returns the step's effects, whose writes are already appended. The
// caller queues the messages and the answers, and sets the alarms. The effects are valid until the
// next step or Sync. They are nil if there was no step, and empty if the member has failed.
type Stepper struct {
	env    *base.Env
	config Config
	exits  Exits

	node    *paxos.Node
	out     paxos.Out // the effects of the last step
	log     *disk.Log
	journal *journal.Recorder // nil records nothing
	gate    outputgate.Gate
	err     error // stops the member; no write is appended and no output leaves once it is set

	toSelf     []paxos.Message // the node's messages to itself
	toSelfNext int             // index of the first one that has not been taken
	results    []func(error)   // see Complete
}

// Config is what a Stepper needs besides its files.
type Config struct {
	Node  *paxos.Config
	Clock func() time.Time // measures durations within a turn

	// MachineErr returns why the state machine has failed, which it may do within a step.
	MachineErr func() error
	// CheckSnapshots returns an error if a write refers to a snapshot that could not be stored.
	CheckSnapshots func([]paxos.Write) error
	// AfterStep lets the simulator look at the node before the step's writes. It may be nil.
	AfterStep func()
}

// New returns a Stepper that takes over the log and the journal, which may be nil. Call Connect and
// Start next.
func New(env *base.Env, log *disk.Log, journal *journal.Recorder, c Config) *Stepper {
	return &Stepper{env: env, config: c, log: log, journal: journal}
}

// Node returns the node's state, or nil before Start. Bootstrap replaces it.
func (s *Stepper) Node() *base.Node { return (*base.Node)(s.node) }

// Start creates the node from its durable state. It also returns how long the node took to replay
// its log.
func (s *Stepper) Start(d paxos.Durable) (_ *paxos.Out, replayTime time.Duration) {
	start := s.config.Clock()
	s.node = paxos.NewNode(s.config.Node, s.env.Self, d, false, s.newOut())
	replayTime = s.config.Clock().Sub(start)
	s.checkState()
	s.journal.Started(s.env.Now, &d, false, &s.out)
	return s.write(), replayTime
}

// Bootstrap replaces an empty node by a Seed, which creates the cluster. The old node has written
// nothing, so to the protocol the node only starts now, and the journal starts over.
func (s *Stepper) Bootstrap() *paxos.Out {
	s.toSelf, s.toSelfNext = nil, 0
	s.journal.Restart(s.config.Node.Contacts)
	d := s.log.Durable()
	s.node = paxos.NewNode(s.config.Node, s.env.Self, d, true, s.newOut())
	s.checkState()
	s.journal.Started(s.env.Now, &d, true, &s.out)
	return s.write()
}

// Receive steps the node with a message, unless the node rejects it.
func (s *Stepper) Receive(from paxos.NodeID, message paxos.Message) *paxos.Out {
	e := paxos.Envelope{Config: s.config.Node.ID, From: from, To: s.env.Self, Message: message}
	if err := s.node.Receive(e, s.newOut()); err != nil {
		s.env.Log.Warn("message rejected", "from", from.String(), "reason", fmt.Sprintf("%.300v", err))
		return nil
	}
	s.checkState()
	s.journal.Received(s.env.Now, from, message, &s.out)
	return s.write()
}

// Fire steps the node with an expired timer, unless the role that set the timer has stopped.
func (s *Stepper) Fire(t paxos.Timer) *paxos.Out {
	if !s.node.Fire(t, s.newOut()) {
		return nil
	}
	s.journal.Fired(s.env.Now, t, &s.out)
	return s.write()
}

// Invoke steps the node with a client's command.
func (s *Stepper) Invoke(client paxos.ClientID, seq uint64, input string) *paxos.Out {
	s.node.Invoke(client, seq, input, s.newOut())
	s.journal.Invoked(s.env.Now, client, seq, input, &s.out)
	return s.write()
}

// Read begins a quorum read, unless the node has no state or another read in flight.
func (s *Stepper) Read(number uint64) *paxos.Out {
	if !s.node.Read(number, s.newOut()) {
		return nil
	}
	s.journal.BeganRead(s.env.Now, number, &s.out)
	return s.write()
}

// AskAhead sends the Ask of a later read.
func (s *Stepper) AskAhead(number uint64) *paxos.Out {
	s.node.AskAhead(number, s.newOut())
	s.journal.AskedAhead(s.env.Now, number, &s.out)
	return s.write()
}

// Remove proposes the removal of a member.
func (s *Stepper) Remove(a paxos.NodeID) *paxos.Out {
	s.node.Remove(a, s.newOut())
	s.journal.Removed(s.env.Now, a, &s.out)
	return s.write()
}

// Compact makes a stored state the node's checkpoint, and keeps window slots below it. checksum is
// the journal.SumText of the state's snapshot.
func (s *Stepper) Compact(slot, window paxos.Slot, state paxos.State, checksum uint32) *paxos.Out {
	s.node.Compact(slot, window, state, s.newOut())
	s.journal.Compacted(s.env.Now, slot, window, checksum, &s.out)
	return s.write()
}

// The next three methods have no effects, but they change later steps. So a replay needs them too.

// Cancel makes the node stop waiting for a command, which may still be applied.
func (s *Stepper) Cancel(client paxos.ClientID, seq uint64) {
	s.node.Cancel(client, seq)
	s.journal.Cancelled(s.env.Now, client, seq)
}

// DeferVote sets whether a learner refrains from asking for a vote.
func (s *Stepper) DeferVote(deferred bool) {
	s.node.DeferVote = deferred
	s.journal.VoteDeferred(s.env.Now, deferred)
}

// SetContacts sets the peers that an empty node asks to join.
func (s *Stepper) SetContacts(contacts []paxos.NodeID) {
	s.config.Node.Contacts = contacts
	s.journal.ContactsChanged(s.env.Now, contacts)
}

// newOut discards the effects of the last step, and returns the Out for the next.
func (s *Stepper) newOut() *paxos.Out {
	s.out.Reset()
	return &s.out
}

// checkState follows a step that may have run the state machine or stored its snapshot. If that has
// failed, the journal ends before the step, which has no effect and could not be replayed.
func (s *Stepper) checkState() {
	s.Fail(s.config.CheckSnapshots(s.out.Writes))
	if s.Err() != nil {
		s.endJournal()
	}
}

// Fail stops the member at the end of this turn. The first cause wins, and nil is none.
func (s *Stepper) Fail(cause error) {
	if s.err == nil {
		s.err = cause
	}
}

// Err returns why the member must stop, or nil.
func (s *Stepper) Err() error {
	s.Fail(s.config.MachineErr())
	return s.err
}
