package snapshot

import (
	"errors"
	"io/fs"
	"syscall"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

// A member offers its snapshot file to a peer that lags, which then fetches it in chunks. If the
// file is damaged, the peer rejects the snapshot, but does not tell the sender, and would fetch the
// same file for ever. So the sender verifies the file itself.
//
// The file is verified beside the transfer, so that an intact snapshot is not delayed. It is verified
// again if a chunk cannot be read, or if the peer still asks for a snapshot after the last chunk.

// verify reads the whole file of an offer in the background.
func (s *Sender) verify(o *outgoingSnapshot) {
	if o.file == nil || o.verifying {
		return
	}
	o.verifying, o.isSuspect = true, false
	s.background(func() (finish func()) {
		err := o.file.Verify()
		return func() {
			o.verifying = false
			if err != nil && !errors.Is(err, fs.ErrClosed) { // a withdrawal closes the file
				s.handleUnreadable(o.reference, err)
			}
		}
	})
}

// isTemporary reports whether an error says nothing about the file, as "too many open files" does.
// The offers that have the file open still work then, and a checkpoint would need more descriptors.
func isTemporary(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && errno.Temporary()
}

// handleUnreadable withdraws the offers of a file. The node must not stop, because its memory may
// hold the only good copy of the state.
func (s *Sender) handleUnreadable(reference string, err error) {
	for peer, o := range &s.offers {
		if o != nil && o.reference == reference {
			s.withdrawSnapshot(paxos.NodeID(peer))
		}
	}
	damage, isDamaged := errors.AsType[disk.DamageError](err)
	if isDamaged {
		err = damage.Cause // the remedy would have the operator stop the node
	}
	if reference != s.wal.Durable().State.Machine { // an export, or an earlier checkpoint
		s.env.Log.Error("cannot read an offered snapshot: check the disk", "reason", err)
		return
	}

	s.env.Log.Error("cannot read the stored snapshot: writing a new one from memory; "+
		"check the disk, and do not restart the node before it has replaced the snapshot", "reason", err)
	if isDamaged { // any other error may pass before the next checkpoint succeeds
		s.damaged = reference
	}
	s.unreadable()
}
