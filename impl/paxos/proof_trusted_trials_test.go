//go:build proof

package paxos

// This file states the time that a node gives a new ballot, so that an election can end. As in
// proof_trusted_elections_test.go, each rule is about one step of one node.

//proof:progress

// What the running handler has found when it began.
var (
	lastTrial       trial
	lastSilentTicks int
	lastPlan        campaignPlan
)

//proof:before Replica.HandleAccepting
//proof:before Replica.HandleStalled
//proof:before Replica.noteProgress
func noteTrial(r *Replica) {
	lastTrial, lastSilentTicks, lastPlan = r.trial, r.election.silentTicks, r.election.plan
}

//proof:after Replica.HandleAccepting
func afterTrialBegan(r *Replica) {
	was, now := lastTrial.factor, r.trial.factor
	holds("A new ballot must get its whole trial, and no more than the longest.",
		now >= 1 && now <= maxTrialFactor && r.election.plan != planned &&
			silence(r) <= (1-now)*stallTicks && silence(r) >= -longestTrial)
	hasRunOut := was > 0 && lastSilentTicks >= trialTicks
	holds("A trial must be as long as the one before, and longer if that has run out.",
		now == maxTrialFactor || now > was || now == was && !hasRunOut)
	holds("A node that yields must do so for one trial less only when one runs out.",
		lastTrial.yields <= 0 || r.trial.yields == lastTrial.yields && !hasRunOut ||
			r.trial.yields == lastTrial.yields-1 && hasRunOut)
}

//proof:after Replica.HandleStalled
func afterEarlyReport(r *Replica) {
	isEarly := lastTrial.factor > 0 && lastSilentTicks < trialTicks ||
		lastTrial.yields > 0 && lastSilentTicks <= min(lastTrial.factor, maxTrialFactor)*stallTicks
	holds("A node must plan no campaign during a trial, while it yields, or while it is a candidate.",
		!isEarly && !runsPhase1(r.node) || r.election.plan == lastPlan)
}

//proof:after Replica.noteProgress
func afterProgressOnTrial(r *Replica, p Proposal) {
	if p == (Proposal{}) && r.Proposals.Len() > 0 {
		return
	}
	holds("An executed slot must end the silence, for no more than the longest trial.",
		r.election.silentTicks <= 0 && r.election.silentTicks >= -longestTrial && r.election.plan != planned)
	added := (min(max(lastTrial.factor, 1), maxTrialFactor) - 1) * stallTicks
	isLate := added > 0 && lastSilentTicks+added > lastTrial.extraTicks+stallTicks
	isKept := (isLate || lastTrial.keptTicks > 0) && !runsPhase1(r.node)
	holds("A trial must stay in force at a candidate, and for a leader that has needed it.",
		!isKept && !runsPhase1(r.node) || r.trial.factor == lastTrial.factor)
	holds("Progress must renew a trial that is kept.", !isKept || r.trial.keptTicks > 0 && silence(r) <= -added)
}

// afterTickOnTrial states what a FollowTimeout does to the trial.
func afterTickOnTrial(r *Replica) {
	isAlmostOver := lastTrial.factor > 0 && lastTrial.extraTicks <= 0 && r.election.silentTicks == trialTicks-1
	holds("A candidate without a quorum must yield to each other member before its trial runs out.",
		!isAlmostOver || !runsPhase1(r.node) || r.trial.yields >= len(r.members)-1)
	holds("Only a candidate must begin to yield.",
		r.node.Leader != nil && r.node.Leader.Scout != nil || r.trial.yields == lastTrial.yields)
	holds("The ticks that a trial adds must not count as silence.",
		lastTrial.extraTicks <= 0 || r.election.silentTicks == lastSilentTicks)
	holds("A FollowTimeout must use up only one tick of a trial.",
		silence(r) <= lastSilence+1 && r.trial.keptTicks >= lastTrial.keptTicks-1)
}
