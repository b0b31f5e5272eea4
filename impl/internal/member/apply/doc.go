// Package apply runs the application's state machine, so that a slow call to it delays neither
// heartbeats nor votes.
//
// Guarantees: the state machine sees only decided batches, in slot order, and one call at a time.
// Each instance is closed once, after all its views, and gets no other call once the next one has
// been created. A panic in Apply or Read is contained and counted. A store is committed only
// between batches, and has views only of committed states.
//
// The caller must pass each Paxos message to [Applier.Withholds] first, and must run each [Job],
// in any goroutine, and then return it to [Applier.FinishJob].
package apply
