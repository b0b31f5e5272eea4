package score

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/system/stall"
)

// This file has the hunt "input", a search for the mutants, or planted bugs, that only bad input
// reveals: a command that makes the state machine panic, or a message that a node must reject.
// Ordinary simulated runs have neither.

// badInputRuns is the number of clusters that feedBadInput runs.
const badInputRuns = 200

// feedBadInput runs clusters whose clients sometimes make the state machine panic, and whose nodes
// are offered invalid messages.
func feedBadInput(ctx context.Context, _ Options, f *findings) error {
	for seed := uint64(1); seed <= badInputRuns && !f.done(ctx); seed++ {
		p := &invalidSender{r: rand.New(rand.NewPCG(seed, 0)), left: 200}
		result, err := sim.Run(sim.Options{
			Nodes: 3, Clients: 2, Operations: 10, Scheduler: p, MaxSteps: 100_000,
			Watch:      stall.Watch{Hurry: ctx.Done()},
			NewMachine: func() paxos.Machine { return new(panickyCounter) },
			Next:       func(c sim.Chooser, _ int) string { return []string{"count", "panic"}[c.Choose(2)] },
		}, sim.Seeded(seed))
		if err != nil {
			return err
		}
		f.add("input", p.found)
		if result.Violation != nil {
			f.add("input", result.Violation.Error())
		}
	}
	return nil
}

// panickyCounter is a state machine that counts, and panics on request.
type panickyCounter struct{ count int }

func (m *panickyCounter) Apply(input string) string {
	if input == "panic" {
		panic("the state machine was asked to panic")
	}
	m.count++
	return m.Snapshot()
}

func (m *panickyCounter) Snapshot() string { return strconv.Itoa(m.count) }

func (m *panickyCounter) Restore(snapshot string) (err error) {
	m.count, err = strconv.Atoi(snapshot)
	return err
}

// An invalidSender is a sim.Scheduler that draws random acts, or scheduling choices. Before each,
// it gives a copy of a node a message that the node must reject.
type invalidSender struct {
	r     *rand.Rand
	left  int    // the number of acts that remain
	found string // describes an invalid message that a node has accepted, or is ""
}

func (p *invalidSender) Next(v sim.View) (sim.Act, bool) {
	if p.left == 0 || p.found != "" {
		return sim.Act{}, false
	}
	p.left--
	members := v.Members()
	to, from := members[p.r.IntN(len(members))], members[p.r.IntN(len(members))]
	if n := v.Node(to); n != nil {
		p.expectRejected(n.Clone(), p.invalidMessage(from, to))
	}
	return sim.Act{Kind: runs.AllActs[p.r.IntN(len(runs.AllActs))], Which: uint8(p.r.Uint32()),
		How: uint8(p.r.Uint32())}, true
}

func (p *invalidSender) expectRejected(n *paxos.Node, e paxos.Envelope) {
	if err := n.Receive(e, &paxos.Out{}); err == nil {
		p.found = fmt.Sprintf("Refused: %v accepted the invalid message %v of configuration %d", n.Self, e, e.Config)
	}
}

// invalidMessage returns a message with one defect.
func (p *invalidSender) invalidMessage(from, to paxos.Address) paxos.Envelope {
	const stranger = paxos.Address(paxos.MaxAddress + 1) // no node has this address
	ballot := func(n uint64, leader paxos.Address) paxos.Ballot { return paxos.Ballot{N: n, Leader: leader} }
	command := paxos.Proposal{Caller: from, ClientID: 1, Seq: 1, Input: "count"}
	foreignCommand := command
	foreignCommand.Caller = stranger
	e := paxos.Envelope{Config: 1, From: from, To: to,
		Message: paxos.Accept{Slot: 1, BallotNum: ballot(9, from), Proposal: command}}
	invalid := []paxos.Message{ // each lacks a slot or another field, or has an impossible value
		paxos.Accept{BallotNum: ballot(9, from), Proposal: command},
		paxos.Accept{Slot: 1, BallotNum: ballot(math.MaxUint64, from), Proposal: command},
		paxos.Accept{Slot: 1, BallotNum: ballot(9, stranger), Proposal: command},
		paxos.Accept{Slot: 1, BallotNum: ballot(9, from), Proposal: foreignCommand},
		paxos.Prepare{BallotNum: ballot(9, from)},
		paxos.Prepare{BallotNum: ballot(0, from), Slot: 1},
		paxos.Promise{BallotNum: ballot(1, stranger)},
		paxos.Accepted{BallotNum: ballot(1, to)},
		paxos.Preempted{PreemptedBy: ballot(math.MaxUint64, from)},
		paxos.Preempted{PreemptedBy: ballot(1, stranger)},
		paxos.Propose{Proposal: command},
		paxos.Propose{Slot: math.MaxUint64, Proposal: command},
		paxos.Decision{Slot: 1, Proposal: foreignCommand},
		paxos.Active{BallotNum: ballot(1, from)},
		paxos.Active{BallotNum: ballot(1, stranger), Slot: 1},
		paxos.Join{},
		paxos.Welcome{Slot: 1, State: paxos.State{Machine: "no number"}},
		paxos.Decided{Slot: 1},
	}
	switch p.r.IntN(4) {
	case 0: // of another configuration
		e.Config++
	case 1: // from an impossible address
		e.From = stranger
		e.Message = paxos.Join{Disk: 9}
	case 2: // for another of the three nodes
		e.To = to%3 + 1
	default:
		e.Message = invalid[p.r.IntN(len(invalid))]
	}
	return e
}
