package member

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file has all that the tables of overrides.go do besides withholding.

// These functions run before the condition of their row.

func observeSender(m *core, in *peermsg.Part) { m.identity.ObservePart(in, m.node.Replica) }

func observeEmptySender(m *core, in *peermsg.Part) {
	if in.Stamp.State == peermsg.StampEmpty {
		m.withdrawIfBarred(in.From)
	}
}

func observeCatchUpRequest(m *core, e paxos.Envelope)  { m.referrer.Observe(m.node, e.From, e.Message) }
func observeSnapshotRequest(m *core, e paxos.Envelope) { m.sender.ObserveRequest(e.From, e.Message) }
func checkOversizedFrame(m *core, e paxos.Envelope)    { m.oversized.CheckTransfer(e.From) }
func checkLinkToLeader(m *core, _ paxos.Envelope)      { m.bulk.CheckLinkToLeader(m.node.Replica) }
func measureBulkProgress(m *core, _ paxos.Timer)       { m.bulk.Measure(m.node) }

func observeProposal(m *core, p paxos.Propose) {
	if m.applier.Holds(p.Slot) {
		m.proposes.Observe(p.Proposal)
	}
}

// These functions run if their row withholds.

func rejectStranger(m *core, in *peermsg.Part) {
	m.identity.Reject(in, m.node.Replica)
	m.roster.GreetStranger(in.From)
	// No other ping may reach a learner, whose response would show that it has been upgraded.
	if implements[*peermsg.Greeting](in.Message) && m.identity.IsOutdated(in.From) {
		m.outbox.PingBulk(in.From)
	}
}

func warnOfRemovedNode(m *core, in *peermsg.Part) {
	m.env.Log.Warn("a node that is marked as removed asks to join: stop it", "peer", applicantIn(in).String())
}

func pingSender(m *core, e paxos.Envelope)         { m.outbox.PingBulk(e.From) }
func keepHighestPrepare(m *core, e paxos.Envelope) { m.recoverer.KeepPrepare(e.From, e.Message) }
func recordRuledOut(m *core, _ paxos.Envelope)     { m.recoverer.RecordDrop() }
func repeatOffer(m *core, e paxos.Envelope)        { m.sender.RepeatOffer(e.From) }
func keepTold(m *core, e paxos.Envelope)           { m.reads.KeepResponse(e.From, e.Message.(paxos.Told)) }
func askLater(m *core, e paxos.Envelope)           { m.hedger.AskLater(e.To) }
func exportStore(m *core, e paxos.Envelope)        { m.sender.Export(e.To, e.Message.(paxos.Welcome)) }
func offerInChunks(m *core, e paxos.Envelope)      { m.sender.Offer(e.To, e.Message.(paxos.Welcome)) }

func fireAfterJob(m *core, t paxos.Timer)         { m.applier.DeferTimer(t) }
func postponeCheckpoint(m *core, t paxos.Timer)   { m.checkpoints.Postpone(t) }
func restartFollowTimeout(m *core, t paxos.Timer) { m.timers.Schedule(paxos.FollowInterval, t) }
