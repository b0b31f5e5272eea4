// Package tolerance works out how many failures a cluster tolerates, from the statuses of its
// nodes. 'cluster status' prints the result, and the full-node simulator checks it.
//
// No member's own view is enough: a leader may reach two followers that do not reach each other,
// and then the cluster ends with it. Nor is the least of the views: of five members in a ring of
// broken links, each hears from four, although no three are connected.
//
// A view is one member's status, with its opinion of each member. A member counts if the cluster
// can rely on its vote, and the result is at most the number of those members minus a majority.
//
// Invariant: the members that count have all reported their status, and each of them counts all the
// others. So whichever of them fail, the rest is connected.
package tolerance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/internal/member/roster"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// blockedTimeouts is the number of leader timeouts after which a blocked event loop makes a node
// unready. Its status is then stale, and its peers go on counting it for much longer.
const blockedTimeouts = 5

// Of takes the statuses of those nodes of one cluster that have responded. The result is at most
// what any member reports. If it is less than the membership allows, Uncounted says why, perhaps
// with several reasons for one member.
//
// Of returns nil if no member has responded, or if the status of one has no Tolerance, as that of
// a program's own httpapi.Member may.
func Of(statuses []member.Status) *member.Tolerance {
	c := cluster{statuses: statuses}
	memberships := latestMemberships(statuses)
	for _, members := range memberships {
		c.counted |= members
	}
	if !c.selectViews() {
		return nil
	}

	c.excludeUnfit()
	c.excludeBadlyLinked()

	least := slices.MinFunc(c.views, func(a, b *member.Status) int {
		return cmp.Compare(a.Tolerance.Failures, b.Tolerance.Failures)
	})
	failures := int(paxos.MaxAddress)
	for _, members := range memberships {
		majority := members.Len()/2 + 1
		failures = min(failures, (members&c.counted).Len()-majority)
	}
	if least.Tolerance.Failures < failures && len(c.uncounted) == 0 {
		c.exclude(least.Self, "it has yet to apply the last membership change: wait")
	}

	slices.SortStableFunc(c.uncounted, func(a, b member.UncountedMember) int { return cmp.Compare(a.Node, b.Node) })
	return &member.Tolerance{Failures: min(failures, least.Tolerance.Failures), Uncounted: c.uncounted}
}

// latestMemberships returns the current and the pending sets of members, as the node that has
// applied the most slots knows them.
func latestMemberships(statuses []member.Status) []paxos.Addresses {
	var latest member.Status
	for _, s := range statuses {
		if s.Joined && s.Slot > latest.Slot {
			latest = s
		}
	}

	memberships := []paxos.Addresses{paxos.AddressesOf(latest.Members...)}
	for _, v := range latest.Voters {
		if v.From > latest.Slot {
			memberships = append(memberships, latest.Voters.Members(v.From))
		}
	}
	return memberships
}

// cluster is the state of one call of Of.
type cluster struct {
	statuses  []member.Status
	views     []*member.Status // of the members that have a Tolerance; the leader's is first
	counted   paxos.Addresses
	uncounted []member.UncountedMember
}

// selectViews fills in c.views. It returns false if there are none, or if a member that has joined
// reports no Tolerance. The view of a learner does not matter, because no quorum needs its links.
func (c *cluster) selectViews() bool {
	for i := range c.statuses {
		switch s := &c.statuses[i]; {
		case !c.counted.Has(s.Self) || !s.Joined || s.Removed || s.Superseded:
		case s.Tolerance == nil:
			return false
		case s.Leads:
			c.views = slices.Insert(c.views, 0, s)
		default:
			c.views = append(c.views, s)
		}
	}
	return len(c.views) > 0
}

func (c *cluster) exclude(a paxos.NodeID, reason string) {
	c.counted &^= paxos.AddressesOf(a)
	c.uncounted = append(c.uncounted, member.UncountedMember{Node: a, Reason: reason})
}

// objection returns why a view does not count a member, or "" if it does.
func objection(view *member.Status, a paxos.NodeID) string {
	for _, m := range view.Tolerance.Uncounted {
		if m.Node == a {
			return m.Reason
		}
	}
	return ""
}

// excludeUnfit excludes the members that would not count even if all links worked.
func (c *cluster) excludeUnfit() {
	for _, a := range c.counted.List() {
		if reason := c.whyUnfit(a); reason != "" {
			c.exclude(a, reason)
		}
	}
}

// whyUnfit returns "" if a member counts itself.
func (c *cluster) whyUnfit(a paxos.NodeID) string {
	var reason string
	i := slices.IndexFunc(c.statuses, func(s member.Status) bool { return s.Self == a })
	if i < 0 {
		reason = "it has not reported its status: check that it runs, and that the configuration has its http address"
	} else if s := &c.statuses[i]; s.Error != "" {
		reason = "it has stopped: restart it"
	} else if !slices.Contains(c.views, s) {
		reason = "its data directory has no vote"
	} else if s.Turn > blockedTimeouts*s.LeaderTimeout {
		reason = "its event loop is blocked: check its disk"
	} else {
		return c.ownObjection(s)
	}

	// The member has no view of itself, or a stale one. Its peers may know more.
	for _, view := range c.views {
		if known := objection(view, a); known != "" {
			return known
		}
	}
	return reason
}

// ownObjection returns why a member does not count itself, or "". If the member also cannot dial a
// peer, the result says so, because nothing else examines its links. The result then omits the
// advice to wait, since such a member cannot ask for the decisions that it lacks.
func (c *cluster) ownObjection(s *member.Status) string {
	reason := objection(s, s.Self)
	for _, peer := range c.views {
		if failure := dialFailure(s, peer); reason != "" && failure != "" {
			if strings.HasPrefix(reason, roster.CatchingUp) {
				reason = roster.CatchingUp
			}
			return reason + "; but " + failure
		}
	}
	return reason
}

// excludeBadlyLinked excludes members until the rest all count each other. It takes the one with
// the most faulty links first, which need not leave the largest such set, and so may understate.
func (c *cluster) excludeBadlyLinked() {
	for {
		var worst paxos.NodeID
		var worstFaults []string
		for _, s := range c.views { // on a tie, the leader stays
			if faults := c.faultyLinks(s); len(faults) >= len(worstFaults) {
				worst, worstFaults = s.Self, faults
			}
		}
		if len(worstFaults) == 0 {
			return
		}
		for _, reason := range worstFaults {
			c.exclude(worst, reason)
		}
	}
}

// faultyLinks describes what is wrong between a member and the others, as far as they still count.
func (c *cluster) faultyLinks(s *member.Status) (faults []string) {
	for _, peer := range c.views {
		if !c.counted.Has(s.Self) || !c.counted.Has(peer.Self) {
			continue
		}
		problem := cmp.Or(dialFailure(s, peer), dialFailure(peer, s), silence(peer, s), silence(s, peer))
		if problem != "" {
			faults = append(faults, fmt.Sprintf("its link with %v does not work: %s", peer.Self, problem))
		} else if !counts(s, peer.Self) || !counts(peer, s.Self) {
			// Both count themselves, so one has old news of the other, or of the membership.
			faults = append(faults, fmt.Sprintf("it and %v do not count each other yet: wait", peer.Self))
		}
	}
	return faults
}

// dialFailure describes why a member cannot connect to a peer, or returns "".
func dialFailure(from, to *member.Status) string {
	for _, p := range from.Peers {
		if p.Address == to.Self && !p.Connected {
			return fmt.Sprintf("%v cannot connect to %v at %s: %s", from.Self, to.Self, p.At,
				cmp.Or(p.LastError, "no response yet"))
		}
	}
	return ""
}

// silence returns "" unless a member does not hear from a peer. It leaves out the member's own
// remedy, which is for a peer that is down.
func silence(view, of *member.Status) string {
	if objection(view, of.Self) != roster.Unheard(view.Self) {
		return ""
	}
	return fmt.Sprintf("%v does not hear from %v", view.Self, of.Self)
}

// counts reports whether a view knows a member, and has no objection to it.
func counts(view *member.Status, a paxos.NodeID) bool {
	isKnown := slices.Contains(view.Members, a) || view.Voters.MembersFrom(view.Slot).Has(a)
	return isKnown && objection(view, a) == ""
}
