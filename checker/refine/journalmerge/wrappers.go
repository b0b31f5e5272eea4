package journalmerge

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// This file tells a mistake in the checker's setup from a violation. A node may wrap the
// application's state machine, with fence.Wrap for fencing tokens and named.Wrap for named clients.
// A journal names the state machine, but not its wrappers. If the checker's state machine lacks a
// wrapper, the replay of a correct run differs from its recording.

// The commands and the snapshots of the wrappers begin with these prefixes, in every release.
const (
	fencePrefix = "\x00recipe:fence "
	namesPrefix = "\x00recipe:names "
)

// checkWrappers returns an error if the node has a command or a snapshot of a wrapper that the
// checker's state machine lacks. Call it only after the replay of r has differed from the record,
// because a program without the wrappers may use their prefixes.
func (p *replayer) checkWrappers(r *journal.Record) error {
	data := append(p.commands(), headersOf(p.disk.State.Machine)...)
	if r.Durable != nil {
		data = append(data, headersOf(p.initial[startOf(r)])...)
	}
	message, _, _ := wire.ReadMessage(r.Message)
	if welcome, ok := message.(paxos.Welcome); ok {
		data = append(data, headersOf(welcome.State.Machine)...)
	}
	return checkWrappersFor(data, p.config.NewMachine)
}

// checkWrappersFor returns an error if a command or header in data belongs to a missing wrapper.
func checkWrappersFor(data []string, newMachine func() paxos.Machine) error {
	for _, w := range []struct{ name, prefix string }{{"named.Wrap", namesPrefix}, {"fence.Wrap", fencePrefix}} {
		if !slices.ContainsFunc(data, func(text string) bool { return strings.HasPrefix(text, w.prefix) }) {
			continue // Without a sign of the wrapper, spare the application the query.
		}
		if machine, ok := newMachine().(*batch.Machine); ok && !hasWrapper(machine.Inner(), w.prefix) {
			return fmt.Errorf("the run needs %s: register the state machine with the nodes' wrappers, "+
				"as in named.Wrap(fence.Wrap(machine))", w.name)
		}
	}
	return nil
}

// hasWrapper reports whether the new machine m has the wrapper with that prefix, in the right
// place. It queries the wrapper's state, which also works for a program's own copy of the wrapper.
func hasWrapper(m paxos.Machine, prefix string) bool {
	defer func() { _ = recover() }() // The application may have no Read, or panic on the query.
	// A wrapper responds to its bare prefix with its state, in JSON.
	state := m.(paxos.Reader).Read(prefix)
	if prefix == fencePrefix {
		return strings.HasPrefix(state, `{"Token":`)
	}
	hasNames := strings.HasPrefix(state, `{"Creator":`)
	if !hasNames || !hasWrapper(m, fencePrefix) {
		return hasNames
	}

	// named.Wrap must be the outer wrapper. Give both wrappers a state, so that each puts a header
	// before the snapshot, and see whose comes first.
	m.Apply(fencePrefix + "begin {}")
	m.Apply(namesPrefix + "{}")
	return strings.HasPrefix(m.Snapshot(), namesPrefix)
}

// commands returns the inputs in the node's log.
func (p *replayer) commands() (inputs []string) {
	add := func(proposal paxos.Proposal) {
		commands, _ := batch.Decode(proposal.Input) // A membership change is no batch.
		for _, c := range commands {
			inputs = append(inputs, c.Input)
		}
	}
	if p.node != nil && p.node.Replica != nil {
		for _, decision := range p.node.Replica.Decisions.All() {
			add(decision)
		}
	}
	for _, vote := range p.disk.Accepted.All() { // The step may have compacted the decisions.
		add(vote.Proposal)
	}
	return inputs
}

// headersOf returns the suffixes of a node's snapshot that may begin with a wrapper's header. The
// snapshot has the sessions of package batch first, then a header line for each wrapper, and then
// the application's state.
func headersOf(snapshot string) []string {
	var inner snapshotSink
	_ = batch.New(&inner).Restore(snapshot) // An invalid snapshot leaves the text empty.
	if _, rest, _ := strings.Cut(inner.text, "\n"); strings.HasPrefix(inner.text, namesPrefix) {
		return []string{inner.text, rest}
	}
	return []string{inner.text}
}

// A snapshotSink receives the part of a snapshot that follows the sessions, in any version.
type snapshotSink struct {
	paxos.Machine
	text string
}

func (s *snapshotSink) Restore(text string) error        { s.text = text; return nil }
func (*snapshotSink) Versions() (lowest, highest uint64) { return 1, math.MaxUint64 }
func (*snapshotSink) Begin(uint64)                       {}
