package fuzz

import (
	"hash/fnv"

	gofuzz "github.com/google/gofuzz"

	"multipaxos/impl/paxos"
)

// messages generates arbitrary messages whose node IDs, slots, ballots and commands are close to
// those in use. gofuzz draws from a seeded source, because its byte source takes eight bytes for
// each draw.
type messages struct {
	fuzzer *gofuzz.Fuzzer
}

func newMessages(seed []byte) messages {
	hash := fnv.New64a()
	_, _ = hash.Write(seed)
	return messages{gofuzz.NewWithSeed(int64(hash.Sum64())).NilChance(0).Funcs(
		func(a *paxos.Address, c gofuzz.Continue) { *a = paxos.Address(c.Intn(5)) },
		func(s *paxos.Slot, c gofuzz.Continue) { *s = paxos.Slot(c.Intn(8)) },
		func(b *paxos.Ballot, c gofuzz.Continue) {
			*b = paxos.Ballot{N: uint64(c.Intn(6)), Leader: paxos.Address(c.Intn(5))}
		},
		func(p *paxos.Proposal, c gofuzz.Continue) {
			if c.RandBool() {
				*p = paxos.Proposal{Caller: paxos.Address(1 + c.Intn(3)), ClientID: paxos.ClientID(1 + c.Intn(3)),
					Seq: uint64(1 + c.Intn(3)), Input: "get x"}
			}
		},
		func(t *paxos.Slots[paxos.Vote], c gofuzz.Continue) { fillSlots(t, c) },
		func(t *paxos.Slots[paxos.Proposal], c gofuzz.Continue) { fillSlots(t, c) },
		func(m *paxos.Told, c gofuzz.Continue) {
			*m = paxos.Told{Number: uint64(c.Intn(4)), Slot: paxos.Slot(c.Intn(8)), Disk: paxos.DiskID(c.Intn(8))}
		},
		func(s *paxos.State, c gofuzz.Continue) { *s = paxos.State{Machine: c.RandString()} },
		func(m *paxos.Message, c gofuzz.Continue) { *m = arbitraryMessage(c) },
	)}
}

// envelope returns a message of any type, from any sender, to the given node.
func (m messages) envelope(to paxos.Address) paxos.Envelope {
	var e paxos.Envelope
	m.fuzzer.Fuzz(&e)
	e.To, e.Config = to, e.Config%2 // the configuration of the cluster is 1
	return e
}

func fillSlots[T any](t *paxos.Slots[T], c gofuzz.Continue) {
	for range c.Intn(3) {
		var value T
		c.Fuzz(&value)
		t.Put(paxos.Slot(1+c.Intn(7)), value)
	}
}

// arbitraryMessage returns a message of a random type with random fields.
func arbitraryMessage(c gofuzz.Continue) paxos.Message {
	makers := []func() paxos.Message{
		messageMaker[paxos.Propose](c), messageMaker[paxos.Prepare](c), messageMaker[paxos.Promise](c),
		messageMaker[paxos.Accept](c), messageMaker[paxos.Accepted](c), messageMaker[paxos.Preempted](c),
		messageMaker[paxos.Decision](c), messageMaker[paxos.Active](c), messageMaker[paxos.Join](c),
		messageMaker[paxos.Welcome](c), messageMaker[paxos.Invoke](c), messageMaker[paxos.Invoked](c),
		messageMaker[paxos.Adopted](c), messageMaker[paxos.Decided](c), messageMaker[paxos.Accepting](c),
		messageMaker[paxos.Stalled](c), messageMaker[paxos.Ask](c), messageMaker[paxos.Told](c),
	}
	return makers[c.Intn(len(makers))]()
}

func messageMaker[M paxos.Message](c gofuzz.Continue) func() paxos.Message {
	return func() paxos.Message {
		var m M
		c.Fuzz(&m)
		return m
	}
}
