package member

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A slowLink describes how a node is connected to each of the others.
type slowLink struct {
	rate      int // bytes per second
	roundTrip time.Duration
	bare      bool // the network has no optional interface, and one queue for all frames
}

func (l slowLink) String() string {
	return fmt.Sprintf("%d kB per s, %v, bare=%t", l.rate/1000, l.roundTrip, l.bare)
}

func (l slowLink) timeFor(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(l.rate)
}

// options hides the optional interfaces of the network, if it is bare.
func (l slowLink) options(o *Options) {
	if l.bare {
		wrapLink(o, func(n *link) Network { return struct{ Network }{n} })
	}
}

// attach puts a node behind the link. The result counts the bytes that are sent to the node.
func (l slowLink) attach(c *cluster, a paxos.NodeID) *atomic.Int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	var sent atomic.Int64
	idleAt := map[[3]any]time.Time{}
	c.transit = func(from, to paxos.NodeID, size int, bulk bool) time.Duration {
		if from != a && to != a {
			return 0
		}
		if to == a {
			sent.Add(int64(size))
		}
		queue := [3]any{from, to, bulk && !l.bare}
		idleAt[queue] = base.Latest(idleAt[queue], time.Now()).Add(max(l.timeFor(size), time.Nanosecond))
		return time.Until(idleAt[queue]) + l.roundTrip/2
	}
	return &sent
}

// requireLinkSpeed waits until done reports that size bytes have crossed the link. That may take
// 1.3 times as long as the link needs, plus five leader timeouts, and 1.2 times the bytes.
func (l slowLink) requireLinkSpeed(t *testing.T, size int, sent *atomic.Int64, done func() bool) {
	start, allowed := time.Now(), l.timeFor(size)*13/10+5*DefaultLeaderTimeout
	for !done() {
		require.Less(t, time.Since(start), allowed, "%d bytes were sent", sent.Load())
		time.Sleep(10 * time.Millisecond)
	}

	ratio := float64(sent.Load()) / float64(size)
	t.Logf("%v of %v allowed, %.3f times the bytes", time.Since(start), allowed, ratio)
	require.Less(t, ratio, 1.2)
}

func TestSnapshotMovesAtTheSpeedOfTheLink(t *testing.T) {
	for _, test := range []struct {
		slowLink
		size int
	}{
		{slowLink{10_000, 10 * time.Millisecond, false}, 400_000},
		{slowLink{100_000, time.Millisecond, false}, 3_000_000},
		{slowLink{100_000, 80 * time.Millisecond, true}, 3_000_000},
		{slowLink{100_000, 80 * time.Millisecond, true}, 500_000},
		{slowLink{250_000, 150 * time.Millisecond, false}, 3_000_000},
		{slowLink{2_000_000, 80 * time.Millisecond, true}, 6_000_000},
		{slowLink{50_000_000, 80 * time.Millisecond, false}, 12_000_000},
	} {
		t.Run(test.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := ledBy(t, 1, func(o *Options) {
					o.Machine = ballast{size: test.size}.newMachine
					test.options(o)
				})
				c.addrs[4] = "in memory 4"
				sent := test.attach(c, 4)
				m := c.start(4)
				test.requireLinkSpeed(t, test.size, sent, func() bool { return m.Status().Joined })
			})
		})
	}
}

// An offer has the first decisions after the snapshot, and may itself take seconds.
func TestOnlyOneMemberSendsItsOfferOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, commands, commandSize = 300_000, 10, 20_000
		c := ledBy(t, 1, func(o *Options) { o.Machine = ballast{size: size}.newMachine })
		for range commands {
			c.invoke(1, strings.Repeat("x", commandSize))
		}

		link := slowLink{rate: 100_000, roundTrip: 20 * time.Millisecond}
		c.addrs[4] = "in memory 4"
		sent := link.attach(c, 4)
		m := c.start(4)
		link.requireLinkSpeed(t, size+commands*commandSize, sent, func() bool { return m.Status().Joined })
	})
}

// busyLinks implements Links for a network on which bulk bytes arrive all the time.
type busyLinks struct {
	*link
	start time.Time
	rate  int
}

func withBusyLinks(rate int) func(*Options) {
	return func(o *Options) { wrapLink(o, func(l *link) Network { return busyLinks{l, time.Now(), rate} }) }
}

func (busyLinks) Connected(paxos.NodeID) bool { return true }
func (n busyLinks) Received(paxos.NodeID) uint64 {
	return uint64(time.Since(n.start).Seconds() * float64(n.rate))
}

// A leader that has restarted follows a peer, which may still take it for the leader. An election may
// need the reports of both.
func TestMemberReportsAStallAlthoughCommandsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, withBusyLinks(200_000))
		s.repeat(4, 1)
		require.Zero(t, countOf[paxos.Stalled](s), "the bytes may be those of a decision")
		s.repeat(3, 1, &peermsg.Command{ID: 1})
		require.Positive(t, countOf[paxos.Stalled](s))
	})
}

func TestOversizedFrameMovesAtTheSpeedOfTheLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 900_000
		slow := slowLink{rate: 100_000, roundTrip: 20 * time.Millisecond}
		c := newCluster(t, 2, func(o *Options) {
			o.Machine, o.Transport.MaxFrame = ballast{}.newMachine, size/2
			withBusyLinks(map[paxos.NodeID]int{2: slow.rate}[o.Self])(o)
		})
		sent := slow.attach(c, 2)
		c.joined()
		require.NoError(t, c.nodes[1].TransferLeadership(t.Context(), 1))
		time.Sleep(2 * time.Second)

		var done atomic.Bool
		go func() {
			_, err := c.nodes[1].Invoke(t.Context(), strings.Repeat("x", size))
			done.Store(err == nil)
		}()
		slow.requireLinkSpeed(t, size, sent, done.Load)
	})
}

func TestMissedDecisionsMoveAtTheSpeedOfTheLink(t *testing.T) {
	for _, link := range []slowLink{
		{100_000, 80 * time.Millisecond, false},
		{100_000, 80 * time.Millisecond, true},
		{2_000_000, 20 * time.Millisecond, true},
	} {
		for sources := 1; sources <= 2; sources++ {
			t.Run(fmt.Sprintf("%v, sources=%d", link, sources), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { missDecisions(t, link, sources) })
			})
		}
	}
}

// missDecisions has N3 catch up from N1, or from N1 and N2.
func missDecisions(t *testing.T, link slowLink, sources int) {
	const slots, size = 600, 2000
	c := ledBy(t, 1, func(o *Options) {
		o.Machine = ballast{}.newMachine
		link.options(o)
	})
	c.set(c.cut, 3, true)
	for range slots {
		c.invoke(1, strings.Repeat("x", size))
	}

	sent, end := link.attach(c, 3), c.nodes[1].Status().Slot
	if sources == 1 {
		c.setFilter(func(from, to paxos.NodeID, _ []byte) bool { return from == 3 && to == 2 })
	} else {
		// If N3 asks both twice, each takes the other's first decisions for its own, and sends more.
		const secondWindow = 512 << 10
		sent.Add(-secondWindow)
	}
	c.set(c.cut, 3, false)
	link.requireLinkSpeed(t, slots*size, sent, func() bool { return c.nodes[3].Status().Slot >= end })
}

func TestLostLargeFrameIsSoonSentAgainOnABareNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, slowLink{bare: true}.options)
		hasLost := map[paxos.NodeID]bool{}
		c.setFilter(func(_, to paxos.NodeID, frame []byte) bool {
			isFirst := len(frame) > base.LargeMessage && !hasLost[to]
			hasLost[to] = hasLost[to] || isFirst
			return isFirst
		})
		start := time.Now()
		c.invoke(1, strings.Repeat("x", 900_000))
		require.Less(t, time.Since(start), DefaultLeaderTimeout, "no election is needed")
	})
}
