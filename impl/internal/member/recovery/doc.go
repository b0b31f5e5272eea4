// Package recovery gives a restarted node the votes of its peers, before it joins any quorum.
//
// A node cannot tell whether its data directory is an old copy, which has forgotten votes and
// promises. So it treats every start as one. A forgotten vote mattered only if other members cast
// it too, and they can report it. The recovery has four parts:
//
//	wait.go     The node joins no quorum until all members have answered, or a timeout has passed.
//	            The answer is a short summary of a report, which only names the votes.
//	owed.go     It also waits for the named votes that it lacks, as long as data keeps arriving.
//	votes.go    It handles each reported vote as the Accept that caused it, and sends no response.
//	reports.go  It drops what a reporter would refuse, because a report has no votes for executed
//	            slots, and a promise cannot be handled in that way.
//
// To the protocol, a recovered vote is a late duplicate, and a dropped message is lost. So the
// recovery cannot harm the safety of a cluster without copies. spec/OldCopy.tla models the rule for
// one slot, but not the expiry of a report.
//
// Guarantees: docs/operate/repairs.md says which writes survive an old copy. From the first
// contact with a peer, the node waits at most four leader timeouts for summaries, and a minute for
// named votes. A report stops causing drops when its sender restarts or falls silent, or when the
// node fails to catch up with it.
package recovery
