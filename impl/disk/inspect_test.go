package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// TestInspectReportsDamage reads a log with a snapshot file as Open does, then damages each file in
// turn. Inspect never changes a file.
func TestInspectReportsDamage(t *testing.T) {
	s := newStore(t)
	files := func(log, state []byte) *Memory {
		m := &Memory{}
		for name, bytes := range map[string][]byte{"log-2": log, "state-1": state, "head-2": nil} {
			f, err := m.Create(name)
			require.NoError(t, err)
			_, err = f.Write(bytes)
			require.NoError(t, err)
		}
		return m
	}
	whole := files(s.bytes, s.state)
	r, err := Inspect(whole)
	require.NoError(t, err)
	require.Empty(t, r.Damage)
	require.EqualValues(t, 2, r.Segment)
	require.Equal(t, node.Address, r.Identity.Address)
	require.Equal(t, s.states[len(s.states)-1], wire.AppendDurable(nil, &r.Durable))
	names, err := whole.List()
	require.NoError(t, err)
	require.Len(t, names, 3)

	flip := func(b []byte, at int) []byte {
		b = slices.Clone(b)
		b[at] ^= 1
		return b
	}
	for want, damaged := range map[string]*Memory{
		"log-2: byte 0: the first record is corrupt": files(flip(s.bytes, 20), s.state),
		"log-2: byte ":              files(flip(s.bytes, s.ends[3]+20), s.state),
		"state-1: corrupt snapshot": files(s.bytes, flip(s.state, 3)),
		"file is missing": func() *Memory {
			m := files(s.bytes, s.state)
			_ = m.Remove("state-1")
			return m
		}(),
	} {
		r, err := Inspect(damaged)
		require.NoError(t, err)
		require.NotEmpty(t, r.Damage)
		require.ErrorContains(t, r.Damage[0], want)
		require.Contains(t, []string{"", "all accounts"}, r.Durable.State.Machine, "never a corrupt snapshot")

		err = Verify(damaged, 0)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), dataLost)
	}
	require.NoError(t, Verify(whole, r.Latest()))
	require.ErrorContains(t, Verify(whole, r.Latest()+1), "was synced")
	require.ErrorIs(t, Verify(&Memory{}, 0), fs.ErrNotExist)
	_, err = Inspect(&Memory{})
	require.ErrorIs(t, err, fs.ErrNotExist)
}

// TestInspectAgreesWithOpen flips each byte of a log of several segments.
func TestInspectAgreesWithOpen(t *testing.T) {
	files, log := newParts(t)
	require.NoError(t, log.clean())
	for _, f := range files.files {
		for at := range f.bytes {
			changed := slices.Clone(f.bytes)
			changed[at] ^= 4
			r, err := Inspect(files.with(f.name, changed))
			require.NoError(t, err)
			opened, err := Open(files.with(f.name, changed), node)
			require.Equal(t, err != nil, len(r.Damage) > 0, "%s, byte %d", f.name, at)
			if err == nil {
				requireDurable(t, opened.Durable(), r.Durable)
				require.Empty(t, r.Unconfirmed)
			}
		}
	}
}

// TestInspectReadsPastCorruptRecord loses the record that replaced the vote in slot 2.
func TestInspectReadsPastCorruptRecord(t *testing.T) {
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	for _, w := range []struct {
		slot, decided paxos.Slot
		input         string
	}{{1, 1, "first"}, {2, 2, "overruled"}, {3, 2, "repeated"}, {2, 2, "lost"}, {3, 3, "later"}} {
		vote := paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1}, Proposal: paxos.Proposal{Input: w.input}}
		log.Append([]paxos.Write{paxos.Voted{Slot: w.slot, Vote: vote, Decided: w.decided}})
		require.NoError(t, log.Sync())
	}
	r, err := Inspect(files.with("log-1", bytes.Replace(must(files.Read("log-1")), []byte("lost"), []byte("LOST"), 1)))
	require.NoError(t, err)
	require.Len(t, r.Damage, 1)
	require.Equal(t, 3, r.Durable.Accepted.Len())
	require.EqualValues(t, 3, r.Durable.Decided)
	require.Equal(t, map[paxos.Slot]bool{2: true}, r.Unconfirmed)
}

// racing is a directory whose node writes a checkpoint between the first List and the first Read.
type racing struct {
	*Memory
	race func()
}

func (r *racing) Read(name string) ([]byte, error) {
	if r.race != nil {
		r.race()
		r.race = nil
	}
	return r.Memory.Read(name)
}

func TestInspectDuringCheckpoint(t *testing.T) {
	files, log := newParts(t)
	r, err := Inspect(&racing{files, func() {
		log.Append(checkpoint(20, "later"))
		require.NoError(t, log.Sync())
		require.NoError(t, log.clean())
	}})
	require.NoError(t, err)
	require.Empty(t, r.Damage)
	require.Equal(t, "later", r.Durable.State.Machine)
}

// A busyNode writes a checkpoint before each of some reads of its snapshot.
type busyNode struct {
	*Memory
	log         *Log
	checkpoints int
}

func (n *busyNode) Open(name string) (io.ReadCloser, error) {
	if n.checkpoints > 0 {
		n.checkpoints--
		n.log.Append(checkpoint(n.log.Durable().Slot+1, fmt.Sprint("state ", n.checkpoints)))
		if err := errors.Join(n.log.Sync(), n.log.RemoveObsolete()); err != nil {
			return nil, err
		}
	}
	return n.Memory.Open(name)
}

func TestInspectFollowsARunningNodeButNotForEver(t *testing.T) {
	files, log := newParts(t)
	require.Empty(t, must(Inspect(&busyNode{files, log, 1})).Damage)
	require.NotEmpty(t, must(Inspect(&busyNode{files, log, 1000})).Damage)
}

// An operator who took a newer format for a damaged or an empty log might discard it.
func TestInspectRefusesANewerFormat(t *testing.T) {
	files, _ := newParts(t)
	newer := must(seal(append(make([]byte, headerSize), formatVersion+1, wire.Version), 0, 0))
	_, err := Inspect(files.with("log-4", newer))
	require.ErrorContains(t, err, "a newer program wrote it")
}

func TestInspectNamesEachDamageOnce(t *testing.T) {
	s := newStore(t)
	requireRefused(t, s.withSegment(bytes.Replace(s.bytes, []byte("long"), []byte("LONG"), 1), s.closedName()),
		"corrupt record")
	files, _ := newParts(t)
	requireRefused(t, files.with("log-2", []byte("garbage")), "the first record is corrupt")
}
