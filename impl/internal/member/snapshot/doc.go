// Package snapshot transfers a large snapshot, in chunks, to a node that is too far behind to catch
// up from the log. Package chunked decides which chunks to request; this one adds the files and
// the messages.
//
// Guarantees: the node sees a snapshot only once all of it has passed its checksum and is stored.
// Neither side holds more than a few chunks of a snapshot file in memory, or reads or writes one in
// the event loop. Neither begins a file for which the disk is known to lack the space. A sender
// withdraws the offers of a file that it cannot read, and asks its caller for a new checkpoint.
//
// A transfer takes at most 1.3 times the snapshot's size divided by the link's rate, plus 1 s. That
// holds if the link is otherwise idle, has a round trip well below 0.2 s, carries at least 100
// kB/s, and has a bandwidth-delay product of at most 8 MB. If the state is in a store, add the time
// to commit and export the state.
//
// TestSnapshotMovesAtTheSpeedOfTheLink in package member prints how long a transfer takes on links
// of several speeds, in virtual time.
//
// The caller must pass each large Welcome to [Sender.Offer] instead of sending it, and each one
// that refers to a store to [Sender.Export].
package snapshot
