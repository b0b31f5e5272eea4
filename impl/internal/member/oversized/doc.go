// Package oversized carries frames that exceed the network's limit, in chunks.
//
// Guarantees: a frame is delivered whole and verified, or not at all. A member holds at most one
// such frame for each peer and direction, and releases it when the peer falls silent.
//
// The caller must pass on the peers' FrameOffer, FrameChunkRequest, FrameChunk and ChunkInFlight
// messages, and call [Carrier.Tick] in each turn.
package oversized
