// Package roster knows which nodes are running, members or not, and at which addresses. It learns
// that from the greetings that nodes exchange.
//
// Guarantees: a node counts as running for at most 16 leader timeouts after its last greeting. A
// learned address survives a restart. No vote or decision depends on any of this, so a wrong entry
// costs only time.
//
// The caller must pass on the peers' greetings, and call [Roster.Tick] when that is due.
package roster
