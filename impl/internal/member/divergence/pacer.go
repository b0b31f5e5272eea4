package divergence

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

const (
	// restFactor keeps comparisons below a tenth of a member's time.
	restFactor = 10
	// maxBurst is how many checksums a member computes without a rest, if others ask for them.
	maxBurst = 4
)

// A pacer spaces comparisons out. In a comparison, each member reads its whole state to checksum
// it, and reports how long that took. A rest is the pause that a checksum calls for: if checksums
// take 2 s, no member should ask for a comparison for 20 s.
//
// Only the member that asks waits for the rest, both its own and those that the others' reports
// call for. The others take part unless they are overworked. If each rested by its own clock, they
// could take turns in skipping comparisons, and no comparison would have a majority.
type pacer struct {
	self     paxos.NodeID
	members  paxos.Addresses
	interval time.Duration // the time between periodic comparisons

	selfRestedAt time.Time // when this member's rest ends
	allRestedAt  time.Time // when all members' rests end, as far as their reports tell

	took       [paxos.MaxAddress + 1]time.Duration // how long each node's last checksum took, or 0
	burst      [maxBurst]time.Time                 // when this member began its last checksums, the latest first
	burstRests [maxBurst]time.Duration             // the rests that those would typically call for
}

// typical returns the time within which half of the members compute a checksum. Those that have not
// reported count as being like this one.
func (p *pacer) typical() time.Duration {
	var all []time.Duration
	for _, a := range cmp.Or(p.members, paxos.AddressesOf(p.self)).List() {
		all = append(all, cmp.Or(p.took[a], p.took[p.self]))
	}
	slices.Sort(all)
	return all[(len(all)-1)/2]
}

// restAfter returns the rest that a checksum calls for. A minority that is much slower, or was
// suspended meanwhile, delays comparisons by one interval at most, even if it includes the leader.
// Such a member can spend more than a tenth of its time on checksums, unless Options.CompareEvery
// is ten times the duration of one.
func (p *pacer) restAfter(took time.Duration) time.Duration {
	return min(restFactor*took, max(2*restFactor*p.typical(), p.interval))
}

// observeChecksum records a checksum of this member, and extends its rest.
func (p *pacer) observeChecksum(began, now time.Time) {
	took := now.Sub(began)
	p.took[p.self] = took
	copy(p.burst[1:], p.burst[:])
	copy(p.burstRests[1:], p.burstRests[:])
	p.burst[0], p.burstRests[0] = began, restFactor*min(took, 2*p.typical())

	// The rests of a burst add up, but older debts lapse.
	owed := min(max(p.selfRestedAt.Sub(now), 0), maxBurst*slices.Max(p.burstRests[:]))
	p.selfRestedAt = now.Add(owed + p.restAfter(took))
}

// observeReport records the duration of any node's checksum.
func (p *pacer) observeReport(from paxos.NodeID, took time.Duration, now time.Time) {
	wasUnknown := p.took[from] == 0
	p.took[from] = took
	if wasUnknown {
		p.reviseRests(now)
	}
	p.allRestedAt = base.Latest(p.allRestedAt, now.Add(p.restAfter(took)))
}

// reviseRests shortens the rests that assumed a peer to be like this member. If this member was
// suspended during its first checksum, those rests would last ten times as long as the suspension.
func (p *pacer) reviseRests(now time.Time) {
	longest := 2 * restFactor * p.typical()
	for i, rest := range p.burstRests {
		p.burstRests[i] = min(rest, longest)
	}
	latest := now.Add(max(longest, p.interval))
	p.allRestedAt = base.Earliest(p.allRestedAt, latest)
	p.selfRestedAt = base.Earliest(p.selfRestedAt, latest.Add(maxBurst*longest))
}

func (p *pacer) mayAsk(now time.Time) bool {
	return !now.Before(base.Latest(p.selfRestedAt, p.allRestedAt))
}

// isOverworked reports whether requests keep coming without a rest. A member in a crash loop sends
// such requests, because it forgets the reports. The longest checksum counts like the second
// longest, because the process may have been suspended during it.
func (p *pacer) isOverworked(now time.Time) bool {
	rests := p.burstRests
	slices.Sort(rests[:])
	rests[maxBurst-1] = rests[maxBurst-2]

	var owed time.Duration
	for _, rest := range rests {
		owed += rest
	}
	return now.Sub(p.burst[maxBurst-1]) < owed
}
