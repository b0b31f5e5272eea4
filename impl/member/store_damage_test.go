package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// An unreadableStore fails to open so many views.
type unreadableStore struct {
	Store
	failures *atomic.Int64
	err      error
}

func (s unreadableStore) View() (batch.View, error) {
	if s.failures.Add(-1) >= 0 {
		return nil, s.err
	}
	return s.Store.View()
}

func (c *storeCluster) invokeAt(a paxos.NodeID, input string) error {
	_, err := c.nodes[a].Invoke(await.Context(c.t), input)
	return err
}

func TestUnreadableStoreLeavesService(t *testing.T) {
	const always = math.MaxInt64
	badPage := errors.New("bad page")
	_, badValue := json.Marshal(math.NaN())
	for name, test := range map[string]struct {
		failures []int64 // for each member
		err      error
		leaves   bool
	}{
		"one of three":       {[]int64{always, 0, 0}, badPage, true},
		"two of three":       {[]int64{always, always, 0}, badPage, true},
		"one of two":         {[]int64{always, 0}, badPage, true},
		"the only member":    {[]int64{always}, badPage, true},
		"once":               {[]int64{1, 0, 0}, badPage, false},
		"once, alone":        {[]int64{1}, badPage, false},
		"all members":        {[]int64{always, always, always}, badPage, false},
		"the encoder, alone": {[]int64{always}, badValue, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var failures [4]atomic.Int64
				quarantines := &lineCounter{text: "quarantined:"}
				c := newStoreCluster(t, len(test.failures), func(o *Options) {
					quarantines.attach(o)
					o.CompareEvery = time.Second
					open, left := o.Store, &failures[o.Self]
					o.Store = func(dir string) (Store, error) {
						s, err := open(dir)
						return unreadableStore{s, left, test.err}, err
					}
				})
				c.startAll()
				c.joined()
				time.Sleep(3 * time.Second)
				for i, n := range test.failures {
					failures[i+1].Store(n)
				}
				require.NoError(t, c.invokeAt(1, "first"))
				time.Sleep(5 * time.Second)

				status := c.nodes[1].Status()
				require.Equal(t, test.leaves, quarantines.lines.Load() > 0)
				require.Equal(t, test.failures[0] == always, strings.Contains(status.Unreadable, test.err.Error()))
				if test.leaves {
					require.Contains(t, status.Unreadable, "empty data directory")
					c.kill(1)
					c.start(1)
					require.ErrorIs(t, c.invokeAt(1, "refused"), ErrDiffers)
				}

				for i := range failures {
					failures[i].Store(0)
				}
				time.Sleep(5 * time.Second)
				require.Empty(t, c.nodes[1].Status().Unreadable)
				require.NoError(t, c.invokeAt(1, "second"))
			})
		})
	}
}

func TestDeletedStoreStopsTheMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoreCluster(t, 1, func(o *Options) {
			// Like a database with open files, this store does not notice.
			o.Store = func(string) (Store, error) { return membertest.OpenFileStore(t.TempDir(), new(ledger)) }
			o.CompareEvery = time.Second
		})
		c.startAll()
		require.NoError(t, c.invokeAt(1, "first"))
		require.NoError(t, os.RemoveAll(c.storesOf(1)[0]))
		time.Sleep(3 * time.Second)
		require.Regexp(t, "has been deleted.*join with an empty one", c.nodes[1].Err())
		c.kill(1)
	})
}

func TestConversionBoundsItsTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands, perTransaction = 100, 16
		c := newStoreCluster(t, 1, func(o *Options) { o.CheckpointBytes = perTransaction << 10 })
		c.inMemory[1] = true
		c.startAll()
		for i := range commands {
			require.NoError(t, c.invokeAt(1, fmt.Sprint(i)))
		}

		c.inMemory[1] = false
		for range 2 { // The second start continues from a mark that the replay has written.
			c.kill(1)
			c.start(1)
			require.NoError(t, c.nodes[1].Barrier(await.Context(t)))
			require.GreaterOrEqual(t, int(c.controls[1].commits.Load()), commands/perTransaction)
		}
		require.Equal(t, commands, strings.Count(c.finish(), "\n"))
	})
}

func TestSalvageReadsStores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands = 20
		c := newStoreCluster(t, 3, withFrequentCommits)
		c.inMemory[3] = true
		c.startAll()
		c.joined()
		for i := range commands {
			require.NoError(t, c.invokeAt(1, fmt.Sprint(i)))
		}
		synctest.Wait()
		logs := map[paxos.NodeID]disk.Files{}
		for a := paxos.NodeID(1); a <= 3; a++ {
			c.kill(a)
			logs[a] = c.disks[a]
		}

		salvageOf := func(nodes ...paxos.NodeID) (found int, s *Salvaged, err error) {
			var likely strings.Builder
			o := SalvageOptions{Likely: &likely, TempDir: t.TempDir()}
			o.Store = func(dir string) (Store, error) { return membertest.OpenFileStore(dir, new(ledger)) }
			var files []disk.Files
			var sources []store.Source
			for _, a := range nodes {
				files = append(files, logs[a])
				sources = append(sources, storeSource{storedirs.In(filepath.Join(c.root, a.String())), &o})
			}
			s, err = salvageStores(files, sources, o, base.DefaultLimits)
			require.NoError(t, os.Remove(o.TempDir), "no copy is left")
			return strings.Count(likely.String(), "\n"), s, err
		}
		for _, nodes := range [][]paxos.NodeID{{1}, {3}, {3, 2, 1}, {1}} {
			found, _, err := salvageOf(nodes...)
			require.NoError(t, err)
			require.Equal(t, commands, found, nodes)
		}

		// N1 keeps only its log, and N2 only its store.
		require.NoError(t, os.WriteFile(c.storesOf(1)[0]+"/state", []byte("damaged"), 0o600))
		logs[2] = new(disk.Memory)
		_, _, err := salvageOf(1)
		require.ErrorContains(t, err, "no data directory has an intact snapshot")
		found, s, err := salvageOf(1, 2)
		require.NoError(t, err)
		require.Equal(t, commands, found)
		require.Equal(t, []paxos.NodeID{1, 2, 3}, s.Lost)
	})
}
