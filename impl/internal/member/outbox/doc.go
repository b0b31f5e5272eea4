// Package outbox packs a member's messages into frames, and hands them to the network.
//
// Guarantees: whatever carries commands, outputs or states is data. Data travels in order on the
// bulk connection, so that no load delays a heartbeat, a ping or a vote. It is not sent again while
// it may still be on the link, however slow that is. A peer gets no message that its release cannot
// decode. An Outbox may drop or delay any message, as the network may.
//
// Nothing that is queued leaves before [Outbox.Flush]. The caller must flush only when the writes
// on which those messages depend are synced.
package outbox
