package member

import (
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/paxos"
)

// All output of the core leaves through this file: frames, responses to clients, and the results
// of administrative calls. No component holds the network's Send, or a caller's channel. Only a
// backup goes from its job straight to its caller: it holds chosen commands, and reports no write.
//
// Invariant: whatever may report a write passes assertSynced as it leaves. A component that sends
// too early therefore stops the member, and cannot break a promise. An error reports no write, and
// need not wait.

// isSynced reports whether output may leave.
func (m *core) isSynced() bool { return m.gate.IsOpen() && m.wal.Unsynced() == 0 }

// assertSynced stops the member if it is about to send output that may depend on an unsynced write.
func (m *core) assertSynced() (ok bool) {
	if !m.isSynced() {
		m.fail(brokenInvariant("output would leave before the log is synced"))
	}
	return m.fatal == nil
}

// frameExit is the network as the outbox gets it.
type frameExit struct{ core *core }

func (e frameExit) Send(to paxos.NodeID, frame []byte, bulk bool) bool {
	return e.core.assertSynced() && e.core.network.Send(to, frame, bulk)
}

// respond delivers a response to a local client, and records it.
func (m *core) respond(c *call.Call, r call.Response) {
	if r.Err == nil && !m.assertSynced() {
		r = call.Response{Err: base.OutcomeUnknown(m.fatal)}
	}
	if r.Err == nil {
		m.recordResponse(c, r)
	}
	m.driver.respond(c, r)
}

// complete passes the result of an administrative call to deliver. A success waits for the turn's
// writes, and becomes an error if the member stops first.
func (m *core) complete(deliver func(error), err error) {
	if err != nil {
		deliver(err)
	} else {
		m.successes = append(m.successes, deliver)
	}
}

// flushOutput sends all queued frames, responses and results.
func (m *core) flushOutput() {
	if m.assertSynced() {
		m.outbox.Flush()
		m.flushResponses()
	}
}

// flushResponses sends what local callers wait for.
func (m *core) flushResponses() {
	if m.assertSynced() {
		m.responses.Flush()
		m.deliverSuccesses(nil)
	}
}

// failOutput replaces the queued responses and results by an error. Their writes may never be
// synced.
func (m *core) failOutput(cause error) {
	m.responses.FailAll(cause)
	m.deliverSuccesses(base.OutcomeUnknown(cause))
}

func (m *core) deliverSuccesses(err error) {
	for _, deliver := range m.successes {
		deliver(err)
	}
	m.successes = nil
}
