package snapshot

import (
	"io"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/peermsg"
)

const (
	Large        = transfer.PieceSize // from this size on, a snapshot is sent in chunks
	offerTimeout = time.Minute        // an offer expires this long after its last use
)

// Sender serves large snapshots in chunks (package transfer). Instead of sending the node's
// Welcome, it offers it; the peer fetches the chunks and then handles the Welcome as usual.
//
// Invariants:
//   - A peer has at most one offer, which keeps the snapshot's file open and so outlasts later
//     checkpoints.
//   - At most 2*transfer.Ahead chunks of an offer are being read, however many the peer requests.
//   - An offer leaves through the outbox's queue, and so only after its checkpoint is synced.
type Sender struct {
	env        *base.Env
	wal        *disk.Log
	outbox     Outbox
	background base.TaskRunner
	chunkIO    base.TaskRunner

	offers [paxos.MaxAddress + 1]*outgoingSnapshot
}

// Outbox sends the messages of a transfer.
type Outbox interface {
	SendUrgent(to paxos.NodeID, m peermsg.Message)
	SendBulkNow(to paxos.NodeID, frame []byte)
	MayRunOlderBinary(peer paxos.NodeID) bool
}

// NewSender returns a Sender without offers. It checksums snapshots in background, and reads their
// chunks in chunkIO.
func NewSender(env *base.Env, wal *disk.Log, outbox Outbox, background, chunkIO base.TaskRunner) *Sender {
	return &Sender{env: env, wal: wal, outbox: outbox, background: background, chunkIO: chunkIO}
}

// An outgoingSnapshot is a snapshot offered to a peer.
type outgoingSnapshot struct {
	slot        paxos.Slot
	state       *transfer.State // nil until the checksum is known
	file        io.Closer       // nil if the snapshot is in memory
	offeredAt   time.Time
	requestedAt time.Time // when the last chunk was requested
	reading     int       // chunks being read
	buffers     [][]byte  // reused for chunks, whose garbage would add up to the size of the state
}

// Offer offers w to a peer, replacing any earlier offer. The checksum is computed in the
// background.
func (s *Sender) Offer(to paxos.NodeID, w paxos.Welcome) {
	file, err := s.wal.OpenState(w.State.Machine)
	if err != nil {
		s.env.Log.Warn("cannot offer snapshot", "to", to.String(), "reason", err)
		return
	}

	s.withdrawSnapshot(to)
	o := &outgoingSnapshot{slot: w.Slot, offeredAt: s.env.Now}
	s.offers[to] = o
	prepare := func() *transfer.State { return transfer.NewState(w) }
	if file != nil {
		o.file = file
		prepare = func() *transfer.State {
			size, sum, _ := disk.Kept(w.State.Machine)
			return transfer.StateIn(file.(*disk.StateReader), w, size, sum)
		}
	}
	s.background(func() (finish func()) {
		state := prepare()
		return func() {
			o.state = state
			if s.offers[to] == o { // it may have been withdrawn or replaced meanwhile
				s.env.Log.Info("offering snapshot", "to", to.String(), "slot", o.slot, "bytes", state.Offer.Size)
				s.sendOffer(to)
			}
		}
	})
}

func (s *Sender) sendOffer(to paxos.NodeID) {
	o := s.offers[to]
	o.offeredAt = s.env.Now
	s.outbox.SendUrgent(to, peermsg.SnapshotOffer{Offer: o.state.Offer})
}

func (s *Sender) withdrawSnapshot(peer paxos.NodeID) {
	if o := s.offers[peer]; o != nil && o.file != nil {
		_ = o.file.Close() // read-only
	}
	s.offers[peer] = nil
}

// WithdrawAll ends all offers, and closes their files.
func (s *Sender) WithdrawAll() {
	for peer := range s.offers {
		s.withdrawSnapshot(paxos.NodeID(peer))
	}
}

// ExpireOffers withdraws the snapshots that have been unused for offerTimeout.
func (s *Sender) ExpireOffers() {
	for peer, o := range &s.offers {
		if o != nil && s.env.Since(base.Latest(o.offeredAt, o.requestedAt)) > offerTimeout {
			s.withdrawSnapshot(paxos.NodeID(peer))
		}
	}
}

// HandleChunkRequest reads the requested chunk in the background, and sends it. That need not wait
// for an fsync, because the offer did.
func (s *Sender) HandleChunkRequest(from paxos.NodeID, w transfer.Want) {
	o := s.offers[from]
	notOffered := o == nil || o.state == nil || !o.state.Has(w)
	if notOffered || o.reading >= 2*transfer.Ahead {
		return
	}

	o.requestedAt = s.env.Now
	o.reading++
	var buffer []byte
	if last := len(o.buffers) - 1; last >= 0 {
		buffer, o.buffers = o.buffers[last], o.buffers[:last]
	}

	s.chunkIO(func() (finish func()) {
		frame := peermsg.ChunkFrame(buffer, o.state, w)
		return func() {
			o.reading--
			if frame != nil { // otherwise the file was closed meanwhile, or cannot be read
				s.outbox.SendBulkNow(from, frame)
				o.buffers = append(o.buffers, frame)
			}
		}
	})
}

func (s *Sender) isBeingFetched(o *outgoingSnapshot) bool {
	return s.env.Since(o.requestedAt) < s.env.Limits.FetchTimeout
}

// InterceptCatchUp reports whether the Replica would answer a message with a snapshot although the
// sender already has an offer. In that case it repeats the offer, and the message is to be dropped.
func (s *Sender) InterceptCatchUp(r *paxos.Replica, from paxos.NodeID, message paxos.Message) bool {
	o := s.offers[from]
	if o == nil || r == nil {
		return false
	}

	var missing paxos.Slot // the sender's first missing decision
	switch message := message.(type) {
	case paxos.Join:
	case paxos.Propose:
		missing = message.Slot
	case paxos.Prepare:
		missing = message.Slot
	case paxos.Accept:
		missing = message.Slot
	default:
		return false
	}

	outdated := o.slot < r.First // the decisions after it have been truncated
	// The Replica may respond if the sender needs only decisions, or if it needs a newer snapshot.
	// Repeating an outdated offer would cost the peer a restore that does not let it catch up.
	needsNewer := outdated && !s.isBeingFetched(o)
	if missing >= min(o.slot, r.First) || needsNewer {
		return false
	}

	if o.state != nil && s.env.Since(o.offeredAt) > time.Second {
		s.sendOffer(from)
	}
	return true
}

// Offers yields each peer that may fetch a snapshot, and how many chunks are being read for it.
func (s *Sender) Offers(yield func(peer paxos.NodeID, reading int) bool) {
	for peer, o := range &s.offers {
		if o != nil && !yield(paxos.NodeID(peer), o.reading) {
			return
		}
	}
}
