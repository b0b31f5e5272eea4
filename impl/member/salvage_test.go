package member

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/testenv"
)

// TestSalvageFromMinority destroys a majority of the disks of random clusters while clients use
// them. The salvaged state has all decisions that the remaining disks knew, and contradicts no
// command that any node had executed.
func TestSalvageFromMinority(t *testing.T) {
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
								_, _ = m.Invoke(await.Context(t), fmt.Sprintf("%d-%d;", i, n))
							}
						}
					}
				}()
			}
			longest, executed := "", map[paxos.NodeID]string{}
			for _, i := range random.Perm(size) {
				time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
				a := paxos.NodeID(i + 1)
				m := c.nodes[a]
				c.kill(a)
				executed[a] = m.core.applier.Machine().Snapshot()
				if len(executed[a]) > len(longest) {
					longest = executed[a]
				}
			}
			close(stop)
			var left []disk.Files
			for _, i := range random.Perm(size)[:size/2] {
				left = append(left, &c.disks[paxos.NodeID(i+1)].Memory)
			}
			s, err := salvage(left, newTape, base.DefaultLimits)
			require.NoError(t, err)
			assert.True(t, strings.HasPrefix(longest, s.State),
				"seed %d: salvaged state is not a prefix of what was executed:\n%s\n%s", seed, longest, s.State)
			for _, from := range s.From {
				assert.GreaterOrEqual(t, s.Slot, from.Known)
			}
			perhaps += len(s.Perhaps)
			if perhaps > 0 && !testenv.AtLeast(testenv.CI) {
				break
			}
		}
		assert.NotZero(t, perhaps)
	})
}

// disks returns the data directories of five nodes that have executed nothing. Each later write
// is in a record of its own.
func disks(t *testing.T, writes map[paxos.NodeID][]paxos.Write) (all []disk.Files) {
	t.Helper()
	state := paxos.State{Machine: batch.New(newTape()).Snapshot(), Voters: fiveVoters()}
	for a := range paxos.NodeID(5) {
		files := &disk.Memory{}
		log, err := disk.Create(files, disk.Identity{Cluster: "test", Config: 1, Address: a + 1,
			Disk: paxos.DiskID(a + 11)})
		require.NoError(t, err)
		for _, w := range append([]paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: state}}, writes[a+1]...) {
			log.Append([]paxos.Write{w})
			require.NoError(t, log.Sync())
		}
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

// TestSalvageDoesNotTrustSingleVote has N1 execute "b" in slot 2, which N3 to N5 accepted in ballot
// 3 before their disks were lost. N1 had voted for the same in ballot 1, so it had nothing to
// write. The proposal that N2 voted for has a higher ballot, and was never decided.
func TestSalvageDoesNotTrustSingleVote(t *testing.T) {
	all := disks(t, map[paxos.NodeID][]paxos.Write{
		1: {voted(1, 1, "a", 1), voted(2, 1, "b", 2)},
		2: {voted(1, 1, "a", 1), voted(2, 2, "c", 1)},
		3: {voted(1, 1, "a", 1), voted(2, 3, "b", 2)},
		4: {voted(1, 1, "a", 1), voted(2, 3, "b", 2)},
		5: {voted(2, 3, "b", 2)},
	})
	left, err := salvage(all[:2], newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.Equal(t, paxos.Slot(2), left.Slot)
	assert.Equal(t, "a", left.State)
	assert.Equal(t, "ac", left.Likely, "which is wrong, and nobody can know")
	require.Len(t, left.Perhaps, 1)
	assert.Equal(t, []paxos.NodeID{2}, left.Perhaps[0].Votes)
	assert.Equal(t, "c", left.Perhaps[0].Commands[0].Input)

	whole, err := salvage(all, newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.Equal(t, "ab", whole.State, "a majority accepted it in one ballot")
	assert.Empty(t, whole.Perhaps)
}

// N1's disk was a learner at its checkpoint. Only its log says that it has replaced disk 7.
func TestSalvageFromPromotedLearner(t *testing.T) {
	state := paxos.State{Machine: batch.New(newTape()).Snapshot(),
		Voters: paxos.Voters{{Address: 1, Disk: 7}, {Address: 2, Disk: 12}, {Address: 3, Disk: 13}}}
	joined := paxos.Checkpointed{Slot: 1, First: 1, State: state}
	log, last := []paxos.Write{joined}, paxos.Slot(2+paxos.DefaultWindow)
	decisions := map[paxos.Slot]paxos.Proposal{1: commanded("a"), 2: {Caller: 1, Seq: 1, Disk: 11}}
	for slot := paxos.Slot(1); slot < last; slot++ {
		log = append(log, paxos.Voted{Slot: slot, Vote: paxos.Vote{Proposal: decisions[slot]}, Decided: slot + 1})
	}
	all := disks(t, map[paxos.NodeID][]paxos.Write{
		1: append(log, voted(last, 1, "b", last)), 2: {joined, voted(last, 1, "b", 1)}})

	s, err := salvage(all[:2], newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.Equal(t, "ab", s.State)
	assert.Equal(t, []paxos.NodeID{3}, s.Lost)
}

// Below a checkpoint without Retained, a vote need not be the decision.
func TestSalvageUsesOnlyRetainedDecisions(t *testing.T) {
	for retained, want := range map[bool]string{true: "a", false: ""} {
		unusable := paxos.Checkpointed{Slot: 2, First: 1, Retained: retained, State: paxos.State{Voters: fiveVoters()}}
		all := disks(t, map[paxos.NodeID][]paxos.Write{1: {voted(1, 1, "a", 1), unusable}})
		s, err := salvage(all[:2], newTape, base.DefaultLimits)
		require.NoError(t, err)
		assert.Equal(t, want, s.State)
	}
}

func TestSalvageErrors(t *testing.T) {
	_, err := SalvageDisks([]string{t.TempDir()}, newTape)
	assert.ErrorContains(t, err, "no write-ahead log")
	other := &disk.Memory{}
	log, err := disk.Create(other, disk.Identity{Cluster: "other", Config: 2, Address: 1, Disk: 5})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	_, err = salvage([]disk.Files{other}, newTape, base.DefaultLimits)
	assert.ErrorContains(t, err, "no data directory has an intact snapshot")
	_, err = salvage(append(disks(t, nil), other), newTape, base.DefaultLimits)
	assert.ErrorContains(t, err, "belong to different clusters")
	_, err = salvage(disks(t, nil), func() paxos.StateMachine { return broken{} }, base.DefaultLimits)
	assert.ErrorContains(t, err, "cannot restore the snapshot: another format")
}

// corrupt flips a bit in the first occurrence of text in a file.
func corrupt(t *testing.T, files disk.Files, name, text string) {
	t.Helper()
	data, err := files.Read(name) // Memory returns the file's own bytes
	require.NoError(t, err)
	data[bytes.Index(data, []byte(text))] ^= 1
}

func TestSalvageCombinesCorruptLogs(t *testing.T) {
	log := []paxos.Write{voted(1, 1, "aaaa", 1), voted(2, 1, "bbbb", 2), voted(3, 1, "cccc", 3),
		voted(4, 1, "dddd", 4), voted(5, 1, "eeee", 5), voted(6, 1, "ffff", 6)}
	all := disks(t, map[paxos.NodeID][]paxos.Write{1: log, 2: log, 3: log})
	corrupt(t, all[0], "log-2", "bbbb")
	corrupt(t, all[1], "log-2", "dddd")
	corrupt(t, all[2], "log-2", "test") // the cluster's name, in the first record
	s, err := salvage([]disk.Files{all[2], all[0], all[1]}, newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.Equal(t, "aaaabbbbccccddddeeee", s.State)
	assert.Equal(t, s.State+"ffff", s.Likely)
}

// TestSalvageDoesNotTrustReplacedVote loses the record in which N1 replaced its vote in slot 1.
func TestSalvageDoesNotTrustReplacedVote(t *testing.T) {
	all := disks(t, map[paxos.NodeID][]paxos.Write{
		1: {voted(1, 1, "aaaa", 1), voted(1, 2, "bbbb", 1), voted(2, 2, "cccc", 2)}})
	corrupt(t, all[0], "log-2", "bbbb")
	s, err := salvage(all[:1], newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.Empty(t, s.State)
	assert.Len(t, s.Perhaps, 2)
}

func TestSalvageSkipsCorruptSnapshot(t *testing.T) {
	inner, want := newTape(), strings.Repeat("tape", 1<<18)
	require.NoError(t, inner.Restore(want))
	large := paxos.Checkpointed{Slot: 2, First: 2, State: paxos.State{Machine: batch.New(inner).Snapshot(),
		Voters: paxos.Voters{{Address: 1, Disk: 11}, {Address: 2, Disk: 12}}}}
	all := disks(t, map[paxos.NodeID][]paxos.Write{1: {large}, 2: {large}})
	corrupt(t, all[0], "state-1", "tape")
	s, err := salvage(all[:2], newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.True(t, s.State == want)
	_, err = salvage(all[:1], newTape, base.DefaultLimits)
	assert.ErrorContains(t, err, "corrupt snapshot")
}

func TestSalvageSkipsSnapshotOfQuarantinedMember(t *testing.T) {
	inner := newTape()
	require.NoError(t, inner.Restore("diverged"))
	wrong := paxos.Checkpointed{Slot: 2, First: 1, State: paxos.State{Machine: batch.New(inner).Snapshot()}}
	wrong.State.Voters = fiveVoters()
	all := disks(t, map[paxos.NodeID][]paxos.Write{
		1: {voted(1, 1, "a", 1), wrong, voted(2, 1, "b", 3)}, 2: {voted(1, 1, "a", 2)}})
	f, err := all[0].Create(divergence.QuarantineStateFile)
	require.NoError(t, err)
	const quarantine = "disk b quarantined true source 0 slot 0"
	_, err = fmt.Fprintf(f, "%s crc %08x\n", quarantine, crc32.Checksum([]byte(quarantine), base.Castagnoli))
	require.NoError(t, err)
	s, err := salvage(all[:2], newTape, base.DefaultLimits)
	require.NoError(t, err)
	assert.Equal(t, "ab", s.State)
	_, err = salvage(all[:1], newTape, base.DefaultLimits)
	assert.ErrorContains(t, err, "quarantined")
}

// TestSalvageStopsAtUnsupportedVersion also covers the upgrade entry that a client of ec2802d could
// forge, for a version that no binary has.
func TestSalvageStopsAtUnsupportedVersion(t *testing.T) {
	upgrade := voted(2, 1, "b", 2).(paxos.Voted)
	upgrade.Vote.Proposal.Input = batch.Encode([]batch.Command{batch.Upgrade(2)})
	all := disks(t, map[paxos.NodeID][]paxos.Write{
		1: {voted(1, 1, "a", 1), upgrade, voted(3, 1, "c", 3), voted(4, 1, "d", 4)}})
	s, err := salvage(all[:1], newTape, base.DefaultLimits)
	require.ErrorAs(t, err, new(*batch.ErrVersion))
	assert.Equal(t, []any{paxos.Slot(3), "a", "a", uint64(1)}, []any{s.Slot, s.State, s.Likely, s.Version})
}

// An operator who took one side for another cluster's might delete the only record of some writes.
func TestSalvageBlamesAnOldCopyForAContradiction(t *testing.T) {
	replaced := func(disk paxos.DiskID) paxos.Write {
		voters := append(fiveVoters(), paxos.Voter{Address: 5, Disk: disk, From: 3})
		return paxos.Checkpointed{Slot: 4, First: 4, State: paxos.State{Voters: voters}}
	}
	for where, writes := range map[string]map[paxos.NodeID][]paxos.Write{
		"in slot 1":                 {1: {voted(1, 1, "a", 2)}, 2: {voted(1, 1, "b", 2)}},
		"in the history of members": {1: {replaced(77)}, 2: {replaced(88)}},
	} {
		_, err := salvage(disks(t, writes)[:2], newTape, base.DefaultLimits)
		require.ErrorContains(t, err, where)
		assert.Regexp(t, "old copy.*keep both", err.Error())
		assert.NotContains(t, err.Error(), "different clusters")
	}
}

// broken fails to restore any snapshot.
type broken struct{}

func (broken) Restore(string) error { return fmt.Errorf("another format") }
func (broken) Snapshot() string     { return "" }
func (broken) Apply(string) string  { return "" }

// The state of a machine that has halted within a batch belongs to no slot.
func TestSalvageFailsIfTheStateMachineHalts(t *testing.T) {
	files := disks(t, map[paxos.NodeID][]paxos.Write{1: {voted(1, 1, "a", 2)}})
	s, err := salvage(files[:1], func() paxos.StateMachine {
		return &hookedLedger{newTape(), func(method, _ string) error {
			return map[string]error{"Apply": io.ErrShortWrite}[method]
		}}
	}, base.DefaultLimits)
	require.ErrorIs(t, err, io.ErrShortWrite)
	require.Nil(t, s)
}

// The operator decides from this report which commands to repeat, and which disks to look for.
func TestSalvageSeparatesTheCertainFromTheLikely(t *testing.T) {
	type logs = map[paxos.NodeID][]paxos.Write
	checkpoint := func(slot paxos.Slot, text string, voters paxos.Voters) paxos.Write {
		return paxos.Checkpointed{Slot: slot, First: slot,
			State: paxos.State{Machine: batch.New(&tape{text}).Snapshot(), Voters: voters}}
	}
	a := voted(1, 1, "a", 1)
	learned := paxos.Voted{Slot: 2, Vote: paxos.Vote{Proposal: commanded("d")}}
	four := checkpoint(1, "", fiveVoters()[:4])
	replaced := checkpoint(1, "", append(fiveVoters()[:1], paxos.Voter{Address: 2, Disk: 99}, paxos.Voter{Address: 3}))
	leaving := checkpoint(1, "", append(fiveVoters()[:2], paxos.Voter{Address: 2, From: 60}))
	for _, test := range []struct {
		name                         string
		logs                         logs
		state, likely, perhaps, lost string
	}{
		{"half of the votes", logs{1: {four, a}, 2: {four, a}}, "", "a", "1[N1 N2]a", "[N3 N4]"},
		{"a disk without a vote", logs{1: {replaced, a}, 2: {replaced, a}}, "", "a", "1[N1 N2]a", "[N2 N3]"},
		{"a member leaves", logs{1: {leaving}, 2: {leaving}}, "", "", "", "[]"},
		{"a gap", logs{1: {a}, 2: {voted(3, 1, "c", 1)}}, "", "a", "1[N1]a3[N2]c", "[N3 N4 N5]"},
		{"a higher ballot", logs{1: {voted(1, 2, "b", 1)}, 2: {a}}, "", "b", "1[N1]b", "[N3 N4 N5]"},
		{"a decision", logs{1: {a, voted(2, 1, "b", 1)}, 2: {learned}}, "", "ad", "1[N1]a2[N2]d", "[N3 N4 N5]"},
		{"a decision after a gap", logs{2: {learned}}, "", "", "2[N2]d", "[N3 N4 N5]"},
		{"a halt", logs{1: {a, voted(2, 1, "halt", 1)}}, "", "", "1[N1]a2[N1]halt", "[N3 N4 N5]"},
		{"a later snapshot", logs{1: {a}, 2: {checkpoint(9, "s", fiveVoters())}}, "s", "s", "", "[N3 N4 N5]"},
	} {
		all := disks(t, test.logs)
		for _, files := range [][]disk.Files{{all[0], all[1]}, {all[1], all[0]}} {
			s, err := salvage(files, func() paxos.StateMachine { return tapeThatHaltsAt("halt") }, base.DefaultLimits)
			require.NoError(t, err, test.name)
			var perhaps string
			for _, p := range s.Perhaps {
				perhaps += fmt.Sprintf("%d%v%s", p.Slot, p.Votes, p.Commands[0].Input)
			}
			assert.Equal(t, []string{test.state, test.likely, test.perhaps, test.lost},
				[]string{s.State, s.Likely, perhaps, fmt.Sprint(s.Lost)}, test.name)
			assert.Equal(t, s.Version, s.LikelyVersion, test.name)
			assert.EqualValues(t, len(s.Likely)-len(s.State), s.LikelySlot-s.Slot, test.name)
		}
	}
}

func TestSalvageFailsIfOnlyTheLikelyStateNeedsAWrapper(t *testing.T) {
	vote := voted(1, 1, "a", 1).(paxos.Voted)
	vote.Vote.Proposal.Input = batch.Encode([]batch.Command{{},
		{Session: 1, Seq: 1, Low: 1, Input: layer.FencePrefix + "begin {}"}})
	all := disks(t, map[paxos.NodeID][]paxos.Write{1: {vote}})
	_, err := salvage(all[:1], newTape, base.DefaultLimits)
	require.ErrorIs(t, err, layer.ErrMissing)
}

// Restored under another version, the likely state would mean something else.
func TestSalvageReportsTheVersionOfTheLikelyState(t *testing.T) {
	var upgrades []paxos.Write
	for i, text := range []string{"a", "b"} {
		w := voted(paxos.Slot(i+1), 1, text, 1).(paxos.Voted)
		w.Vote.Proposal.Input = batch.Encode([]batch.Command{batch.Upgrade(uint64(i + 2))})
		upgrades = append(upgrades, w)
	}
	files := disks(t, map[paxos.NodeID][]paxos.Write{1: upgrades})
	for _, highest := range []uint64{2, 3} {
		s, err := salvage(files, func() paxos.StateMachine { return &growing{highest: highest} }, base.DefaultLimits)
		require.NoError(t, err)
		assert.Equal(t, []uint64{1, highest}, []uint64{s.Version, s.LikelyVersion})
	}
}

func TestSalvageRejectsADirectoryThatDiffersOnlyInNameOrConfiguration(t *testing.T) {
	for _, id := range []disk.Identity{{Cluster: "other", Config: 1}, {Cluster: "test", Config: 2}} {
		id.Address, id.Disk = 1, 11
		other := &disk.Memory{}
		log, err := disk.Create(other, id)
		require.NoError(t, err)
		require.NoError(t, log.Close())
		_, err = salvage(append(disks(t, nil), other), newTape, base.DefaultLimits)
		assert.ErrorContains(t, err, "different clusters")
	}
}

func TestSalvageClosesItsStateMachine(t *testing.T) {
	var last string
	_, err := salvage(disks(t, nil), func() paxos.StateMachine {
		return &hookedLedger{newTape(), func(method, _ string) error { last = method; return nil }}
	}, base.DefaultLimits)
	require.NoError(t, err)
	require.Equal(t, "Close", last)
}

func TestSalvageDoesNotTakeAMissingVoteForOneForANoop(t *testing.T) {
	noop := paxos.Voted{Slot: 1, Vote: paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1}}}
	s, err := salvage(disks(t, map[paxos.NodeID][]paxos.Write{2: {noop}}), newTape, base.DefaultLimits)
	require.NoError(t, err)
	require.Len(t, s.Perhaps, 1)
	require.Equal(t, []paxos.NodeID{2}, s.Perhaps[0].Votes)
}
