package tolerance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/roster"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// A link {a, b} that is broken keeps a from hearing b.
type link [2]paxos.NodeID

// statusesOf returns what the members of a cluster report. N1 leads.
func statusesOf(size int, broken ...link) (statuses []member.Status) {
	var members []paxos.NodeID
	for i := range size {
		members = append(members, paxos.NodeID(i+1))
	}
	for _, a := range members {
		t := &member.Tolerance{Failures: (size - 1) / 2}
		for _, b := range members {
			if slices.Contains(broken, link{a, b}) {
				t.Failures--
				t.Uncounted = append(t.Uncounted, member.UncountedMember{Node: b, Reason: roster.Unheard(a)})
			}
		}
		statuses = append(statuses, member.Status{Self: a, Joined: true, Votes: true, Leads: a == 1, Slot: 10,
			Members: members, LeaderTimeout: time.Second, Tolerance: t})
	}
	return statuses
}

func TestReasons(t *testing.T) {
	with := func(statuses []member.Status, change func(last *member.Status)) []member.Status {
		change(&statuses[len(statuses)-1])
		return statuses
	}
	behind := &member.Tolerance{Uncounted: []member.UncountedMember{{Node: 3, Reason: "it is catching up: wait"}}}
	const silent = "it has not reported its status: check that it runs, and that the configuration has its http address"
	for name, test := range map[string]struct {
		statuses []member.Status
		want     string
	}{
		"one":        {statusesOf(1), "{0 []}"},
		"two":        {statusesOf(2), "{0 []}"},
		"one of two": {statusesOf(2, link{1, 2})[:1], "{-1 [{N2 " + roster.Unheard(1) + "}]}"},
		"three":      {statusesOf(3), "{1 []}"},
		"down":       {statusesOf(3, link{1, 3}, link{2, 3})[:2], "{0 [{N3 " + roster.Unheard(1) + "}]}"},
		"silent":     {statusesOf(3)[:2], "{0 [{N3 " + silent + "}]}"},
		"one way": {statusesOf(3, link{2, 3}),
			"{0 [{N3 its link with N2 does not work: N2 does not hear from N3}]}"},
		"wrong address": {with(statusesOf(3, link{2, 3}, link{3, 2}), func(s *member.Status) {
			s.Peers = []transport.Peer{{Address: 1, Connected: true}, {Address: 2, At: "n2:1", LastError: "refused"}}
		}), "{0 [{N3 its link with N2 does not work: N3 cannot connect to N2 at n2:1: refused}]}"},
		"behind": {with(statusesOf(3), func(s *member.Status) { s.Tolerance = behind }),
			"{0 [{N3 it is catching up: wait}]}"},
		"behind, and cannot dial": {with(statusesOf(3), func(s *member.Status) {
			s.Tolerance, s.Peers = behind, []transport.Peer{{Address: 2, At: "n2:1", LastError: "bad certificate"}}
		}), "{0 [{N3 it is catching up; but N3 cannot connect to N2 at n2:1: bad certificate}]}"},
		"stopped": {with(statusesOf(3), func(s *member.Status) { s.Error = "disk" }),
			"{0 [{N3 it has stopped: restart it}]}"},
		"hung": {with(statusesOf(3), func(s *member.Status) { s.Turn = time.Minute }),
			"{0 [{N3 its event loop is blocked: check its disk}]}"},
		"empty": {with(statusesOf(3), func(s *member.Status) { s.Joined, s.Tolerance = false, nil }),
			"{0 [{N3 its data directory has no vote}]}"},
		"lagging": {with(statusesOf(3), func(s *member.Status) { s.Slot, s.Tolerance.Failures = 5, 0 }),
			"{0 [{N3 it has yet to apply the last membership change: wait}]}"},
		"unaware of a member": {with(statusesOf(3), func(s *member.Status) { s.Slot, s.Members = 5, s.Members[1:] }),
			"{0 [{N3 it and N1 do not count each other yet: wait}]}"},
		"learner without links": {append(statusesOf(3), member.Status{Self: 4, Joined: true, Learner: true,
			Tolerance: &member.Tolerance{Failures: -2}}), "{1 []}"},
		"a member leaves": {with(statusesOf(3), func(s *member.Status) {
			s.Slot = 11
			s.Voters = paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3},
				{Address: 3, From: 20}}
		}), "{0 []}"},
	} {
		require.Equal(t, test.want, fmt.Sprint(*Of(test.statuses)), name)
	}

	require.Nil(t, Of(nil))
	require.Nil(t, Of(with(statusesOf(3), func(s *member.Status) { s.Tolerance = nil })),
		"a status without a tolerance")
}

// largestConnected returns the size of the largest subset of nodes without a broken link.
func largestConnected(nodes paxos.Addresses, broken []link) (size int) {
	for subset := nodes; subset != 0; subset = (subset - 1) & nodes {
		if !slices.ContainsFunc(broken, func(l link) bool { return subset.Has(l[0]) && subset.Has(l[1]) }) {
			size = max(size, subset.Len())
		}
	}
	return size
}

// With random broken links and silent members, any failures up to the tolerance leave a connected
// majority, and a tolerance below the best has a reason.
func TestNeverOverstates(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		size := 1 + random.IntN(7)
		var broken []link
		for range random.IntN(6) {
			if l := (link{paxos.NodeID(1 + random.IntN(size)), paxos.NodeID(1 + random.IntN(size))}); l[0] != l[1] {
				broken = append(broken, l)
			}
		}
		statuses := statusesOf(size, broken...)
		all := paxos.AddressesOf(statuses[0].Members...)
		statuses = statuses[:max(1, size-random.IntN(5)/4)]

		got := Of(statuses)
		for _, s := range statuses {
			require.LessOrEqual(t, got.Failures, s.Tolerance.Failures, "seed %d", seed)
		}
		require.Equal(t, got.Failures < (size-1)/2, len(got.Uncounted) > 0, "seed %d", seed)
		for running := all; running != 0; running = (running - 1) & all {
			if size-running.Len() == got.Failures {
				require.Greater(t, 2*largestConnected(running, broken), size, "seed %d: %v run", seed, running.List())
			}
		}
	}
}
