package oracle

import (
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// sessionUpgrade checks that session protocol 2, which rules out a rollback, starts only if the log
// proves that all members ran this release at one moment: each has acknowledged the same poll.
type sessionUpgrade struct {
	checker
	ledger  *ledger
	polls   map[string]paxos.Addresses // for each poll, the members that have not acknowledged it
	started bool
}

func newSessionUpgrade(c checker, l *ledger) {
	o := &sessionUpgrade{checker: c, ledger: l, polls: map[string]paxos.Addresses{}}
	l.onCommand = o.chosen
}

func (o *sessionUpgrade) chosen(slot paxos.Slot, c batch.Command) {
	if o.started || !o.world.BeganInOldFormat() {
		return
	}

	members := o.ledger.seats.Members(slot)
	upgrade, words := batch.UpgradeSessions(0), strings.Fields(c.Input[:min(len(c.Input), 100)])
	switch {
	case c.Session == upgrade.Session && c.Seq == upgrade.Seq:
		o.started = true
		for _, silent := range o.polls {
			if silent&members == 0 {
				return
			}
		}
		o.violate(propertyVersions, "session protocol 2 starts in slot %d, but no poll has all responses: %v", slot,
			o.polls)
	case c != batch.Mark(c.Input):
	case len(words) == 2 && words[0] == "sessions-poll":
		if _, repeated := o.polls[words[1]]; !repeated {
			o.polls[words[1]] = members
		}
	case len(words) == 3 && words[0] == "sessions-ack":
		for _, id := range members.List() {
			if id.String() == words[1] {
				o.polls[words[2]] &^= paxos.AddressesOf(id)
			}
		}
	}
}
