package sim

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// This file has the checks of a probe, whose last stage makes one call while its faults stay. If
// the caller is connected to a majority, the call must end. A call that does not end fails
// Progress, in any design of the protocol. The other checks are rules of today's design, which a
// run may switch off (drop): the call ends within the time that the timers allow, the cluster then
// falls quiet, and a leader that serves sends heartbeats.
//
// The probe counts the majority by itself. Only after a check has failed does it ask the protocol
// whether that majority is a quorum. If not, the run breaks the rule ToleratesMinority instead.

// awaitCall runs until the call of the last stage has ended, or has no majority. The call has two
// time limits. After Limit, it breaks the rule CallsKeepBound, and after the longer Patience it
// fails Progress. wasSettled says that the cluster was idle under one leader before the stage.
//
// A flapping node, which fails and returns without end, may take part in an election like any
// other, and then fail. So its campaign starts the call's time again. A ballot that it starts in
// another way, as by restarting, does not. If it still campaigns after the limit, the call fails as
// Outbid.
func (w *world) awaitCall(wasSettled bool) {
	p, r := w.prober, w.prober.result
	r.Call = probe.NewCall(p.cluster(), &p.stage, wasSettled)
	start := max(w.now, w.network.lastArrival-p.stage.Delay) // earlier messages may be slower
	for r.Majority != 0 && p.caller.open && !w.verdict.halted {
		limit := r.Limit()
		if limit < r.Patience() && w.now >= start+limit {
			if w.failCall(CallsKeepBound); w.verdict.halted || r.LacksQuorum {
				return
			}
			limit = r.Patience()
		}
		deadline := max(start, p.flaps.campaignedAt) + limit
		if r.Outbid = p.flaps.campaignedAt > start+limit; r.Outbid || w.now >= deadline {
			w.failCall(Progress)
			return
		}
		w.runUntil(min(deadline, w.now+paxos.LeaderTimeout), p.caller)
		r.Took = w.now - p.began
		r.Update(p.cluster())
	}
}

// failCall reports that the last call is overdue.
func (w *world) failCall(property string) {
	p := w.prober
	c, r := p.caller, p.result
	call, cause := "write", ""
	if c.isRead {
		call = "read"
	}
	if r.LacksQuorum = p.cluster().LacksQuorum(r.Majority); r.LacksQuorum {
		property, cause, r.Outbid = ToleratesMinority, wantsMore, false
	} else if r.Outbid {
		cause = "; a failing node keeps campaigning, which is a known defect"
	}
	w.failProbe(property, c, "the %s of client %d at %v has no response after %.1f leader timeouts, "+
		"although the majority %v is connected%s",
		call, c.id, c.node.address, probe.Timeouts(r.Took), p.cluster().Voters(r.Majority), cause)
}

// awaitQuiet runs without clients until no node has written a vote or a ballot for as long as the
// last stage asks. Nodes first finish what they have proposed. For nodes outside the majority, the
// timers set no limit on that, so the check allows the time Patience.
func (w *world) awaitQuiet() {
	p, call := w.prober, w.prober.result.Call
	if w.verdict.halted || p.stage.For == 0 || p.result.LacksQuorum {
		return
	}
	p.dismissClients(0) // all clients give up
	p.stage.Writer, p.lastWork = 0, w.now
	for start := w.now; !w.verdict.halted && w.now < p.lastWork+p.stage.For; {
		if call.Update(p.cluster()); call.Majority == 0 || !p.cluster().OnlyVotersRun() {
			return
		}
		if p.lastWork-start > call.Patience() {
			property, cause := w.classifyStall("FallsQuiet", call.Majority)
			w.failProbe(property, nil,
				"the cluster still votes or campaigns %.1f leader timeouts after the last call has ended%s",
				probe.Timeouts(p.lastWork-start), cause)
			return
		}
		w.runUntil(p.lastWork+p.stage.For, nil)
	}
}

// checkProbeStep checks, after a step of n, that n does not serve as leader without heartbeats.
func (w *world) checkProbeStep(n *node) {
	unannounced := w.prober.watchStep(n, &w.out)
	if unannounced <= maxUnannounced {
		return
	}
	if !w.verdict.drops("SendsHeartbeats") {
		w.setTimers(n) // early, or the report would take the timers of this step for lost
		w.out.Alarms = nil
	}
	w.failProbe("SendsHeartbeats", nil,
		"%v has led and executed slots for %.1f leader timeouts without a heartbeat",
		n.address, probe.Timeouts(unannounced))
}

// failProbe violates a property, and ends the run unless the run drops the property. c has the open
// call, or is nil.
func (w *world) failProbe(property string, c *client, format string, args ...any) {
	w.failStuck(property, c, format, args...)
	w.verdict.halted = w.verdict.halted || !w.verdict.drops(property)
}
