// Package leadership decides who should lead, and moves leadership there: on request, to a member
// of higher priority, or away from a leader whose disk, link or state machine is much slower than a
// follower's. [Chooser] has the rule, and [Transferer] carries it out.
//
// Guarantees: a transfer only delays proposals and starts elections, so no outcome affects safety.
// A member that is known to lag, to have no vote or to be quarantined is not asked to lead. Once
// faults and requests end, the eligible member with the highest priority leads after at most two
// transfers.
//
// A leader that shuts down, is quarantined, is being removed or has a stuck state machine passes
// leadership on by the same ranking. Like any requested transfer, that overrides the priorities.
//
// It needs to know who leads (package leader) and what the peers report (package peers).
package leadership
