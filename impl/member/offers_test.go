package member

import (
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/internal/testutil/await"
)

// messageIn returns a frame's first message of type T.
func messageIn[T any](frame []byte) (message T, ok bool) {
	parts, _ := peermsg.Decode(1, frame)
	for _, part := range parts {
		for _, m := range []any{part.Message, part.Paxos} {
			if message, ok = m.(T); ok {
				return message, true
			}
		}
	}
	return message, false
}

// The sender of a snapshot keeps the log that follows it. A node that took the next offer instead
// would restore one snapshot after another.
func TestFreshlyRestoredNodeIgnoresTheSnapshotOfAnotherFollower(t *testing.T) {
	const leader, laterSlot = 1, 1000
	for name, test := range map[string]struct {
		first, second paxos.NodeID
		pause         time.Duration
		fetches       bool
	}{
		"another follower": {first: leader, second: 2},
		"much later":       {first: leader, second: 2, pause: 10 * time.Second, fetches: true},
		"the same sender":  {first: 2, second: 2, fetches: true},
		"the leader":       {first: 2, second: leader, fetches: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newStoreCluster(t, 3, nil)
			c.joined()
			require.NoError(t, c.nodes[leader].TransferLeadership(await.Context(t), leader))
			c.wipe(3)

			var fetches atomic.Bool
			c.setFilter(func(_, to paxos.NodeID, frame []byte) bool {
				if r, _ := messageIn[peermsg.ChunkRequest](frame); r.Want.Slot == laterSlot {
					fetches.Store(true)
				}
				_, isJoin := messageIn[paxos.Join](frame)
				return isJoin && to != test.first
			})
			c.start(3)
			c.await(3, "the snapshot", func(s Status) bool { return s.Votes && s.Leader == leader })

			time.Sleep(test.pause)
			later := transfer.NewState(paxos.Welcome{Slot: laterSlot,
				State: paxos.State{Machine: "text", Voters: c.nodes[leader].Status().history}}).Offer
			c.receive[3](test.second, frameOf(peermsg.SnapshotOffer{Offer: later}.Append(nil)))
			time.Sleep(DefaultLeaderTimeout)
			require.Equal(t, test.fetches, fetches.Load(), name)
		})
	}
}

// Options.Removed keeps the cluster's state from an empty node, even if an offer for its old data
// directory arrives late.
func TestBarredNodeCannotFetchWhatItsOldProcessWasOffered(t *testing.T) {
	t.Run("it greets", func(t *testing.T) { offerToBarredNode(t, true) })
	t.Run("it only asks to join", func(t *testing.T) { offerToBarredNode(t, false) })
}

func offerToBarredNode(t *testing.T, greets bool) {
	synctest.Test(t, func(t *testing.T) {
		var barred []paxos.NodeID
		c := newStoreCluster(t, 3, func(o *Options) {
			withShortLog(o)
			if o.Self != 3 {
				o.Removed = barred
			}
		})
		c.joined()
		time.Sleep(time.Second)
		for _, a := range c.first {
			c.kill(a)
		}
		barred = []paxos.NodeID{3}
		c.start(1)
		c.start(2)
		c.truncateLogs()
		c.truncateLogs()

		held := make(chan func(), 1)
		c.setFilter(func(from, to paxos.NodeID, frame []byte) bool {
			_, isOffer := messageIn[peermsg.SnapshotOffer](frame)
			if isOffer && len(held) == 0 {
				frame = slices.Clone(frame)
				held <- func() { c.receive[to](from, frame) }
			}
			return isOffer
		})
		c.start(3)
		deliverOffer := await.Receive(t, "an offer", held)

		c.wipe(3)
		c.setFilter(func(from, _ paxos.NodeID, frame []byte) bool {
			_, isGreeting := messageIn[*peermsg.Greeting](frame)
			_, isOffer := messageIn[peermsg.SnapshotOffer](frame)
			return !greets && (from == 3 && isGreeting || isOffer)
		})
		c.start(3)
		if !greets {
			time.Sleep(5 * DefaultLeaderTimeout)
		}
		deliverOffer()
		time.Sleep(5 * time.Second)
		require.False(t, c.nodes[3].Status().Joined)
	})
}

// A sender with a busy disk is slow with a chunk. To take another offer would be to start over.
func TestFollowerStaysWithASlowSenderThatAnswersPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.send(3, s.offer(s.slot+100))
		s.repeat(int(transfer.Patience/2/DefaultLeaderTimeout), 1, s.offer(s.slot+99))
		_, to := sentOf[peermsg.ChunkRequest](s)
		require.Equal(t, []paxos.NodeID{3}, slices.Compact(to))
	})
}

// An unopenableDir stores snapshots, but cannot read them back.
type unopenableDir struct{ disk.Files }

func (unopenableDir) Open(string) (io.ReadCloser, error) { return nil, fs.ErrPermission }

// It would otherwise fetch the snapshot again and again, and tell nobody why.
func TestNodeStopsIfItCannotReadTheSnapshotThatItHasFetched(t *testing.T) {
	state := strings.Repeat("x", 2<<20) // large enough for a file of its own
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, func(o *Options) {
			o.Machine = func() paxos.StateMachine { return &blob{text: state} }
			if o.Self == 2 {
				o.files = unopenableDir{o.files}
			}
		})
		c.startAll()
		await.Receive(t, "the stop", c.nodes[2].Done())
		require.ErrorIs(t, c.nodes[2].Err(), ErrDisk)
		require.ErrorIs(t, c.nodes[2].Err(), fs.ErrPermission)
	})
}
