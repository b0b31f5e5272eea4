package member

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/impl/wire"
)

// oversizedFrames carries frames that exceed the network's limit. Retransmission cannot help such a
// frame, so dropping it could stop the cluster for good. They are rare: a Welcome may have the
// large outputs of recent batches, and a Promise the votes of a data directory that an earlier
// release has filled without a limit.
//
// The frame travels in chunks, as if it were the snapshot of slot 0. No real snapshot has that
// slot, and older binaries ignore its offer. To the roles the frame is merely late. A member holds
// one such frame for each peer and direction; it drops others, as a full queue would.
//
// Invariants:
//   - A frame is decoded only when it is complete and has passed its checksum.
//   - A frame is released when its transfer has been silent for 2*transfer.Patience, so a dead peer
//     pins no memory.
type oversizedFrames struct {
	*nodeContext
	outbox *outbox

	outgoing [paxos.MaxAddress + 1]*outgoingFrame
	incoming [paxos.MaxAddress + 1]*incomingFrame
	chunkAt  time.Time // when the last chunk was sent or received
}

type incomingFrame struct {
	transfer.Receiver
	name     transfer.Name
	received []byte
}

type outgoingFrame struct {
	state     *transfer.State
	offeredAt time.Time
	activeAt  time.Time // when it was created, or a chunk was last requested
	fetched   bool      // its last chunk has been requested
}

// send offers a frame, unless the peer is still busy with another.
func (o *oversizedFrames) send(to paxos.Address, frame []byte) {
	// If each retransmission replaced the frame, a transfer that takes longer would never finish.
	if f := o.outgoing[to]; f != nil && !f.fetched && o.isSendingTo(to) {
		return
	}
	o.log.Warn("sending an oversized frame in chunks", "to", to.String(), "bytes", len(frame))
	state := transfer.NewState(paxos.Welcome{State: paxos.State{Machine: string(frame)}})
	o.outgoing[to] = &outgoingFrame{state: state, activeAt: o.now}
	o.offer(to)
}

// offer may run while the outbox is flushed, so it makes a frame of its own.
func (o *oversizedFrames) offer(to paxos.Address) {
	f := o.outgoing[to]
	f.offeredAt = o.now
	o.outbox.sendBulkNow(to, appendSnapshotOffer(wire.AppendNumber(nil, wire.Messages), &f.state.Offer))
}

// isSendingTo reports whether a frame may be on its way to a peer.
func (o *oversizedFrames) isSendingTo(peer paxos.Address) bool {
	f := o.outgoing[peer]
	switch {
	case f == nil:
		return false
	case f.fetched:
		return o.now.Sub(f.activeAt) < o.scaled(paxos.LeaderTimeout)
	}
	return o.now.Sub(f.activeAt) < transfer.Patience
}

// interceptRequest reports whether to drop a message whose response may be the frame that is on its
// way. Encoding that again for each retransmission would keep the event loop busy.
func (o *oversizedFrames) interceptRequest(r *paxos.Replica, from paxos.Address, message paxos.Message) bool {
	switch message := message.(type) {
	case paxos.Prepare, paxos.Join:
		return o.isSendingTo(from)
	case paxos.Propose:
		// Under a stream of oversized frames, dropping every proposal would starve the peer.
		needsWelcome := r != nil && message.Slot < r.First
		return o.isSendingTo(from) && (needsWelcome || message.Proposal == paxos.NoopProposal)
	}
	return false
}

// inTransit reports whether chunks are moving. An election would then only start the transfer
// again. That ends with the last chunk, or a frame that is sent again and again would prevent all
// elections.
func (o *oversizedFrames) inTransit() bool {
	return o.now.Sub(o.chunkAt) < o.scaled(paxos.LeaderTimeout)
}

func (o *oversizedFrames) handleChunkRequest(from paxos.Address, w transfer.Want) {
	if f := o.outgoing[from]; f != nil && f.state.Has(w) {
		f.activeAt, o.chunkAt = o.now, o.now
		f.fetched = f.fetched || w.Offset+w.Answer() == w.Size
		if f.fetched {
			o.chunkAt = time.Time{}
		}
		// The frame was flushed only after the fsync that it depends on, so its chunks need not
		// wait.
		o.outbox.sendBulkNow(from, appendChunkResponse(wire.AppendNumber(nil, wire.Messages), f.state, w))
	}
}

// handleOffer starts to fetch a frame. A peer holds only one for this member, so it has dropped any
// other.
func (o *oversizedFrames) handleOffer(from paxos.Address, offer transfer.Offer) {
	if f := o.incoming[from]; f == nil || f.name != offer.Name() {
		o.incoming[from] = &incomingFrame{name: offer.Name()}
	}
	if err := o.incoming[from].Offered(from, offer, o.now); err != nil {
		o.log.Warn("frame rejected", "from", from.String(), "reason", err)
	}
}

// handleChunk returns the contents of the frame if this chunk completes it.
func (o *oversizedFrames) handleChunk(from paxos.Address, piece transfer.Piece) (inputs []input) {
	f := o.incoming[from]
	if f == nil {
		return nil
	}

	o.chunkAt = o.now
	err := f.Received(piece, o.now)
	for err == nil {
		var chunk string
		if chunk, _, _, err = f.Next(); chunk == "" {
			break
		}
		f.received = append(f.received, chunk...)
		if sender, _ := f.Wrote(true); sender != 0 {
			inputs, err = decodeFrame(from, f.received)
		}
	}

	if f.Idle() {
		o.incoming[from], o.chunkAt = nil, time.Time{}
	}
	if err != nil {
		o.log.Warn("frame rejected", "from", from.String(), "reason", err)
	}
	return inputs
}

// tick repeats offers, requests chunks, and releases the frames whose transfers have ended.
func (o *oversizedFrames) tick() {
	for peer, f := range &o.outgoing {
		switch {
		case f == nil:
		case o.now.Sub(f.activeAt) > 2*transfer.Patience:
			o.outgoing[peer] = nil
		case !f.fetched && o.now.Sub(f.offeredAt) > o.scaled(paxos.FollowInterval):
			o.offer(paxos.Address(peer))
		}
	}

	for peer, f := range &o.incoming {
		switch {
		case f == nil:
		case f.Silence(o.now) > 2*transfer.Patience: // the sender has released the frame
			o.incoming[peer] = nil
		default:
			requestChunks(o.outbox, &f.Receiver)
		}
	}
}
