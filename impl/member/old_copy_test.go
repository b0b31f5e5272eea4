package member

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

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
