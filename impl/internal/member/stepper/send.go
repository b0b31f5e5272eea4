package stepper

import (
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// A member's frames for peers, its responses to clients, and the results of its administrative
// calls all leave through this file. Two other outputs do not. A backup holds chosen commands, and
// reports no write. The status does report votes, so the event loop publishes it only while the
// log is synced.
//
// Invariant: whatever may report a write passes assertSynced as it leaves. A component that sends
// too early therefore stops the member, and cannot break a promise. An error reports no write, and
// need not wait.

// Exits says where output waits, and where it goes.
type Exits struct {
	// Frames holds the messages for peers. Its Flush passes each frame to [Stepper.Send].
	Frames interface{ Flush() }
	// Responses holds the responses to clients. Its Flush passes each to [Stepper.Respond].
	Responses *call.ResponseQueue

	// Send and Respond reach the peers and the clients. No component has them.
	Send    func(to paxos.NodeID, frame []byte, bulk bool) bool
	Respond func(*call.Call, call.Response)
}

// Connect must be called before Start.
func (s *Stepper) Connect(exits Exits) { s.exits = exits }

// assertSynced stops the member if it is about to send output that may depend on an unsynced write.
func (s *Stepper) assertSynced() (ok bool) {
	if !s.IsSynced() {
		s.Fail(base.BrokenInvariant("output would leave before the log is synced"))
	}
	return s.err == nil
}

// Send hands a frame to the network, and reports whether the network took it.
func (s *Stepper) Send(to paxos.NodeID, frame []byte, bulk bool) bool {
	return s.assertSynced() && s.exits.Send(to, frame, bulk)
}

// Respond delivers a response to a local client, and records it.
func (s *Stepper) Respond(c *call.Call, r call.Response) {
	if r.Err == nil && !s.assertSynced() {
		r = call.Response{Err: base.OutcomeUnknown(s.err)}
	}
	if r.Err == nil {
		s.journal.Responded(s.env.Now, journal.Response{Number: c.RecordedAs, Session: c.Command.Session,
			Seq: c.Command.Seq, Status: uint8(r.Answer.Status), Output: r.Answer.Output})
	}
	s.exits.Respond(c, r)
}

// RecordCall adds a client's command or query to the journal, so that a checker can judge its
// response.
func (s *Stepper) RecordCall(c *call.Call) {
	c.RecordedAs = s.journal.Called(s.env.Now, journal.Call{RequestID: c.ID, Query: c.Query, Input: c.Command.Input})
}

// Complete passes the result of an administrative call to deliver. A success waits for the turn's
// writes, and becomes an error if the member stops first.
func (s *Stepper) Complete(deliver func(error), err error) {
	if err != nil {
		deliver(err)
	} else {
		s.results = append(s.results, deliver)
	}
}

// SendToSelf queues a message of the node to itself, so that steps do not nest. Such a message may
// be handled before the fsync, except for a vote. The node's own vote could complete a quorum, and
// the state machine would apply a command that a crash can still undo. So Sync returns that vote.
func (s *Stepper) SendToSelf(message paxos.Message) {
	if !s.gate.HoldOwnVote(message) {
		s.toSelf = append(s.toSelf, message)
	}
}

// HasMessageToSelf reports whether TakeMessageToSelf may be called.
func (s *Stepper) HasMessageToSelf() bool { return len(s.toSelf) > 0 }

// TakeMessageToSelf returns the oldest queued message of the node to itself.
func (s *Stepper) TakeMessageToSelf() paxos.Message {
	message := s.toSelf[s.toSelfNext]
	if s.toSelfNext++; s.toSelfNext == len(s.toSelf) {
		clear(s.toSelf)
		s.toSelf, s.toSelfNext = s.toSelf[:0], 0
	}
	return message
}

// EndTurn follows Sync, and sends the turn's output. With keepFrames, only the responses and the
// results leave, so that the queued messages can share their frames with those of the next turn.
func (s *Stepper) EndTurn(keepFrames bool) {
	s.flushJournal()
	if !s.assertSynced() {
		return
	}
	s.journal.Synced(s.env.Now)
	if !keepFrames {
		s.exits.Frames.Flush()
	}
	s.flushResponses()
}

// Flush sends all queued output before the turn ends. The log must be synced.
func (s *Stepper) Flush() {
	s.FlushFrames()
	s.flushResponses()
}

// FlushFrames is like Flush, but leaves the responses and the results queued.
func (s *Stepper) FlushFrames() {
	s.flushJournal()
	if s.assertSynced() {
		s.exits.Frames.Flush()
	}
}

func (s *Stepper) flushResponses() {
	if s.assertSynced() {
		s.exits.Responses.Flush()
		s.deliverResults(nil)
	}
}

// FailOutput replaces the queued responses and results by an error. Their writes may never be
// synced.
func (s *Stepper) FailOutput(cause error) {
	s.exits.Responses.FailAll(cause)
	s.deliverResults(base.OutcomeUnknown(cause))
}

func (s *Stepper) deliverResults(err error) {
	for _, deliver := range s.results {
		deliver(err)
	}
	s.results = nil
}
