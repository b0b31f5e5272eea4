package merge

import (
	"fmt"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// A journal names the application's state machine, but not the wrappers of packages fence and named.
// Without those wrappers, the replay of a correct run differs from its recording. This file tells
// that mistake from a violation.

// The commands and the snapshots of the wrappers begin with these prefixes, in every release.
const (
	fencePrefix = "\x00recipe:fence "
	namesPrefix = "\x00recipe:names "
)

// checkWrappers returns an error if the node's log has a command for a wrapper that the registered
// state machine lacks. Call it only after a step has differed from its record, because a program
// without the wrappers may use their prefixes.
func (p *replayer) checkWrappers() error {
	machine, ok := p.config.NewMachine().(*batch.Machine)
	if !ok || p.node == nil || p.node.Replica == nil {
		return nil
	}
	missing := missingWrappers(machine.Inner())
	var log []paxos.Proposal
	for _, decision := range p.node.Replica.Decisions.All() {
		log = append(log, decision)
	}
	for _, vote := range p.disk.Accepted.All() { // The step may have compacted the decisions.
		log = append(log, vote.Proposal)
	}

	for _, proposal := range log {
		commands, _ := batch.Decode(proposal.Input) // A membership change is no batch.
		for _, c := range commands {
			for prefix, wrapper := range missing {
				if strings.HasPrefix(c.Input, prefix) {
					return fmt.Errorf("the run needs %s: register the state machine with the nodes' wrappers, "+
						"as in named.Wrap(fence.Wrap(machine))", wrapper)
				}
			}
		}
	}
	return nil
}

// missingWrappers returns the names of the wrappers that m lacks, by their prefixes. It gives each
// wrapper a state, and looks for that state in the snapshot. The table of names must come first.
func missingWrappers(m paxos.Machine) map[string]string {
	for _, command := range []string{fencePrefix + "begin {}", namesPrefix + "{}"} {
		func() {
			defer func() { _ = recover() }() // The application may panic on a command that is not its own.
			m.Apply(command)
		}()
	}

	missing, snapshot := map[string]string{}, m.Snapshot()
	if !strings.HasPrefix(snapshot, namesPrefix+`{"Creator":`) {
		missing[namesPrefix] = "named.Wrap"
	}
	if !strings.Contains(snapshot, fencePrefix+`{"Token":`) {
		missing[fencePrefix] = "fence.Wrap"
	}
	return missing
}
