package backlog

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// Whatever the order of slots and the pace of the state machine, a backlog stays within its limit,
// and refuses nothing while more than a sixteenth of that is free.
func TestBacklogAgainstExactCount(t *testing.T) {
	const limit, largest = 100_000, 3000
	slotOverhead := base.CostOf(paxos.Proposal{})
	text := strings.Repeat("x", largest)
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		b, table := NewAdmission(membertest.Env()).decisions, paxos.Slots[paxos.Proposal]{}
		next, last, refusals := paxos.Slot(1), paxos.Slot(1), 0
		for range 2000 {
			if random.IntN(2+int(seed)) == 0 && next < last {
				next += paxos.Slot(random.IntN(2))
			}
			used, unapplied := 0, table.From(next+1)
			for _, p := range unapplied.All() {
				used += base.CostOf(p)
			}
			require.Less(t, used, limit+largest+slotOverhead, "seed %d", seed)

			last++
			slot := max(next, last-min(last, paxos.Slot(random.IntN(10))))
			p := paxos.Proposal{Input: text[:random.IntN(largest)]}
			if old, ok := table.Get(slot); ok {
				p = old
			}
			if b.admit(&table, next, slot, p, limit) {
				table.Put(slot, p)
				continue
			}
			refusals++
			require.Greater(t, slot, next, "seed %d", seed)
			require.Greater(t, used+largest+slotOverhead, limit-limit/16, "seed %d", seed)
		}
		require.NotZero(t, refusals, "seed %d", seed)
	}
}

func TestVoteThatFillsAGapIsAdmittedAtTheLimit(t *testing.T) {
	a := NewAdmission(membertest.Env())
	a.env.Limits.BacklogBytes = 1
	node := &base.Node{Acceptor: &paxos.Acceptor{}, Replica: &paxos.Replica{Slot: 1}}
	node.Acceptor.Accepted.Put(100, paxos.Vote{})
	for slot, want := range map[paxos.Slot]bool{2: true, 64: true, 65: false, 101: false} {
		require.Equal(t, want, !a.WithholdsVote(node, paxos.Accept{Slot: slot}), slot)
	}
}

// The leader waits for a member that reports a backlog, so that report must match its votes.
func TestMemberReportsItsBacklogUntilItVotesAgain(t *testing.T) {
	const size, fitting = 10_000, 100
	env := membertest.Env()
	env.Limits.BacklogBytes = fitting * size
	a, node := NewAdmission(env), membertest.Node()
	accept := membertest.AcceptOfSize(1, size)
	for ; accept.Slot < 2*fitting && !a.WithholdsVote(node, accept); accept.Slot++ {
		require.False(t, a.RefusesVotes(node.Replica))
		node.Acceptor.Accepted.Put(accept.Slot, paxos.Vote{Proposal: accept.Proposal})
	}
	require.InEpsilon(t, fitting, int(accept.Slot), 0.2)
	require.False(t, a.WithholdsVote(node, membertest.AcceptOfSize(accept.Slot-1, size)), "a new leader repeats it")
	require.True(t, a.WithholdsVote(node, membertest.AcceptOfSize(accept.Slot-1, 2*size)))

	for ; a.RefusesVotes(node.Replica); node.Replica.Slot++ {
		require.True(t, a.WithholdsVote(node, accept))
		require.Less(t, int(node.Replica.Slot), fitting*3/4)
	}
	require.False(t, a.WithholdsVote(node, accept))
}

func TestFullBacklogAdmitsTheDecisionsThatProgressNeeds(t *testing.T) {
	env := membertest.Env()
	env.Limits.BacklogBytes = 1
	a, r := NewAdmission(env), &paxos.Replica{Slot: 1}
	r.Decisions.Put(9, paxos.Proposal{Input: "anne"})
	require.True(t, a.WithholdsDecision(r, 2, paxos.Decision{Slot: 2}))
	require.False(t, a.WithholdsDecision(r, 2, paxos.Decision{Slot: 1}), "it can be applied")
	require.False(t, a.WithholdsDecision(r, env.Self, paxos.Decision{Slot: 2}), "nobody would repeat it")
	require.False(t, a.WithholdsDecision(nil, 2, paxos.Decision{Slot: 2}), "the node has not joined")
}
