package scenario

import (
	"fmt"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// doInject carries out a move such as "inject N3->N2 Prepare bal=(7,N3) slot=1". It delivers a
// message that no node has sent, so that a scenario can show how a node treats a faulty or foreign
// one.
//
// The clients' responses are still checked for linearizability. So the history of calls must
// account for what the message carries: a command becomes a call, and the snapshot in a Welcome
// ends the check without a verdict.
func (w *World) doInject(words []string) error {
	e, err := parseEnvelope(words)
	if err != nil {
		return err
	}
	m, err := w.runningMember(e.To.String())
	if err != nil {
		return err
	}
	line := strings.Join(words, " ")
	w.announceMove("inject %s", line)
	// Later lines may name the message's nodes, even those that are not in the cluster.
	if w.injectedNodes == nil {
		w.injectedNodes = map[string]bool{}
	}
	for _, name := range nodePattern.FindAllString(withoutTexts(line), -1) {
		w.injectedNodes[name] = true
	}

	// A command in the message is a call for which no client waits. It may take effect, or never.
	// Alter serves only to visit the message's proposals.
	trace.Alter(e.Message, func(p paxos.Proposal) paxos.Proposal {
		if p.ClientID != 0 {
			w.noteCall(m, trace.Request{Client: p.ClientID, Seq: p.Seq}, p.Input)
		}
		return p
	})

	before := m.nextToExecute()
	err = w.receive(e, trace.Cause{Action: trace.ReceiveAction(e.Message), Message: &e})
	if _, isWelcome := e.Message.(paxos.Welcome); isWelcome && m.nextToExecute() > before {
		w.unknown = fmt.Sprintf("%v has taken its state from an injected Welcome, and not from the calls", m.Address)
	}
	return err
}

// HasInjected reports whether a node has received a message that no node has sent.
func (w *World) HasInjected() bool { return w.injectedNodes != nil }

// nextToExecute returns the first slot that m has not executed, or 0 if m has no state.
func (m *Member) nextToExecute() paxos.Slot {
	if m.Node == nil || m.Node.Replica == nil {
		return 0
	}
	return m.Node.Replica.Slot
}
