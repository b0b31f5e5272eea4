package member

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// These tests run a member on an old copy of its data directory, which no peer recognizes. The copy
// starts with the same disk ID and log segment as the original did.

// copyDisk stops a member, and returns a copy of its data directory.
func (c *cluster) copyDisk(a paxos.NodeID) *unsafeDisk {
	c.kill(a)
	copied := &unsafeDisk{}
	names, err := c.disks[a].List()
	require.NoError(c.t, err)
	for _, name := range names {
		data, err := c.disks[a].Read(name)
		require.NoError(c.t, err)
		f, err := copied.Memory.Create(name)
		require.NoError(c.t, err)
		_, err = f.Write(data)
		require.NoError(c.t, err)
	}
	return copied
}

// The replicated state holds the output of the original's last batch.
func TestOldCopyDoesNotGetTheOutputOfTheOriginalsBatch(t *testing.T) {
	for name, originals := range map[string][]string{"one process": {"anne"}, "two processes": {"anne", "bob"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// Without comparisons all batches have one command, so each output fits each batch.
				c := ledBy(t, 1, func(o *Options) { o.CompareEvery = -1 })
				copied := c.copyDisk(2)
				for _, client := range originals {
					c.leadOneProcess(t, 2, client)
				}
				c.disks[2] = copied
				c.leadOneProcess(t, 2, "carl")
			})
		})
	}
}

// leadOneProcess starts a member, has it lead and execute commands of a new client, and stops it.
func (c *cluster) leadOneProcess(t *testing.T, a paxos.NodeID, client string) {
	time.Sleep(time.Second) // Another member takes over, and then opens the session of this one.
	m := c.start(a)
	time.Sleep(time.Second)
	require.NoError(t, m.TransferLeadership(await.Context(t), a))
	for count := 1; count <= 3; count++ {
		output, err := m.Invoke(withinTimeouts(t, 50), client)
		require.NoError(t, err)
		require.Equal(t, strconv.Itoa(count), output, "the commands of %s", client)
	}
	c.kill(a)
}

// The leader's responses to the original may still be in flight.
func TestOldCopyDoesNotGetTheResponsesToTheOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		copied := c.copyDisk(2)
		var responses [][]byte
		c.setFilter(func(_, to paxos.NodeID, frame []byte) bool {
			if _, ok := messageIn[*peermsg.Response](frame); ok && to == 2 {
				responses = append(responses, slices.Clone(frame))
			}
			return false
		})
		_, err := c.start(2).Invoke(await.Context(t), "original")
		require.NoError(t, err)
		c.kill(2)

		c.setFilter(func(from, _ paxos.NodeID, _ []byte) bool { return from == 2 })
		require.NotEmpty(t, responses)
		c.disks[2] = copied
		m, result := c.start(2), make(chan error, 1)
		go func() {
			_, err := m.Invoke(withinTimeouts(t, 50), "copy")
			result <- err
		}()
		for _, frame := range responses {
			time.Sleep(time.Millisecond)
			c.receive[2](1, frame)
		}
		require.Error(t, <-result, "no peer has received the command")
	})
}

// A late response to a read of the original would complete a read of the copy with a stale state.
func TestOldCopyDoesNotRepeatTheReadIDsOfTheOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		copied := c.copyDisk(2)
		readIDs := func() (ids []uint64) {
			c.setFilter(func(from, _ paxos.NodeID, frame []byte) bool {
				if ask, ok := messageIn[paxos.Ask](frame); ok && from == 2 {
					ids = append(ids, ask.Number)
				}
				return false
			})
			require.NoError(t, c.start(2).Barrier(await.Context(t)))
			c.kill(2)
			c.setFilter(nil)
			require.NotEmpty(t, ids)
			return ids
		}
		original := readIDs()
		c.disks[2] = copied
		for _, id := range readIDs() {
			require.NotContains(t, original, id)
		}
	})
}

func TestRestartedNodeCastsReportedVotesWithoutAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.kill(2)
		s.member = s.start(2)
		accept := s.accept(1, 10)
		s.send(1, accept, paxos.Ask{Number: 1}, paxos.Active{BallotNum: s.ballot, Slot: s.slot})
		requests, to := sentOf[peermsg.VotesRequest](s)
		require.Subset(t, to, []paxos.NodeID{1, 3})
		assert.True(t, s.member.Status().Recovering)

		report := peermsg.VotesReport{Number: requests[0].Number, Promised: s.ballot}
		s.send(3, report) // a build without summaries
		report.Votes.Put(accept.Slot, paxos.Vote{BallotNum: s.ballot, Proposal: accept.Proposal})
		s.send(1, report.Summary())
		time.Sleep(3 * DefaultLeaderTimeout)
		assert.Equal(t, []paxos.NodeID{1}, s.member.Status().Awaited)
		s.send(1, report)
		time.Sleep(10 * time.Millisecond) // for the fsync
		assert.False(t, s.member.Status().Recovering)
		assert.Equal(t, accept.Slot, s.member.Status().Voted)
		assert.Zero(t, countOf[paxos.Accepted](s)+countOf[paxos.Told](s))

		s.send(1, accept)
		assert.Equal(t, 1, countOf[paxos.Accepted](s))
	})
}

// The tolerance is what cluster status and a rolling restart go by.
func TestWaitingNodeDoesNotCountAndCannotLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.kill(2)
		c.setFilter(func(_, _ paxos.NodeID, frame []byte) bool {
			_, isReport := messageIn[peermsg.VotesReport](frame)
			_, isSummary := messageIn[peermsg.VotesSummary](frame)
			return isReport || isSummary
		})
		m := c.start(2)
		time.Sleep(3 * DefaultLeaderTimeout / 2)
		assert.True(t, m.Status().Recovering)
		assert.Zero(t, c.nodes[1].Status().Tolerance.Failures)

		time.Sleep(3 * DefaultLeaderTimeout)
		assert.False(t, m.Status().Recovering)
		assert.Equal(t, 1, c.nodes[1].Status().Tolerance.Failures)
	})
}

// N3 lacks a write, and reaches only the copy. N1 has the write.
func TestOldCopyLosesNoWriteThatAPeerHas(t *testing.T) {
	for _, hadVote := range []bool{true, false} {
		t.Run(fmt.Sprint("the copy has its vote: ", hadVote), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := ledBy(t, 1, nil)
				if !hadVote {
					c.wipe(2)
					c.set(c.cut, 2, true)
					c.start(2)
				}
				copied := c.copyDisk(2)
				c.set(c.cut, 2, false)
				c.start(2)
				time.Sleep(5 * time.Second)
				require.True(t, c.nodes[2].Status().Votes)

				c.kill(3)
				require.Equal(t, "1", c.invoke(1, "anne"))
				c.kill(1)
				c.kill(2)
				c.disks[2] = copied
				c.setFilter(func(from, to paxos.NodeID, _ []byte) bool { return from != 2 && to != 2 })
				c.transit = func(from, _ paxos.NodeID, _ int, _ bool) time.Duration {
					if from == 1 {
						return 15 * time.Millisecond
					}
					return 0
				}
				c.startAll()
				output, err := c.nodes[3].Read(withinTimeouts(t, 50), "anne")
				require.NoError(t, err)
				assert.Equal(t, "1", output)
			})
		})
	}
}

// N2 and N3 could elect a leader long before the write has crossed the link of N1.
func TestOldCopyWaitsForALargeWriteOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate = 200_000
		c := ledBy(t, 1, nil)
		copied := c.copyDisk(2)
		c.start(2)
		c.kill(3)
		require.Equal(t, "1", c.invoke(1, "anne "+strings.Repeat("x", 900_000)))
		require.Equal(t, "2", c.invoke(1, "anne")) // With this vote, N1 stores that the first is decided.
		c.kill(1)
		c.kill(2)

		c.disks[2] = copied
		c.slowDown(1, time.Millisecond, rate)
		c.options = withBusyLinks(rate)
		c.startAll()
		output, err := c.nodes[3].Read(withinTimeouts(t, 200), "anne")
		require.NoError(t, err)
		assert.Equal(t, "2", output)
	})
}
