// Package leadership moves leadership to another member: on request, or because the leader's disk,
// link or state machine is much slower than a follower's.
//
// Guarantees: a transfer only delays proposals and starts elections, so no outcome affects safety.
// A member that is known to lag, to have no vote or to be quarantined is not asked to lead.
//
// It needs to know who leads (package leader) and what the peers report (package peers).
package leadership
