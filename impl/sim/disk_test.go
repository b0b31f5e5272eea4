package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// One disk appends each step's writes at once, and another lazily: when a crash tears a step, or
// when the test reads it. Both must end up with the same bytes.
func TestLazyAppendWritesSameBytes(t *testing.T) {
	shortened, torn := 0, 0
	for seed := range uint64(30) {
		w := newWorld(options(1, 1, Faults{}), zero{})
		atOnce, late := w.nodes[1], &node{address: 1}
		for _, n := range []*node{atOnce, late} {
			w.storage.lastDisk = 0 // both have disk 1
			w.storage.format(n)
			w.storage.recoverDisk(n)
		}
		writer := writer{random: rand.New(rand.NewPCG(seed, 0))}
		for range 100 {
			writes := writer.step()
			if writer.random.IntN(20) == 0 {
				t := tear{writer.random.IntN(50), 50, byte(writer.random.IntN(2))}
				atOnce.tearWrites(writes, t)
				late.tearWrites(writes, t)
				torn++
			} else {
				w.storage.write(atOnce, writes)
				atOnce.durable()
				w.storage.write(late, writes)
				if len(late.store.steps) == 1 && len(late.store.pending) > len(writes) {
					shortened++
				}
				if writer.random.IntN(20) > 0 {
					continue
				}
				late.durable()
			}
			require.Equal(t, segment(t, atOnce), segment(t, late), "seed %d", seed)
			w.storage.recoverDisk(atOnce)
			w.storage.recoverDisk(late)
		}
		require.Nil(t, w.verdict.violation)
	}
	assert.Positive(t, shortened)
	assert.Positive(t, torn)
}

// segment returns the last segment of a disk, which has all that the log needs. The previous
// segment may still exist.
func segment(t *testing.T, n *node) string {
	names, err := n.store.List()
	require.NoError(t, err)
	b, err := n.store.Read(names[len(names)-1])
	require.NoError(t, err)
	return string(b)
}

// writer generates writes like a node's: ballots increase, and old slots are discarded.
type writer struct {
	random *rand.Rand
	ballot uint64
	slot   paxos.Slot
}

func (w *writer) step() (writes []paxos.Write) {
	for range 1 + w.random.IntN(3) {
		ballot := paxos.Ballot{N: w.ballot + 1, Leader: 1}
		switch w.random.IntN(12) {
		case 0:
			w.ballot++
			writes = append(writes, paxos.Promised{BallotNum: ballot})
		case 1:
			w.ballot++
			writes = append(writes, paxos.Scouted{BallotNum: ballot})
		case 2:
			w.slot += paxos.Slot(w.random.IntN(9))
			machine := fmt.Sprint("executed ", w.slot)
			writes = append(writes, paxos.Checkpointed{Slot: w.slot + 5, First: w.slot + 1,
				State: paxos.State{Machine: machine}})
		default:
			slot := w.slot + 1 + paxos.Slot(w.random.IntN(40))
			writes = append(writes, paxos.Voted{Slot: slot,
				Vote: paxos.Vote{BallotNum: ballot, Proposal: paxos.Proposal{Seq: uint64(slot)}}})
		}
	}
	return writes
}

// A crash compares Node.Durable with the disk, but does not blame it for a write that the Acceptor
// has omitted.
func TestCrashChecksNodeDurable(t *testing.T) {
	high := paxos.Ballot{N: 99, Leader: 1}
	for _, c := range []struct {
		name, want string
		damage     func(w *world, n *node)
	}{
		{"correct", "", func(*world, *node) {}},
		{"unknown ballot", "in scouted: want (99,N1)", func(w *world, n *node) {
			w.storage.write(n, []paxos.Write{paxos.Scouted{BallotNum: high}})
		}},
		{"omitted write", "", func(_ *world, n *node) { n.paxos.Acceptor.BallotNum = high }},
	} {
		w := newWorld(options(3, 20, Faults{}), Seeded(1))
		w.run()
		c.damage(w, w.nodes[1])
		w.crash(w.nodes[1], "between steps")
		if c.want == "" {
			assert.Nil(t, w.verdict.misreported, c.name)
		} else {
			assert.ErrorContains(t, w.verdict.misreported, c.want, c.name)
		}
	}
}
