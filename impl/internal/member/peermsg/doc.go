// Package peermsg declares everything that members send each other besides the messages of package
// paxos, and encodes it. These messages get a client's command to the leader, move snapshots, and
// show which nodes are running.
//
// Members exchange frames. A frame is a version number followed by any number of parts, the last of
// which is the sender's [Stamp]. A part is a Paxos message as package wire encodes it, or a
// [Message] of this package.
//
//	messages.go  the messages
//	entries.go   the control entries, which travel through the replicated log
//	encode.go    their bytes
//	decode.go    the reverse
//	legacy.go    all that is there only because older releases must be able to read a frame
//
// Guarantees: the bytes of a released message never change. Decode returns parts or an error for
// any input, and keeps no reference to it.
//
// No vote or decision depends on a Message arriving: the network may lose, repeat and reorder them.
//
// # Releases
//
// A frame has [Version] if its receiver is known to understand that, from the network or else from
// a [Greeting]. Otherwise it has [OldestVersion]. The table gives the first release that sends each
// message, and the frame version that the message needs. legacy.go says how to add one.
//
//	release  version  messages
//	2        3        Command Response SnapshotOffer ChunkRequest Chunk
//	3        4        VoteDecided LeadRequest Ping PongLatency
//	4        4        PongCondition
//	5        3        Greeting Stamp LogRequest FrameOffer FrameChunkRequest FrameChunk
//	6        3        PongHeld
//	7        3        SnapshotPreparing ChunkInFlight SnapshotWithdrawn
//	10       3        Deadline Cancel
package peermsg
