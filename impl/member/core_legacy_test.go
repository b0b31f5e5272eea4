package member

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// seeingAsOld makes the member's network report an old frame version for some nodes.
func seeingAsOld(o *Options, old ...paxos.NodeID) {
	decorateNetwork(o, func(n Network) Network { return mixedLink{n, paxos.AddressesOf(old...)} })
}

// The operator must learn when a rollback ends. Like the transport, this network knows no version
// of the node itself.
func TestConversionOfAnOldDirectoryIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := legacyCluster(t, 2, func(o *Options) { seeingAsOld(o, 1, 2) })
		c.joined()
		c.kill(1)
		c.kill(2)

		conversions := &lineCounter{text: "converting the data directory"}
		c.options = func(o *Options) { conversions.attach(o); seeingAsOld(o, o.Self) }
		c.startAll()
		c.await(1, "session protocol 2", func(s Status) bool { return s.SessionProtocol == 2 })
		synctest.Wait()
		require.EqualValues(t, 2, conversions.lines.Load())
	})
}

// N2 and N3 never hear from each other, so only the log can tell them that all are upgraded.
func TestSessionProtocolStartsOnANetworkThatReportsNoVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := legacyCluster(t, 3, func(o *Options) {
			decorateNetwork(o, func(n Network) Network { return struct{ Network }{n} })
		})
		c.setFilter(func(from, to paxos.NodeID, _ []byte) bool { return from != 1 && to != 1 })
		c.joined()
		c.await(1, "session protocol 2", func(s Status) bool { return s.SessionProtocol == 2 })
	})
}

// In the old format, the node would forget the decisions since its checkpoint at each restart.
func TestNodeOfANewClusterStoresDecisionsWithoutKnowingAllVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, func(o *Options) { seeingAsOld(o, 3) })
		s.decideNoop()
		require.GreaterOrEqual(t, s.probe().Recoverable, s.slot)
	})
}

// Only a recent report of a leader that stores its decisions shows that it is in a long commit.
func TestOlderLeaderIsProbedSoonUnlessItIsKnownToCommit(t *testing.T) {
	for _, oldFormat := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, func(o *Options) {
				if seeingAsOld(o, 3); oldFormat && o.Self == 1 {
					name, data := LastRelease(*o, 7)
					f, err := o.files.Create(name)
					require.NoError(t, err)
					require.NoError(t, errors.Join(errorOf(f.Write(data)), f.Sync()))
				}
			})
			for range base.MaxProposals {
				s.send(1, paxos.Decision{Slot: s.slot})
				s.slot++
			}
			s.condition.JudgesProgress = false
			s.lead(10, 0)
			if !oldFormat {
				s.answered = math.MaxInt // The peers answer no more pings.
				s.lead(10, 0)
			}

			require.Zero(t, countOf[paxos.Propose](s))
			s.forward("anne")
			s.lead(4, 0)
			require.Positive(t, countOf[paxos.Propose](s))
		})
	}
}
