// Package roster knows which nodes are running, members or not, and at which addresses. It learns
// that from the greetings that nodes exchange, with their own address and those of the members.
// That is how they find a node that has moved, and how a bootstrap asks who is empty. While a
// learner keeps greeting, the leader sends it a copy of each decision and heartbeat.
//
// Guarantees: a node counts as running for at most 16 leader timeouts after its last greeting. A
// learned address survives a restart. No vote or decision depends on any of this, so a wrong entry
// costs only time.
//
// The caller must pass on the peers' greetings, and call [Roster.Tick] when that is due.
package roster
