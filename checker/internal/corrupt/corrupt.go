// Package corrupt corrupts valid traces, to test trace validators.
//
// A corruption changes a trace at one random place, and names the event that a validator must
// reject. Some changes leave a possible run: two independent events are swapped, or a timer without
// an effect fires again. Such cases are Equivalent, and a validator must accept them. The package
// decides that from the trace alone, without a model.
//
// It serves only this module's tests.
package corrupt

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Case is a corrupted trace.
type Case struct {
	Name       string // the name of the corruption
	What       string // a description of the change
	Header     trace.Header
	Events     []trace.Event // may share memory with the original events
	At, By     uint64        // a validator must reject the trace at an event with a number from At to By
	Equivalent string        // why the trace is still a possible run, or empty
}

// The reasons why a changed trace is still a possible run. For the first two it is the same run.
const (
	Independent = "the events are at different nodes, and neither caused the other"
	Nothing     = "nothing happened in the event"
	Forgotten   = "nobody learnt of the event before its node crashed"
)

// Corruption changes a trace at a random place. It returns nil if the trace has no such place.
type Corruption struct {
	Name  string
	Apply func(t *Trace) *Case
}

// Trace is a trace to corrupt, with the random source for the place. Its last event has the action
// trace.End.
type Trace struct {
	Header trace.Header
	Events []trace.Event
	Random *rand.Rand
}

// Apply applies a corruption to a copy of the trace, and returns nil if it found no place.
func Apply(c Corruption, h trace.Header, events []trace.Event, random *rand.Rand) *Case {
	defer func() {
		if found := recover(); found != nil && found != errNoPlace {
			panic(found)
		}
	}()
	t := &Trace{h, slices.Clone(events), random}
	corrupted := c.Apply(t)
	if corrupted != nil {
		corrupted.Name, corrupted.Header, corrupted.By = c.Name, t.Header, cmp.Or(corrupted.By, corrupted.At)
	}
	return corrupted
}

// errNoPlace is the panic that ends a corruption which finds no place for its change.
var errNoPlace = errors.New("no place")

// All lists the corruptions.
var All = append([]Corruption{
	{"ballot of a message sent", alterSent(withBallot)},
	{"slot of a message sent", alterSent(withSlot)},
	{"value of a message sent", alterSent(withProposal)},
	{"receiver of a message sent", (*Trace).otherReceiver},
	{"message not sent", (*Trace).dropSent},
	{"message added", (*Trace).addSent},
	{"message sent twice", (*Trace).doubleSent},
	{"more left than was sent", (*Trace).moreLeft},
	{"sender of a message delivered", (*Trace).otherSender},
	{"ballot of a message delivered", alterDelivered(withBallot)},
	{"slot of a message delivered", alterDelivered(withSlot)},
	{"value of a message delivered", alterDelivered(withProposal)},
	{"action of a message delivered", (*Trace).otherAction},
	{"delivery at another node", (*Trace).otherNode},
	{"events swapped", (*Trace).swap},
	{"event dropped", (*Trace).drop},
	{"event doubled", (*Trace).duplicate},
	{"write missing", (*Trace).dropWrite},
	{"write changed", (*Trace).changeWrite},
	{"slot of an answer", (*Trace).changeAnswer},
	{"answer missing", (*Trace).dropAnswer},
	{"restart that forgot a promise", restart(forgetPromise)},
	{"restart that forgot a vote", restart(forgetVote)},
	{"restart that forgot a ballot", restart(forgetBallot)},
	{"restart that forgot its checkpoint", restart(forgetCheckpoint)},
	{"restart with a strange machine", restart(corruptSnapshot)},
	{"delivery before the send", (*Trace).deliverEarly},
	{"field of state", changeState(fieldEdits)},
	{"entry of a table", changeState(tableEdits)},
	{"role that stopped", (*Trace).stopRole},
	{"cause for a role that is not there", (*Trace).causeWithoutRole},
	{"loss of what is not in flight", (*Trace).loseUnsent},
	{"message that did not leave", (*Trace).lessLeft},
	{"in flight at the end", (*Trace).changeEnd},
	{"disk of a message sent", alterSent(withDisk)},
	{"disk of a message delivered", alterDelivered(withDisk)},
	{"founders in the header", (*Trace).otherFounders},
}, slices.Concat(Changes, Reads, Learners)...)

// Changes lists the corruptions for traces in which the cluster's members change.
var Changes = []Corruption{
	{"change of the voters a slot early", (*Trace).earlyChange},
	{"leader that goes on after a change", (*Trace).leadOn},
	{"majority of the old members", (*Trace).decideWithOldMembers},
	{"member that is to leave", (*Trace).otherMember},
	{"alpha in the header", (*Trace).otherAlpha},
}

// Reads are corruptions of traces with reads.
var Reads = []Corruption{
	{"read with an old number", (*Trace).oldRead},
	{"read while the node reads", (*Trace).overlappingRead},
	{"number of a message sent", alterSent(withNumber)},
	{"number of a message delivered", alterDelivered(withNumber)},
	{"answers to a read under way", (*Trace).changeTold},
}

// pick returns a random index at which ok holds. If there is none, it ends the corruption.
func (t *Trace) pick(ok func(i int) bool) int {
	if i := t.find(ok); i >= 0 {
		return i
	}
	panic(errNoPlace)
}

// find returns a random index at which ok holds, or -1.
func (t *Trace) find(ok func(i int) bool) int {
	var places []int
	for i := range t.Events {
		if ok(i) {
			places = append(places, i)
		}
	}
	if len(places) == 0 {
		return -1
	}
	return places[t.Random.IntN(len(places))]
}

// wrongAt returns a Case in which event i is the wrong one.
func (t *Trace) wrongAt(i int, what string) *Case {
	return &Case{What: what, Events: t.Events, At: t.Events[i].Seq}
}

// renumberEvents renumbers the events, and makes their times monotonic.
func (t *Trace) renumberEvents() {
	for i := range t.Events {
		t.Events[i].Seq = uint64(i + 1)
		if i > 0 {
			t.Events[i].Time = max(t.Events[i].Time, t.Events[i-1].Time)
		}
	}
}

// concernsMessage reports whether the event delivers, loses or duplicates a message.
func concernsMessage(e *trace.Event, id uint64) bool {
	losesOrDuplicates := id != 0 && e.ID == id
	delivers := e.Message != nil && e.Message.ID == id
	return losesOrDuplicates || delivers
}

// otherNodeID returns a random node other than a. If there is none, it ends the corruption.
func (t *Trace) otherNodeID(a paxos.Address) paxos.Address {
	list := slices.DeleteFunc(slices.Clone(t.Header.Nodes), func(b paxos.Address) bool { return b == a })
	if len(list) == 0 {
		panic(errNoPlace)
	}
	return list[t.Random.IntN(len(list))]
}
