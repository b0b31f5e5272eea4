package apply

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// Decisions and snapshots arrive in any order, also during jobs. Whatever leaves the member, as a
// checkpoint, a backup or a checksum, must be the state of its slot.
func TestStatesAreThoseOfANodeWithoutAnApplier(t *testing.T) {
	for seed := range uint64(8) {
		h := randomHistory(t, rand.New(rand.NewPCG(seed, 1)))
		for _, kind := range machineKinds {
			t.Run(fmt.Sprint(kind, seed), func(t *testing.T) {
				r := randomRun{follower: newFollower(t, kind, h), random: rand.New(rand.NewPCG(seed, 2))}
				r.run()
			})
		}
	}
}

// randomHistory has no-ops, repeated batches, comparisons, and clients whose sessions expire.
func randomHistory(t *testing.T, random *rand.Rand) *history {
	h := newHistory(t, "anne")
	for i := range 60 {
		client := paxos.ClientID(1 + i/2 + random.IntN(8))
		switch random.IntN(8) {
		case 0:
			h.decide(t, paxos.NoopProposal)
		case 1:
			h.decide(t, h.decisions[h.end()-1].Proposal)
		case 2, 3:
			h.decide(t, h.batchOf(client, "bob", batch.Mark(peermsg.CompareEntry)))
		default:
			h.decide(t, h.batchOf(client, "anne"))
		}
	}
	return h
}

type randomRun struct {
	*follower
	random    *rand.Rand
	job       *Job
	isForking bool
	later     []func() // background tasks, each of which checks and releases a frozen state
}

func (r *randomRun) slot() paxos.Slot {
	if r.node.Replica == nil {
		return 1
	}
	return r.node.Replica.Slot
}

func (r *randomRun) nearbySlot() paxos.Slot {
	return min(max(r.slot()+paxos.Slot(r.random.IntN(7)), 2), r.history.end()) - 1
}

func (r *randomRun) run() {
	r.checkpointBytes = 4000
	r.hooks["Apply"] = func() { r.pass(time.Duration(r.random.IntN(4)/3) * time.Second) }
	r.start(paxos.Durable{Disk: 1})
	for range 400 {
		switch event := r.random.IntN(24); {
		case event == 0:
			w := r.history.welcome(r.nearbySlot())
			for range r.random.IntN(4) {
				slot := max(w.Slot, r.nearbySlot())
				w.Decisions.Put(slot, r.history.decisions[slot].Proposal)
			}
			r.receive(w)
		case event == 1:
			r.backUp(func(b Backup) { r.checkLater(b.View, r.history.ledgers[r.slot()]) })
		case event == 2 && r.job == nil && r.node.Replica != nil && !r.isForking:
			r.checkpoint()
		case event == 3:
			r.runBackground()
		case event < 10:
			r.turn()
		default:
			r.receive(r.history.decisions[r.nearbySlot()])
		}
	}
	r.receiveAll()
	for range 200 {
		r.turn()
	}
	r.runBackground()
	require.Equal(r.t, r.history.end(), r.slot())
	require.False(r.t, r.isForking || r.applier.HasBacklog())
	require.Zero(r.t, r.applier.Stats().HeldBytes)
	require.NotContains(r.t, r.log.String(), "ERROR")
	r.close()
}

// turn starts a job, or finishes the running one.
func (r *randomRun) turn() {
	if r.job == nil {
		r.job = r.startJob(true)
		return
	}
	_, isIdle := r.applier.IdleMachine()
	require.False(r.t, isIdle || r.applier.CanApply(r.node.Replica))
	require.Nil(r.t, r.startJob(true))

	before := r.slot()
	result, err := r.finishJob(r.job)
	r.job = nil
	require.NoError(r.t, err)
	require.GreaterOrEqual(r.t, r.slot(), before)
	require.Equal(r.t, r.history.ledgers[r.slot()], r.app().ledger.Snapshot())
	if c := result.Capture; c.View != nil {
		r.checkLater(c.View, r.history.states[c.Slot].Machine)
	}
	if result.RestoredFrom != 0 {
		r.checkCheckpoint(result.RestoredSlot, membertest.Steps(r.node).Durable().State.Machine)
	}
}

func (r *randomRun) checkpoint() {
	slot, snapshot := r.slot(), paxos.Fork(r.node.Replica.Machine)
	check := func() { r.checkCheckpoint(slot, snapshot()) }
	r.isForking = true
	r.applier.AfterFork(func() {
		r.isForking = false
		if r.kind == "store" {
			check()
		} else {
			r.later = append(r.later, check)
		}
	})
}

func (r *randomRun) checkCheckpoint(slot paxos.Slot, snapshot string) {
	if r.kind != "store" {
		require.Equal(r.t, r.history.states[slot].Machine, snapshot)
		return
	}
	s := store.Of(r.applier.Machine())
	require.Equal(r.t, s.Reference(), snapshot)
	require.Equal(r.t, slot, s.Slot())
}

func (r *randomRun) checkLater(v *View, want string) {
	isDetached := r.random.IntN(2) == 0 && v.Detach()
	r.later = append(r.later, func() {
		require.Equal(r.t, want, r.read(v))
		if !isDetached {
			v.Release()
		}
	})
}

func (r *randomRun) runBackground() {
	for _, task := range r.later {
		task()
	}
	r.later = nil
}
