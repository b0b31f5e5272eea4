package runs

import (
	"time"

	"multipaxos/checker/linear"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// A historyRecorder is the sim.Observer that writes down what clients see, in the format of package
// linear. It also records the decided slots, which let the checker confirm an order of the
// operations instead of searching for one.
type historyRecorder struct {
	recorder *linear.Recorder

	calls, operations int                // the calls so far, and those of the whole run
	progress          func(done float64) // gets the fraction of the calls that are made; may be nil
	afterResponse     func(calls int)    // lets a checker examine the history so far; may be nil
}

func newHistoryRecorder(run Run, w workload.Workload) *historyRecorder {
	header := linear.Header{
		Machine: run.Machine, Initial: w.NewMachine().Snapshot(), Seed: run.Seed,
		Run: map[string]string{"command": run.recordedCommand()},
	}
	for i := range run.Nodes {
		header.Nodes = append(header.Nodes, paxos.Address(i+1).String())
	}
	return &historyRecorder{recorder: linear.NewRecorder(header), operations: run.Operations, progress: run.Progress}
}

// progressEvery is the number of calls between two reports of progress.
const progressEvery = 16

func (h *historyRecorder) Call(at time.Duration, node paxos.Address, client paxos.ClientID, seq uint64, input string) {
	h.recorder.Call(at, uint64(client), seq, node.String(), input)
	h.calls++
	if h.progress != nil && h.calls%progressEvery == 0 {
		h.progress(min(1, float64(h.calls)/float64(h.operations)))
	}
}

func (h *historyRecorder) Retry(at time.Duration, node paxos.Address, client paxos.ClientID, seq uint64) {
	h.recorder.Retry(at, uint64(client), seq, node.String())
}

func (h *historyRecorder) Return(at time.Duration, node paxos.Address, a paxos.Answer) {
	h.recorder.Return(at, uint64(a.ClientID), a.Seq, node.String(), a.Output, uint64(a.Slot))
	h.responded()
}

func (h *historyRecorder) ReturnRead(at time.Duration, node paxos.Address, a paxos.Answer) {
	h.recorder.Read(at, uint64(a.ClientID), a.Seq, node.String(), a.Output, uint64(a.Slot))
	h.responded()
}

func (h *historyRecorder) responded() {
	if h.afterResponse != nil {
		h.afterResponse(h.calls)
	}
}

func (h *historyRecorder) Abandon(at time.Duration, client paxos.ClientID, seq uint64) {
	h.recorder.Abandon(at, uint64(client), seq)
}

// Decided records the command of a slot. A change of the voters counts as a no-op.
func (h *historyRecorder) Decided(at time.Duration, slot paxos.Slot, p paxos.Proposal) {
	if p.ClientID == 0 {
		p = paxos.NoopProposal
	}
	h.recorder.Decided(at, uint64(slot), uint64(p.ClientID), p.Seq, p.Input)
}

// Note records a fault, for the page on which Porcupine draws the history.
func (h *historyRecorder) Note(at time.Duration, node paxos.Address, kind, text string) {
	if kind == sim.NoteMend {
		kind = linear.NoteHeal // Both mean that the links are restored, which ends the partition's bar.
	}
	name := ""
	if node != 0 {
		name = node.String()
	}
	h.recorder.Note(at, name, kind, text)
}
