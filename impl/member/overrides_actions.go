package member

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file has all that the tables of overrides.go do besides withholding.

// These methods run before the condition of their row.

func (m *core) observeSender(in *peermsg.Part) { m.identity.ObservePart(in, m.node.Replica) }

func (m *core) observeEmptySender(in *peermsg.Part) {
	if in.Stamp.State == peermsg.StampEmpty {
		m.withdrawIfBarred(in.From)
	}
}

func (m *core) observeCatchUpRequest(e paxos.Envelope)  { m.referrer.Observe(m.node, e.From, e.Message) }
func (m *core) observeSnapshotRequest(e paxos.Envelope) { m.sender.ObserveRequest(e.From, e.Message) }
func (m *core) checkOversizedFrame(e paxos.Envelope)    { m.oversized.CheckTransfer(e.From) }
func (m *core) checkLinkToLeader(paxos.Envelope)        { m.bulk.CheckLinkToLeader(m.node.Replica) }
func (m *core) measureBulkProgress(paxos.Timer)         { m.bulk.Measure(m.node) }

func (m *core) observeProposal(p paxos.Propose) {
	if m.applier.Holds(p.Slot) {
		m.proposes.Observe(p.Proposal)
	}
}

// These methods run if their row withholds.

func (m *core) rejectStranger(in *peermsg.Part) {
	m.identity.Reject(in, m.node.Replica)
	m.roster.GreetStranger(in.From)
	// No other ping may reach a learner, whose response would show that it has been upgraded.
	if implements[*peermsg.Greeting](in.Message) && m.identity.IsOutdated(in.From) {
		m.outbox.PingBulk(in.From)
	}
}

func (m *core) warnOfRemovedNode(in *peermsg.Part) {
	m.env.Log.Warn("a node that is marked as removed asks to join: stop it", "peer", applicantIn(in).String())
}

func (m *core) pingSender(e paxos.Envelope)         { m.outbox.PingBulk(e.From) }
func (m *core) keepHighestPrepare(e paxos.Envelope) { m.recoverer.KeepPrepare(e.From, e.Message) }
func (m *core) recordRuledOut(paxos.Envelope)       { m.recoverer.RecordDrop() }
func (m *core) repeatOffer(e paxos.Envelope)        { m.sender.RepeatOffer(e.From) }
func (m *core) keepTold(e paxos.Envelope)           { m.reads.KeepResponse(e.From, e.Message.(paxos.Told)) }
func (m *core) askLater(e paxos.Envelope)           { m.hedger.AskLater(e.To) }
func (m *core) exportStore(e paxos.Envelope)        { m.sender.Export(e.To, e.Message.(paxos.Welcome)) }
func (m *core) offerInChunks(e paxos.Envelope)      { m.sender.Offer(e.To, e.Message.(paxos.Welcome)) }

func (m *core) fireAfterJob(t paxos.Timer)         { m.applier.DeferTimer(t) }
func (m *core) postponeCheckpoint(t paxos.Timer)   { m.checkpoints.Postpone(t) }
func (m *core) restartFollowTimeout(t paxos.Timer) { m.timers.Schedule(paxos.FollowInterval, t) }
