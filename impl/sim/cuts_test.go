package sim

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// To try 2,000 random ways to cut the links of five nodes, which takes a minute:
//
//	go test ./impl/sim -v -run LinksCutOneWay -args -cuts 2000 | grep longest
var cutCount = flag.Int("cuts", 20, "number of random ways to cut the links of five nodes")

// runWithCutLinks runs a cluster with a busy client at each node under a fault of 20 s. It returns
// the longest time without a response while some node was connected to a majority, and fails if
// that exceeds bound.
func runWithCutLinks(t *testing.T, nodes int, bound time.Duration, cut []Link,
	period, share time.Duration) time.Duration {
	o := options(nodes, 1<<30, Faults{})
	o.Clients, o.Busy, o.Limit, o.MaxSilence = nodes, true, 25*time.Second, bound
	o.Lasting = []Lasting{{From: 5 * time.Second, Until: o.Limit, Cut: cut, Period: period, For: share}}
	return mustRun(t, o, Seeded(1)).Silence
}

// Whichever directions of the links are cut, the cluster makes progress if some node keeps links
// both ways to a majority. The number of a subtest has a bit for each direction of each link.
//
// Five nodes get a longer bound than three: nodes that cannot lead try to, and depose a leader that
// can.
func TestLinksCutOneWay(t *testing.T) {
	var longest3, longest5 time.Duration
	stride, samples := 1, *cutCount
	if !testenv.AtLeast(testenv.CI) {
		stride, samples = 5, 3
	}
	for set := 0; set < 1<<6; set += stride {
		subtest(t, fmt.Sprint("3 nodes/", set), func(t *testing.T) {
			longest3 = max(longest3, runWithCutLinks(t, 3, 5*time.Second, someLinks(3, set), 0, 0))
		})
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range samples {
		set := random.IntN(1 << 20)
		subtest(t, fmt.Sprint("5 nodes/", set), func(t *testing.T) {
			longest5 = max(longest5, runWithCutLinks(t, 5, 15*time.Second, someLinks(5, set), 0, 0))
		})
	}
	t.Logf("the longest silence: %v with 3 nodes, %v with 5", longest3, longest5)
}

// someLinks returns the links whose bits are in set.
func someLinks(nodes, set int) (some []Link) {
	all := paxos.AddressesOf((&Options{Nodes: nodes}).members()...)
	for i, link := range linksBetween(all, all) {
		if set>>i&1 == 1 {
			some = append(some, link)
		}
	}
	return some
}

// The first leader's links flap: they are cut for a tenth, half or nine tenths of each period. No
// period may resonate with a timeout so that the other nodes, which stay connected, get no
// responses.
func TestLongLeaderFlaps(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testLeaderFlaps(t, 1)
}

// TestLeaderFlaps is TestLongLeaderFlaps for every seventh period.
func TestLeaderFlaps(t *testing.T) { testLeaderFlaps(t, 7) }

func testLeaderFlaps(t *testing.T, stride int) {
	var longest time.Duration
	for i, period := range periods() {
		if i%stride != 0 {
			continue
		}
		for _, nodes := range []int{3, 5} {
			leader, all := paxos.AddressesOf(1), paxos.AddressesOf((&Options{Nodes: nodes}).members()...)
			cut := append(linksBetween(leader, all), linksBetween(all, leader)...)
			share := period * time.Duration(1+4*((i+nodes)%3)) / 10
			subtest(t, fmt.Sprintf("%d nodes/%v of %v", nodes, share, period), func(t *testing.T) {
				longest = max(longest, runWithCutLinks(t, nodes, 5*time.Second, cut, period, share))
			})
		}
	}
	t.Log("the longest silence:", longest)
}

// periods returns 0.1 to 5 s in steps of 0.1 s, and the multiples of each timeout of the
// protocol up to 5 s.
func periods() []time.Duration {
	set := map[time.Duration]bool{}
	for _, step := range []time.Duration{
		100 * time.Millisecond, paxos.LeaderTimeout, paxos.LeaderTimeout / 2,
		paxos.FollowInterval, paxos.AcceptRetransmit,
		paxos.AcceptRetransmit / 8, paxos.PrepareRetransmit, paxos.InvokeRetransmit,
		paxos.CatchupInterval, paxos.JoinRetransmit,
	} {
		for period := step; period <= 5*time.Second; period += step {
			set[period] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}
