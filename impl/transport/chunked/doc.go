// Package chunked sends a large snapshot from one member to another in chunks. The receiver
// requests only lost chunks again, and a transfer resumes after a broken connection.
//
// A node brings a peer up to date with a Welcome, which holds the whole state. The state machine's
// snapshot in it may be large, so it travels separately, from file to file. The sender keeps the
// Welcome and offers it:
//
//	sender    Offer  the Welcome without the snapshot, and the snapshot's size and checksum
//	receiver  Want   a request for the chunk at an offset; up to Ahead are in flight
//	sender    Piece  the chunk
//
// The receiver fits the length of the chunks to the link, so that a slower link only makes the
// transfer slower. It repeats its requests when no chunk arrives for a moment. The sender must
// ignore those whose chunks are still in flight, and say so; see [Receiver.KeepWaiting].
//
// When the receiver has all chunks, its node gets the Welcome as if it had just arrived. To the
// nodes this is a network that may lose, duplicate and delay a Welcome, but never changes one;
// spec/Transfer.tla shows it.
//
// Slot, size and checksum identify a snapshot. While chunks arrive, the receiver ignores other
// offers. After [Patience] without a chunk, it resumes with the next offer of the same snapshot,
// from any member. After three times as long, or if it has no chunk yet, it starts over with any
// offer. So a transfer succeeds once a connection lasts, however many snapshots are offered. A
// caller that knows the sender to be gone can end the wait with [Receiver.GiveUpSender].
//
// The package has no goroutine, clock or I/O. Package member sends the messages and supplies the
// time.
package chunked
