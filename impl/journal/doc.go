// Package journal records the inputs of a node's roles, so that a real run can be replayed and
// checked like a simulated one. A journal is not the write-ahead log: recovery never reads it.
//
// The roles are deterministic: a node's inputs determine its effects. So a journal holds the input
// of each step (the durable state at the start, messages, timers, clients' commands) and a checksum
// of its effects. Package checker/refine/journalmerge replays the inputs, compares the checksums,
// and merges the steps of all nodes into one trace.
//
// # Recording
//
// Each run of a node, from start to exit, has a [Recorder] with its own file. The node's driver
// calls it like this:
//
//	for each input of a batch:     take the step, then call Started, Received, Fired, Invoked,
//	                               Cancelled, BeganRead, AskedAhead, Removed, Written or Compacted
//	before its messages are sent:  Flush, then append to the log and fsync it, then Synced
//
// The exception is a vote for the node's own proposal. Later steps that do not depend on it may
// send their messages before it is synced, and Synced is called once no such vote is left.
//
// A journal also holds the calls of the node's clients and their responses (Called, Responded),
// from which package journalmerge derives a history.
//
// Flush comes before the log is written, so the journal has every step that the log may hold. Flush
// does not fsync: the journal is complete after kill -9, but a power failure may truncate it.
// Rejected inputs (Receive returns an error, or Fire false) are not steps, and are not recorded.
//
// Recording never harms the node: when the file reaches its limit or cannot be written, recording
// stops, and the last record says why if possible. A nil Recorder records nothing.
//
// A Recorder holds a lock (flock) on its file, so that a check can tell that the run is not over.
//
// # Format
//
// A file begins with the line "multipaxos journal 1". Blocks follow, one for each Flush: the length
// of the content and its CRC32C, as little-endian 32-bit integers, then the content. The first
// block is the [Header]; the others hold consecutive records. A record is its kind, the time since
// the previous record, the length of its body, and its fields in the encoding of package wire. An
// incomplete block at the end of the file was never flushed, and is ignored. No block is empty.
//
// The header begins with the version of package wire. It also has the node's boot count, because
// its clock may be set back between two runs.
package journal
