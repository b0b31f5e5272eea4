package divergence

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// Members compare checksums of their states, and one that is found wrong is quarantined: it serves
// no requests. A member that cannot read its state, say from a damaged database, reports no
// checksum, so no comparison would ever find it wrong. It therefore judges itself.
//
// Invariants:
//   - One failure never starts a quarantine.
//   - Unless a member is the only one, it needs a witness: a member in service that has read the
//     state of the same slot. A failure that all share, as in the encoder, thus stops none of them.

// A readFailure describes the failures of this instance's checksums since the last success.
type readFailure struct {
	err      error      // why the last checksum failed, or nil
	slot     paxos.Slot // the slot of that checksum
	repeated bool       // the checksum before it failed too
}

func (d *Detector) recordFailure(slot paxos.Slot, err error) {
	d.env.Log.Warn("cannot checksum the state", "slot", slot-1, "reason", err)
	if isOfFormerInstance := slot <= d.provenance.restoredAt; isOfFormerInstance {
		return
	}
	d.failure = readFailure{err: err, slot: slot, repeated: d.failure.err != nil}

	// An idle cluster would never try again, and an immediate retry would meet a transient cause.
	d.schedule.doubt(slot)
	if !d.failure.repeated {
		d.schedule.postponeRequest()
	}
}

// quarantineIfUnreadable starts a quarantine if a lasting failure is this member's own.
func (d *Detector) quarantineIfUnreadable(members paxos.Addresses) {
	if !d.failure.repeated || d.quarantine.Quarantined || !d.failsAlone(members) {
		return
	}
	d.quarantine.markWrong(d.failure.slot)
	d.env.Log.Error("quarantined: "+d.describeFailure(), "slot", d.failure.slot-1)
}

func (d *Detector) failsAlone(members paxos.Addresses) bool {
	others := members &^ paxos.AddressesOf(d.env.Self)
	if others == 0 {
		// Only the error can tell. A store mostly copies bytes, so its database is the likely cause.
		return isHalt(d.failure.err) || d.hasStore && !isEncodingError(d.failure.err)
	}

	return slices.ContainsFunc(d.window.comparisons, func(c *comparison) bool {
		isInService := func(a paxos.NodeID) bool { return !c.reports[a].quarantined }
		return c.slot == d.failure.slot && slices.ContainsFunc((c.reported&others).List(), isInService)
	})
}

// isHalt reports whether an error comes from batch.Halt.
func isHalt(err error) bool { return errors.As(err, new(interface{ Halts() })) }

// describeFailure returns Status.Unreadable.
func (d *Detector) describeFailure() string {
	if d.failure.err == nil {
		return ""
	}
	cause, _, _ := strings.Cut(d.failure.err.Error(), "\n") // a panic has a stack trace
	switch {
	case d.quarantine.Quarantined:
		return fmt.Sprintf("the member cannot read its state: %.300s; if its files are damaged, remove it from the "+
			"cluster and let it join with an empty data directory, or restore a backup if it is the only member", cause)
	case d.failure.repeated:
		return fmt.Sprintf("the member cannot write a snapshot, and knows no member that can: %.300s; "+
			"check the state machine's encoder", cause)
	}
	return ""
}
