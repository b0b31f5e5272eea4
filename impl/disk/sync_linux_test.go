package disk

import (
	"math/rand/v2"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/synctrace"
)

func TestRealFilesAreSynced(t *testing.T) {
	synctrace.Run(t, func(root string) {
		setLarge(t, 1)
		dir, next, random := Dir(root+"/data/bank/N2"), steps(1), rand.New(rand.NewPCG(1, 0))
		durable := func(err error) {
			require.NoError(t, err)
			synctrace.AllDurable()
		}
		for _, open := range []func(Files, Identity) (*Log, error){Create, Open} {
			log, err := open(dir, node)
			durable(err)
			for range 20 {
				writes := next()
				durable(storeSome(log, writes, map[string]string{}, random))
				log.Append(writes)
				durable(log.Sync())
			}
			log.Append(checkpoint(log.Latest(), "a snapshot with a file of its own"))
			durable(log.Sync())
			require.NotNil(t, log.state)

			// The first overwrites zeros, the second needs another record, and the last extends the file.
			for _, size := range []int{1, 4 * sector, 2 * minRoom} {
				command := paxos.Proposal{Input: string(make([]byte, size))}
				log.Append([]paxos.Write{paxos.Voted{Slot: 200, Vote: paxos.Vote{Proposal: command}}})
				log.beginFlush()()
				durable(log.endFlush())
			}
			log.Append(vote(201))
			durable(log.Close())
		}
	})
}

// The kernel refuses to sync /dev/null. So even without strace, the error shows that it was asked.
func TestSyncReturnsTheErrorOfTheKernel(t *testing.T) {
	dir := Dir(t.TempDir())
	require.NoError(t, os.Symlink(os.DevNull, dir.path("file")))
	f := must(dir.Create("file"))
	defer f.Close()
	for _, size := range []int{1, 1, maxRoom} {
		must(f.Write(make([]byte, size)))
		require.ErrorIs(t, f.Sync(), syscall.EINVAL)
	}
	require.ErrorIs(t, Dir(os.DevNull).sync(), syscall.EINVAL)
}
