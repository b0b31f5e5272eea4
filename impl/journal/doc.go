// Package journal records the inputs of a node's roles, so that a real run can be checked like a
// simulated one.
//
// Roles are pure: the inputs of a node determine its effects. So a journal holds the inputs of each
// step (the disk that the node started from, messages, alarms, clients' commands) and a checksum of
// its effects. Package checker/merge gives the inputs to the roles once more, compares the
// checksums, and puts the steps of all nodes into one trace.
//
// # Recording
//
// Each life of a node, from start to end, has a [Recorder] with a file of its own. The node's
// driver calls it like this:
//
//	for each input of a batch:     take the step, then call Started, Received, Fired, Invoked, Cancelled,
//	                               BeganRead, Removed or Written
//	before its messages leave:     Flush, then write the disk and sync it, then Synced
//
// A journal also holds the calls of the node's clients and their responses (Called, Responded), from
// which package merge derives a history.
//
// Flush comes before the disk is written, so the journal knows every step that the disk may hold.
// Flush does not sync: after kill -9 the journal is whole, but a power failure may take its end.
// Refused inputs (Receive returns an error, Fire false) are no steps, and are not recorded.
//
// Recording never harms the node: when the file has reached its limit or cannot be written,
// recording ends, and the last record says so if possible. A nil Recorder records nothing.
//
// # Format
//
// A file begins with the line "multipaxos journal 1". Blocks follow, one for each Flush: the length
// of the content and its CRC32C, four bytes each, the low one first, then the content. The first
// block is the [Header]; the others hold records, one after another. A record is its kind, the time
// since the record before it, and its fields, in the encoding of package wire. An incomplete block
// at the end of the file was never flushed, and is no part of the journal.
//
// The header begins with the version of package wire. Journals of versions before 3 can be read,
// but not replayed: their messages do not say which disk votes. The header also has the number of
// the life, as a node's clock may be put back between two lives. Journals of 02fc80b and earlier
// programs lack it.
package journal
