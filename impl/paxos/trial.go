package paxos

// This file keeps candidates from preempting each other forever.
//
// Each new ballot gets a trial: a time in which this node does not campaign against it. Stalled
// does not count meanwhile, because it may be about the previous leader. Time is counted in ticks,
// of which a leader timeout has stallTicks; see follow.go. A trial has four states:
//
//	none     factor is 0: progress is prompt
//	running  the ballot still has time
//	run out  silentTicks has reached trialTicks, so an election may replace the ballot
//	kept     keptTicks is above 0: the leader works but is slow, and keeps its longer timeout
//
// The last column of the transitions names the function that makes them:
//
//	state     event                              next state
//	none      a new ballot                       running                   nextTrial
//	running   a new ballot                       running again, as long    nextTrial
//	running   more new ballots than members      running, not restarted    mayStartTrial
//	running   extraTicks, then trialTicks ticks  run out                   ignoresStalled
//	run out   a new ballot                       running, twice as long    nextTrial
//	any       late progress in a longer trial    kept                      trialAfterProgress
//	any       other progress, unless it is kept  none                      trialAfterProgress
//	kept      keepTicks ticks                    running                   watchTrial
//	any       a heartbeat while it is idle       none                      HandleActive
//
// Progress means an executed slot. It does not end the trial at a candidate, and it restarts a kept
// trial. No trial is longer than maxTrialFactor leader timeouts.
//
// Trials grow because the links may be slower than the leader timeout assumes. A leader that needs
// the longer time keeps it. Otherwise an election would follow each round of decisions, and drop
// the commands that wait for the next.
//
// A candidate that got no quorum of promises yields: in the next trials, it lets the others go
// first. It has heard a majority, but may not reach one, and would keep preempting those that do.

// A trial is the time that a new ballot gets. It is zero while progress is prompt.
type trial struct {
	factor     int // its length in leader timeouts
	extraTicks int // ticks that must pass before the usual timeouts begin
	yields     int // for how many more trials this node lets the others campaign first
	keptTicks  int // for how many more ticks progress renews the trial, and does not end it
	restarts   int // how many ballots in a row have restarted the trial before it ran out
}

// maxTrialFactor bounds the wait for a candidate that has died. A ballot needs four message delays
// for its first decision, and as many again for a command that has lost its slot. So this allows
// for delays of one leader timeout.
const maxTrialFactor = 8

// trialTicks is the value of silentTicks at which a trial runs out. That is a tick before this
// Replica stalls, because the others' timers may be that much earlier.
const trialTicks = stallTicks - 1

// keepTicks is how long a trial outlasts the last progress that needed it. Decisions come in bursts,
// so a prompt one says nothing; this covers a command's four messages at the longest delay.
const keepTicks = 4 * stallTicks

// TimeoutFactor returns how many leader timeouts the current ballot gets to show progress. It is
// above 1 only if an earlier ballot has run out of time, and progress has not been prompt since.
func (r *Replica) TimeoutFactor() int { return min(max(r.trial.factor, 1), maxTrialFactor) }

// addedTicks returns by how many ticks the trial exceeds the leader timeout.
func (r *Replica) addedTicks() int { return (r.TimeoutFactor() - 1) * stallTicks }

// mayStartTrial reports whether a new ballot gets a trial of its own. A running trial starts again
// only about once for each member, which is enough for candidates that start together. Without that
// limit, a node that campaigned after each of its crashes could prolong the trial forever. This
// Replica would then never report a stall, and an election may need its report.
func (r *Replica) mayStartTrial() bool {
	return r.trial.restarts <= len(r.peers()) || r.election.silentTicks >= trialTicks
}

// nextTrial returns the trial of a new ballot. Candidates that start together count as one attempt.
func (r *Replica) nextTrial() trial {
	next := trial{factor: r.TimeoutFactor(), yields: r.trial.yields}
	if r.trial.factor > 0 && r.election.silentTicks >= trialTicks {
		next.factor = min(2*next.factor, maxTrialFactor)
		next.yields = max(next.yields-1, 0)
	}
	if r.election.silentTicks < trialTicks {
		next.restarts = r.trial.restarts + 1
	}
	next.extraTicks = (next.factor - 1) * stallTicks
	return next
}

// trialAfterProgress returns what a sign of progress leaves of the trial.
func (r *Replica) trialAfterProgress() trial {
	t := r.trial
	if r.isCandidate() {
		return t // the progress is that of an earlier ballot
	}
	wasLate := r.election.silentTicks+r.addedTicks() >= t.extraTicks+stallTicks // by the usual timeout
	if t.factor > 1 && wasLate {
		t.keptTicks = keepTicks
	}
	if t.keptTicks == 0 {
		return trial{}
	}
	return trial{factor: t.factor, keptTicks: t.keptTicks}
}

// isCandidate reports whether this node runs phase 1, and has promised no higher ballot.
func (r *Replica) isCandidate() bool {
	l := r.node.Leader
	return l != nil && l.Scout != nil && !l.BallotNum.Less(r.node.Acceptor.BallotNum)
}

// ignoresStalled reports whether it is too early for this node to replace the ballot on trial. One
// that yields waits twice as long.
func (r *Replica) ignoresStalled() bool {
	if r.isCandidate() {
		return true // to campaign again would only take its route back from a relay
	}
	if r.trial.yields > 0 {
		return r.election.silentTicks < trialTicks+r.TimeoutFactor()*stallTicks
	}
	return r.trial.factor > 0 && r.election.silentTicks < trialTicks
}

// watchTrial counts a tick. If the node's own phase 1 has not ended in time, it yields for one trial
// of each member. It looks a tick before the trial runs out, when nobody has replaced the ballot yet.
func (r *Replica) watchTrial() {
	r.trial.keptTicks = max(r.trial.keptTicks-1, 0)
	if l := r.node.Leader; l != nil && l.Scout != nil && r.trial.factor > 0 && r.election.silentTicks == trialTicks-1 {
		r.trial.yields = len(r.peers())
	}
}
