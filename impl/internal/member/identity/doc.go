// Package identity keeps clusters apart that have the same name and members, but were bootstrapped
// separately.
//
// Guarantees:
//   - A node's cluster ID derives from the session seed in its replicated state. It is therefore in
//     every checkpoint, under that checksum, and no crash can separate it from the data.
//   - An empty node commits itself to the first cluster that sends it state, until it restarts. It
//     never holds decisions of one cluster and a snapshot of another.
//
// The caller must put the stamp in every frame, and must pass each message to [Guard.ObservePart]
// and [Guard.Withholds] first. A check of connections would not do: a node joins a cluster while it
// is connected.
//
// To the roles, a rejected frame is just a lost one.
package identity
