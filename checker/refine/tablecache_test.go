package refine

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// votes are two tables of votes that change as a run changes them: mostly at their end.
type votes struct {
	random *rand.Rand
	model  model.Table[model.Vote]
	code   paxos.Slots[paxos.Vote]
}

func (t *votes) step() {
	last := t.model.Last()
	slot := max(1, last+2-t.random.IntN(8)*t.random.IntN(2))
	switch kind := t.random.IntN(40); {
	case kind == 0:
		t.model = t.model.From(last - 20)
		t.code.TrimBelow(paxos.Slot(max(0, last-20)))
	case kind == 1:
		t.model = t.model.Take(slot)
		t.code.Take(paxos.Slot(slot))
	case kind < 20:
		v := paxos.Vote{BallotNum: paxos.Ballot{N: 1 + t.random.Uint64N(3), Leader: 1},
			Proposal: paxos.Proposal{Caller: 1, ClientID: 2, Seq: t.random.Uint64N(3),
				Input: strings.Repeat("x", t.random.IntN(3))}}
		t.model = t.model.Put(slot, inputsOnly.Vote(v))
		t.code.Put(paxos.Slot(slot), v)
	}
}

// entryCorruptions are the ways to corrupt an entry of the code's table.
var entryCorruptions = []func(slot *paxos.Slot, v *paxos.Vote){
	func(slot *paxos.Slot, _ *paxos.Vote) { *slot += 100 },
	func(_ *paxos.Slot, v *paxos.Vote) { v.BallotNum.N++ },
	func(_ *paxos.Slot, v *paxos.Vote) { v.BallotNum.Leader++ },
	func(_ *paxos.Slot, v *paxos.Vote) { v.Proposal.Caller++ },
	func(_ *paxos.Slot, v *paxos.Vote) { v.Proposal.ClientID++ },
	func(_ *paxos.Slot, v *paxos.Vote) { v.Proposal.Seq++ },
	func(_ *paxos.Slot, v *paxos.Vote) { v.Proposal.Disk++ },
	func(_ *paxos.Slot, v *paxos.Vote) { v.Proposal.Input += "y" },
	func(_ *paxos.Slot, v *paxos.Vote) { v.Proposal.Input = "z" + v.Proposal.Input },
}

// The tables change at random, and the code's is occasionally corrupted. The cached comparison must
// detect exactly the corruptions, whether it has seen all, part or none of the table before.
func TestCachedTableComparisonDetectsCorruption(t *testing.T) {
	tables := votes{random: rand.New(rand.NewPCG(1, 1))}
	var k tableCache[model.Vote, paxos.Vote]
	told, most, all, none := make([]int, len(entryCorruptions)), 0, 0, 0
	for range 20_000 {
		tables.step()
		n := tables.code.Len()
		if n > 0 && tables.random.IntN(4) == 0 {
			i, lie := tables.random.IntN(n), tables.random.IntN(len(entryCorruptions))
			truth := tables.code
			slot, vote := truth.At(i)
			wrong := *vote
			tables.code.Take(slot)
			entryCorruptions[lie](&slot, &wrong)
			tables.code.Put(slot, wrong)
			require.False(t, k.same(tables.model, &tables.code, sameVote), "entry %d of %d, lie %d", i, n, lie)
			require.False(t, k.same(tables.model, &tables.code, sameVote), "the second time")
			tables.code = truth
			told[lie]++
		}
		switch known := min(sharedPrefix(tables.model, k.model), tables.code.Shared(&k.code)); {
		case n > 8 && known == n:
			all++
		case n > 8 && known > 0:
			most++
		case n > 8:
			none++
		}
		require.True(t, k.same(tables.model, &tables.code, sameVote))
		require.True(t, sameVotes(tables.model, &tables.code))
	}
	for i, n := range told {
		assert.Positive(t, n, "lie %d", i)
	}
	assert.Positive(t, most)
	assert.Positive(t, all)
	assert.Positive(t, none)
	t.Logf("corruptions %v; entries cached: all %d, a part %d, nothing %d", told, all, most, none)
}

// A message in flight may be modified through memory that it shares with its sender. The
// validator's copy must not change with it.
func TestSentMessagesAreDeepCopied(t *testing.T) {
	var votes paxos.Slots[paxos.Vote]
	votes.Put(1, paxos.Vote{})
	var decisions paxos.Slots[paxos.Proposal]
	decisions.Put(1, paxos.Proposal{})
	state := paxos.State{Sessions: paxos.Sessions{{ClientID: 1}}, Voters: paxos.Voters{{Address: 1}}}
	_, vote := votes.At(0)
	_, decision := decisions.At(0)
	promise, welcome := paxos.Promise{AcceptedProposals: votes}, paxos.Welcome{Decisions: decisions, State: state}
	for _, c := range []struct {
		message paxos.Message
		change  func()
	}{
		{promise, func() { vote.BallotNum.N++ }},
		{welcome, func() { decision.Seq++ }},
		{welcome, func() { state.Sessions[0].Seq++ }},
		{welcome, func() { state.Voters[0].Disk++ }},
	} {
		e := paxos.Envelope{Message: c.message}
		sent := cloneEnvelope(e)
		require.True(t, sameEnvelope(sent, e))
		c.change()
		require.False(t, sameEnvelope(sent, e), "%v", c.message)
	}
}

// Over all tables with three slots and two values, isPut accepts exactly the result of Put.
func TestIsPutAgreesWithPut(t *testing.T) {
	var tables []model.Table[int]
	for digits := range 27 {
		var table model.Table[int]
		for slot := 1; slot <= 3; slot, digits = slot+1, digits/3 {
			if digits%3 > 0 {
				table = table.Put(slot, digits%3)
			}
		}
		tables = append(tables, table)
	}
	for _, before := range tables {
		for _, after := range tables {
			for slot := 1; slot <= 3; slot++ {
				require.Equal(t, slices.Equal(after, before.Put(slot, 1)),
					isPut(after, before, model.Entry[int]{Slot: slot, Value: 1}), "%v to %v in %d", before, after, slot)
			}
		}
	}
}
