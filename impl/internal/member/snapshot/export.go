package snapshot

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// The node answers a peer that lags far behind with a Welcome, the message that holds the snapshot
// of its checkpoint. But if the state is in a store, the application's database, a checkpoint is a
// commit, and has no file that could be sent. The snapshot is therefore exported only when a peer
// needs it, from a view, which is a read transaction:
//
//	reserve  drop the Welcome, because the store has moved on, and ask for a commit
//	repeat   after that commit, step the node with the peer's request again
//	export   write a view of the commit to a file, and offer that with the new Welcome
//
// To the protocol, a Welcome is lost, a request is duplicated, and another Welcome is late.
// Meanwhile the peer is told not to ask other members, which would export their stores too.
//
// Invariants:
//   - A Welcome is completed only from a view of its own slot.
//   - Each view is released exactly once.
//   - The file of an export is removed as soon as its offer has opened it, or is withdrawn.

// Store is what a Sender needs if the state machine is a store.
type Store struct {
	// ViewCheckpoint calls done between two steps, once the store is in the state of the
	// checkpoint.
	ViewCheckpoint func(done func(slot paxos.Slot, view base.View))
	// Repeat handles a peer's message again.
	Repeat func(from paxos.NodeID, request paxos.Message)
	// Pin keeps the log from a slot on, for a while.
	Pin func(peer paxos.NodeID, slot paxos.Slot)
}

// An export is a snapshot that cannot be offered yet.
type export struct {
	interrupt func()        // nil until the writing begins
	written   atomic.Uint64 // bytes; the only field that the background task uses

	observed   uint64 // the value of written at progressAt
	progressAt time.Time
	retryAt    time.Time // zero unless the export has failed
	isRevoked  bool
}

// A request is a peer's message to which the node may respond with a Welcome.
type request struct {
	from    paxos.NodeID
	message paxos.Message

	// While the message is being repeated, these are the checkpoint and its unused view.
	slot paxos.Slot
	view base.View
}

// Export offers a Welcome that refers to the store, or a later one in its place.
func (s *Sender) Export(to paxos.NodeID, w paxos.Welcome) {
	switch r := &s.request; {
	case r.from != to:
		// Only a bootstrap sends a Welcome without a request. The peer repeats its Join.
	case r.view != nil && r.slot == w.Slot:
		s.startExport(to, w, r.view)
		r.view = nil
	default:
		s.reserve(to, w.Slot, r.message)
	}
}

func (s *Sender) beginPreparing(to paxos.NodeID, slot paxos.Slot) *outgoingSnapshot {
	s.withdrawSnapshot(to)
	s.offers[to] = &outgoingSnapshot{slot: slot, export: &export{progressAt: s.env.Now}}
	return s.offers[to]
}

func (s *Sender) reserve(to paxos.NodeID, slot paxos.Slot, message paxos.Message) {
	o := s.beginPreparing(to, slot)
	s.store.ViewCheckpoint(func(slot paxos.Slot, view base.View) {
		if s.offers[to] == o {
			s.withdrawSnapshot(to)
			s.request = request{to, message, slot, view}
			if !o.export.isRevoked {
				s.store.Repeat(to, message)
			}
			view, s.request = s.request.view, request{}
		}
		if view != nil { // the reservation was withdrawn, or the node has sent no Welcome
			s.inBackground(view.Release)
		}
	})
}

func (s *Sender) startExport(to paxos.NodeID, w paxos.Welcome, view base.View) {
	s.env.Log.Info("exporting snapshot", "to", to.String(), "slot", w.Slot)
	o, start := s.beginPreparing(to, w.Slot), s.env.Now
	ctx, interrupt := context.WithCancel(context.Background())
	o.export.interrupt = interrupt

	s.background(func() (finish func()) {
		defer view.Release()
		var err error
		w.State.Machine, err = s.writeExport(ctx, view, &o.export.written)
		return func() {
			if s.offers[to] == o {
				s.finishExport(to, w, err, s.env.Since(start))
			}
			s.wal.Discard(w.State.Machine)
			s.background(removeDiscarded(s.wal, s.env.Log))
		}
	})
}

// writeExport returns the snapshot of a view, or a reference to its file. It runs in the
// background.
func (s *Sender) writeExport(ctx context.Context, view base.View, written *atomic.Uint64) (string, error) {
	file := s.wal.NewState()
	err := base.Interruptible(ctx, view.WriteSnapshot)(&exportWriter{file, s.wal, written})
	return file.Keep(err), err
}

// finishExport offers the snapshot. After a failure it ignores the peer for a while instead, so
// that the peer asks another member, and failed attempts do not occupy this one. The pause has a
// limit: no other member may have the state, and an attempt that hung took as long as the outage.
func (s *Sender) finishExport(to paxos.NodeID, w paxos.Welcome, err error, took time.Duration) {
	if err == nil && s.offers[to].export.isRevoked {
		s.withdrawSnapshot(to)
		return
	}
	if err == nil {
		err = s.offer(to, w)
	}
	if err != nil {
		s.env.Log.Warn("cannot export snapshot", "to", to.String(), "reason", err)
		s.offers[to].export.retryAt = s.env.Now.Add(max(min(took, s.env.Limits.FetchTimeout), time.Second))
	}
}

// tickExport tells a peer to wait for an export, unless that has failed or hangs.
func (s *Sender) tickExport(to paxos.NodeID, o *outgoingSnapshot) {
	e := o.export
	if failed := !e.retryAt.IsZero(); failed {
		if s.env.Now.After(e.retryAt) {
			s.withdrawSnapshot(to)
		}
		return
	}

	s.store.Pin(to, o.slot) // until the peer asks for that itself
	if written := e.written.Load(); written != e.observed {
		e.observed, e.progressAt = written, s.env.Now
	}
	if hangs := s.env.Since(e.progressAt) > s.env.Limits.FetchTimeout; !hangs {
		s.announce(to, o)
	}
}

// An exportWriter counts the bytes of an export, and fails before they fill the disk. The size of
// the store's files would not tell in advance: they may be compressed, sparse or mostly unused.
type exportWriter struct {
	file    io.Writer
	wal     base.WAL
	written *atomic.Uint64
}

func (w *exportWriter) Write(b []byte) (int, error) {
	const checkEvery = 1 << 20
	size := uint64(len(b))
	total := w.written.Add(size)
	if isFirst := total == size; isFirst || total/checkEvery != (total-size)/checkEvery {
		if err := checkSpace(w.wal, max(size, checkEvery)+reserveFor(total)); err != nil {
			return 0, err
		}
	}
	return w.file.Write(b)
}
