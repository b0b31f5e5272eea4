package member

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/internal/await"
)

// TestAMinorityOfDisks destroys a majority of the disks of random clusters while clients use them.
// The salvaged state has all decisions that the remaining disks knew, and contradicts no command
// that any node had executed.
func TestAMinorityOfDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		perhaps := 0
		for seed := range uint64(12) {
			random := rand.New(rand.NewPCG(seed, 4))
			size := 3 + 2*random.IntN(2)
			c := newCluster(t, size, func(o *Options) {
				o.Machine = newTape
				o.CheckpointBytes = 1 + random.IntN(500)
			})
			c.joined()
			stop := make(chan struct{})
			for i := range 4 {
				go func() {
					for n := 0; ; n++ {
						select {
						case <-stop:
							return
						default:
							if m := c.any(i + n); m != nil {
								_, _ = m.Invoke(await.Answer(t), fmt.Sprintf("%d-%d;", i, n))
							}
						}
					}
				}()
			}
			longest, executed := "", map[paxos.Address]string{}
			for _, i := range random.Perm(size) {
				time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
				a := paxos.Address(i + 1)
				m := c.nodes[a]
				c.kill(a)
				executed[a] = m.core.node.Replica.Machine.(*batch.Machine).Inner().Snapshot()
				if len(executed[a]) > len(longest) {
					longest = executed[a]
				}
			}
			close(stop)
			var left []disk.Files
			for _, i := range random.Perm(size)[:size/2] {
				left = append(left, &c.disks[paxos.Address(i+1)].Memory)
			}
			s, err := salvage(left, newTape)
			require.NoError(t, err)
			assert.True(t, strings.HasPrefix(longest, s.State),
				"seed %d: want a part of what was executed, found\n%s\n%s", seed, longest, s.State)
			for _, from := range s.From {
				assert.GreaterOrEqual(t, s.Slot, from.Known)
			}
			perhaps += len(s.Perhaps)
		}
		assert.NotZero(t, perhaps)
	})
}

// disks returns the disks of five nodes that have executed nothing, with later writes of each.
func disks(t *testing.T, writes map[paxos.Address][]paxos.Write) (all []disk.Files) {
	t.Helper()
	state := paxos.State{Machine: batch.New(newTape()).Snapshot()}
	for a := range paxos.Address(5) {
		state.Voters = append(state.Voters, paxos.Voter{Address: a + 1, Disk: paxos.DiskID(a + 11)})
	}
	for a := range paxos.Address(5) {
		files := &disk.Memory{}
		log, err := disk.Create(files, disk.Identity{Cluster: "test", Config: 1, Address: a + 1,
			Disk: paxos.DiskID(a + 11)})
		require.NoError(t, err)
		log.Append(append([]paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: state}}, writes[a+1]...))
		require.NoError(t, log.Sync())
		require.NoError(t, log.Close())
		all = append(all, files)
	}
	return all
}

func commanded(text string) paxos.Proposal {
	return paxos.Proposal{Caller: 1, ClientID: 7, Seq: uint64(text[0]), Input: batch.Encode([]batch.Command{{},
		{Session: 1, Seq: uint64(text[0]), Low: 1, Input: text}})}
}

func voted(slot paxos.Slot, ballot uint64, text string, decided paxos.Slot) paxos.Write {
	return paxos.Voted{Slot: slot, Vote: paxos.Vote{BallotNum: paxos.Ballot{N: ballot, Leader: 1},
		Proposal: commanded(text)}, Decided: decided}
}

// TestAVoteAloneIsNoDecision has N1 execute "b" in slot 2, which N3 to N5 accepted in ballot 3
// before their disks were lost. N1 had voted for the same in ballot 1, so it had nothing to write.
// The proposal that N2 voted for has a higher ballot, and was never decided.
func TestAVoteAloneIsNoDecision(t *testing.T) {
	all := disks(t, map[paxos.Address][]paxos.Write{
		1: {voted(1, 1, "a", 1), voted(2, 1, "b", 2)},
		2: {voted(1, 1, "a", 1), voted(2, 2, "c", 1)},
		3: {voted(1, 1, "a", 1), voted(2, 3, "b", 2)},
		4: {voted(1, 1, "a", 1), voted(2, 3, "b", 2)},
		5: {voted(2, 3, "b", 2)},
	})
	left, err := salvage(all[:2], newTape)
	require.NoError(t, err)
	assert.Equal(t, paxos.Slot(2), left.Slot)
	assert.Equal(t, "a", left.State)
	assert.Equal(t, "ac", left.Likely, "which is wrong, and nobody can know")
	require.Len(t, left.Perhaps, 1)
	assert.Equal(t, []paxos.Address{2}, left.Perhaps[0].Votes)
	assert.Equal(t, "c", left.Perhaps[0].Commands[0].Input)

	whole, err := salvage(all, newTape)
	require.NoError(t, err)
	assert.Equal(t, "ab", whole.State, "a majority accepted it in one ballot")
	assert.Empty(t, whole.Perhaps)
}

func TestDisksThatCannotBeSalvaged(t *testing.T) {
	_, err := SalvageDisks([]string{t.TempDir()}, newTape)
	assert.ErrorContains(t, err, "want the log of a node, found none")
	other := &disk.Memory{}
	log, err := disk.Create(other, disk.Identity{Cluster: "other", Config: 2, Address: 1, Disk: 5})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	_, err = salvage([]disk.Files{other}, newTape)
	assert.ErrorContains(t, err, "want a disk with a state, found none")
	_, err = salvage(append(disks(t, nil), other), newTape)
	assert.ErrorContains(t, err, `want a disk of cluster "test"`)
	_, err = salvage(disks(t, nil), func() paxos.Machine { return broken{} })
	assert.ErrorContains(t, err, "want the state of this program's machine")
}

// broken restores nothing.
type broken struct{}

func (broken) Restore(string) error { return fmt.Errorf("another format") }
func (broken) Snapshot() string     { return "" }
func (broken) Apply(string) string  { return "" }
