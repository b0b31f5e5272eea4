package oracle

import (
	"slices"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/server/tolerance"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// failuresTolerated checks what 'cluster status' would print: whichever members stop, up to that
// number, a connected majority remains. Progress demands that such a majority serves.
type failuresTolerated struct{ checker }

// noticeTimeouts is how many leader timeouts a silent link may go unnoticed: 16 until a member
// gives up on its peer, 5 for which a blocked member's status is trusted, and one to spare.
const noticeTimeouts = 22

func newFailuresTolerated(c checker) { c.world.On.Tick.Do(failuresTolerated{c}.check) }

func (o failuresTolerated) check() {
	responding := o.world.Select(func(n *env.Node) bool {
		return n.Joined() && n.Server.Turns > 0 && n.Paused == 0 && n.ResumedAt < o.world.Now
	})
	statuses := make([]member.Status, 0, len(responding))
	for _, n := range responding {
		statuses = append(statuses, n.Server.Member.Status())
	}
	t := tolerance.Of(statuses)
	if t == nil || t.Failures < 1 {
		return
	}

	// The command passes on only the statuses of one cluster.
	isOther := func(s member.Status) bool { return s.ClusterID != statuses[0].ClusterID }
	if !o.enforced(clauseTolerance, unless{slices.ContainsFunc(statuses, isOther), "two clusters"}) {
		return
	}
	if stopped, found := o.noticeable(responding, statuses).fatalStops(t.Failures); found {
		o.violate(clauseTolerance, "the status tolerates %d failures, but no connected majority is left without %v. %s",
			t.Failures, stopped.List(), o.world.Describe())
	}
}

// noticeable returns the connectivity without the faults that no status can show: those that are
// recent, and those that let some frames pass.
func (o failuresTolerated) noticeable(responding []*env.Node, statuses []member.Status) (k connectivity) {
	hears := func(n, peer *env.Node) bool {
		at := n.Server.HeardAt[peer.ID]
		return n.Server.Senders.Has(peer.ID) || at != 0 && o.world.Now-at <= noticeTimeouts*o.world.Timeout()
	}

	var latest paxos.Slot
	for i, n := range responding {
		// Within a turn, the node is ahead of what it has published.
		s := &statuses[i]
		if s.Slot > latest {
			latest, k.members = s.Slot, n.Replica().Voters.Members(s.Slot)
		}
		if n.Replica().Voters.Votes(n.ID, n.Disk.ID, s.Slot) && !n.Server.IsDone() {
			k.voters = k.voters.With(n.ID)
		}
		for _, peer := range responding {
			if peer == n || hears(n, peer) && hears(peer, n) {
				k.linked[n.ID] = k.linked[n.ID].With(peer.ID)
			}
		}
	}
	return k
}

// fatalStops looks for up to count members without which no majority is connected.
func (k connectivity) fatalStops(count int) (stopped paxos.Addresses, found bool) {
	if count == 0 || k.members&k.voters == 0 {
		return 0, !k.connects(0)
	}
	for _, id := range (k.members & k.voters).List() {
		rest := k
		rest.voters &^= paxos.AddressesOf(id)
		if stopped, found = rest.fatalStops(count - 1); found {
			return stopped.With(id), true
		}
	}
	return 0, false
}
