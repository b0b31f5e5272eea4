package sim

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// This file has the checks of a probe. A call that does not end is harm, and fails Progress. The
// other checks are rules: the call ends within its bound, the cluster then falls quiet, and a
// leader that serves sends heartbeats.

// isSettled reports whether the cluster is settled, after a leader timeout without faults or work.
func (w *world) isSettled() bool {
	p := w.prober
	s := &p.stage
	return s.For >= paxos.LeaderTimeout && s.Delay <= probe.BoundedDelay && len(s.Cut)+len(s.Flaps) == 0 &&
		w.now-p.lastWork >= paxos.LeaderTimeout && p.arrival <= w.now+s.Delay && w.cluster().IsSettled()
}

// awaitCall runs until the call of the last stage has ended, or has no majority.
//
// A flapping node may take part in an election like any other, and then fail. So its campaign starts
// the call's time again. A ballot that it starts in another way, as by restarting, is no excuse.
func (w *world) awaitCall(wasSettled bool) {
	p, r := w.prober, w.probed
	r.Call = probe.NewCall(w.cluster(), &p.stage, wasSettled)
	start := max(w.now, p.arrival-p.stage.Delay) // earlier messages may be slower
	for r.Majority != 0 && p.caller.open && !w.halted {
		limit := r.Limit()
		if limit < r.Patience() && w.now >= start+limit {
			if w.failCall(CallsKeepBound); w.halted {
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
		r.Update(w.cluster())
	}
}

// failCall reports that the last call is overdue.
func (w *world) failCall(property string) {
	c, r := w.prober.caller, w.probed
	call, cause := "write", ""
	if c.isRead {
		call = "read"
	}
	if r.Outbid {
		cause = "; a failing node keeps campaigning, which is a known defect"
	}
	w.failProbe(property, c, "the %s of client %d at %v has no response after %.1f leader timeouts, "+
		"although the majority %v is connected%s",
		call, c.id, c.node.address, probe.Timeouts(r.Took), w.cluster().Voters(r.Majority), cause)
}

// awaitQuiet runs without clients until no node has written a vote or a ballot for as long as the
// last stage asks. Nodes first finish what they have proposed, which has no bound outside the
// majority.
func (w *world) awaitQuiet() {
	p, call := w.prober, w.probed.Call
	if w.halted || p.stage.For == 0 {
		return
	}
	w.dismissClients(0)
	p.stage.Writer, p.lastWork = 0, w.now
	for start := w.now; !w.halted && w.now < p.lastWork+p.stage.For; {
		if call.Update(w.cluster()); call.Majority == 0 || !w.cluster().OnlyVotersRun() {
			return
		}
		if p.lastWork-start > call.Patience() {
			w.failProbe("FallsQuiet", nil,
				"the cluster still votes or campaigns %.1f leader timeouts after the last call has ended",
				probe.Timeouts(p.lastWork-start))
			return
		}
		w.runUntil(p.lastWork+p.stage.For, nil)
	}
}

const (
	heartbeatInterval = paxos.LeaderTimeout / 2

	// maxUnannounced is how long a leader may serve without a heartbeat: for an interval until its
	// timer fires, and then until idle nodes would give up on it.
	maxUnannounced = heartbeatInterval + paxos.LeaderTimeout
)

// A leaderWatch tracks how long a node has served as leader without a heartbeat. It serves while it
// executes a slot in every heartbeat interval.
type leaderWatch struct {
	slot     paxos.Slot    // its first unexecuted slot
	executed time.Duration // when that last changed
	since    time.Duration
}

// watchStep applies the rules of a probe to the step that n has just taken.
func (w *world) watchStep(n *node) {
	p := w.prober
	l := &p.leaders[n.address]
	for _, write := range w.out.Writes {
		if _, ok := write.(paxos.Checkpointed); !ok {
			p.lastWork = w.now
		}
		if _, ok := write.(paxos.Scouted); ok && p.flaps.isElecting {
			p.flaps.campaignedAt = w.now
		}
	}
	for i := range w.out.Messages {
		if _, ok := w.out.Messages[i].Message.(paxos.Active); ok {
			l.since = w.now
		}
	}

	if n.paxos.Leader == nil || n.paxos.Replica.Slot == l.slot {
		return
	}
	if !n.paxos.Leader.Leads() || w.now-l.executed > heartbeatInterval {
		l.since = w.now
	}
	l.slot, l.executed = n.paxos.Replica.Slot, w.now
	if w.now-l.since > maxUnannounced {
		if !w.drops("SendsHeartbeats") {
			w.setAlarms(n) // early, or the report would take the timers of this step for lost
			w.out.Alarms = nil
		}
		w.failProbe("SendsHeartbeats", nil,
			"%v has led and executed slots for %.1f leader timeouts without a heartbeat",
			n.address, probe.Timeouts(w.now-l.since))
	}
}

// failProbe ends the run, unless that drops the property. c has the open call, or is nil.
func (w *world) failProbe(property string, c *client, format string, args ...any) {
	w.failStuck(property, c, format, args...)
	w.halted = w.halted || !w.drops(property)
}
