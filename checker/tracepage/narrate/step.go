package narrate

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file puts one step of a node into words, such as "votes for “deposit 5” in slot 3, in ballot
// (1,N2)". It chooses the words from what the step has sent and written, and from how the node's
// state has changed. Each type of message has a method or a case of its own. The end of the file
// names the handlers that the step has run.

// A nodeSummary has the parts of a node's state whose changes a sentence reports.
type nodeSummary struct {
	member    bool            // the node has a Replica
	leads     bool            // its Leader is active
	campaigns bool            // it runs phase 1
	slot      paxos.Slot      // the first slot that it has not executed
	follows   paxos.Address   // the node that it takes for the leader
	promises  paxos.Addresses // the nodes that have promised its ballot
	ballot    paxos.Ballot    // its Leader's ballot
}

func summarize(s *trace.State) (n nodeSummary) {
	if s.Replica != nil {
		n.member, n.slot, n.follows = true, s.Replica.Slot, s.Replica.Leader
	}
	if s.Leader != nil {
		n.leads, n.ballot = s.Leader.Active, s.Leader.BallotNum
	}
	if s.Scout != nil {
		n.campaigns, n.promises = true, s.Scout.Promised
	}
	return n
}

// A nodeStep describes one step of a node.
type nodeStep struct {
	e       *trace.Event
	was, is nodeSummary // the node before and after the step
}

// sent returns the first message of a type that the step has sent.
func sent[M paxos.Message](n nodeStep) (m M, ok bool) {
	for _, s := range n.e.Sent {
		if m, ok = s.Message.(M); ok {
			break
		}
	}
	return m, ok
}

func sends[M paxos.Message](n nodeStep) bool {
	_, ok := sent[M](n)
	return ok
}

// verbPhrase returns the sentence without its subject, which is the node.
func (n nodeStep) verbPhrase() string {
	e := n.e
	switch {
	case e.Message != nil:
		return n.receive(e.Message.From, e.Message.Message)
	case e.Timer != nil:
		return n.timer()
	case e.Action == trace.Start && !n.is.member:
		return "starts with an empty disk, and waits to become part of a cluster"
	case e.Action == trace.Start:
		return "starts from what is on its disk"
	case e.Action == trace.Cancel:
		return fmt.Sprintf("stops waiting on behalf of client c%d", e.Command.Client)
	case e.Action == trace.Remove:
		return fmt.Sprintf("is told to remove %v from the cluster", e.Member)
	case e.Action == trace.BeginRead:
		return "begins a read, and asks all nodes how far they have voted"
	case e.Action == trace.AskAhead:
		return "asks all nodes how far they have voted, for a read that will follow the current one"
	case e.Command == nil:
		return "takes the step " + e.Action
	}
	text := fmt.Sprintf("takes %s from client c%d", Quote(e.Command.Input), e.Command.Client)
	if m, ok := sent[paxos.Propose](n); ok && e.Sent[0].To != e.Node {
		text += fmt.Sprintf(", and passes it to %s for slot %d", n.name(e.Sent[0].To), m.Slot)
	}
	return text
}

// name names a node from the point of view of this one.
func (n nodeStep) name(a paxos.Address) string {
	if a == n.e.Node {
		return "itself"
	}
	return a.String()
}

func (n nodeStep) possessive(a paxos.Address) string {
	if a == n.e.Node {
		return "its own"
	}
	return a.String() + "’s"
}

func (n nodeStep) receive(from paxos.Address, message paxos.Message) string {
	switch m := message.(type) {
	case paxos.Propose:
		return n.propose(from, m)
	case paxos.Prepare:
		return n.prepare(from, m)
	case paxos.Promise:
		return n.promise(from, m)
	case paxos.Accept:
		return n.accept(from, m)
	case paxos.Accepted:
		return n.accepted(from, m)
	case paxos.Preempted:
		return n.preempted(from, m)
	case paxos.Decision:
		return n.decision(m)
	case paxos.Active:
		return n.heartbeat(from, m)
	case paxos.Stalled:
		return fmt.Sprintf("notes %s report that it sees no progress", n.possessive(from))
	case paxos.Join:
		if sends[paxos.Welcome](n) {
			return fmt.Sprintf("welcomes %v with a snapshot of the state", from)
		}
		return fmt.Sprintf("notes that %v wants to join", from)
	case paxos.Welcome:
		if n.is.slot > n.was.slot {
			return fmt.Sprintf("installs the snapshot from %v, and goes on at slot %d", from, n.is.slot)
		}
	case paxos.Ask:
		if told, ok := sent[paxos.Told](n); ok {
			return fmt.Sprintf("tells %s that it has no votes from slot %d on", n.name(from), told.Slot)
		}
	case paxos.Told:
		if len(n.e.Answers) > 0 {
			return fmt.Sprintf("gets %s response, and completes the read", n.possessive(from))
		}
		if r := n.e.State.Replica; r != nil && r.Reading == m.Number {
			return fmt.Sprintf("notes %s response, but cannot tell yet that its state is current", n.possessive(from))
		}
	}
	return n.ignores(from, message)
}

func (n nodeStep) preempted(from paxos.Address, m paxos.Preempted) string {
	switch {
	case n.is.ballot == n.was.ballot:
		return n.ignores(from, m)
	case n.is.leads || n.is.campaigns:
		return fmt.Sprintf("learns of ballot %v, and moves to %v, but goes on with its work for %v",
			m.PreemptedBy, n.is.ballot, n.was.ballot)
	case n.was.leads || n.was.campaigns:
		return fmt.Sprintf("learns of ballot %v, and gives up %v", m.PreemptedBy, n.was.ballot)
	}
	return fmt.Sprintf("learns of ballot %v, so its next ballot will be %v", m.PreemptedBy, n.is.ballot)
}

// majority returns the size of a majority in a slot, as far as the node knows.
func (n nodeStep) majority(slot paxos.Slot) int {
	if !n.is.member {
		return 0
	}
	return n.e.State.Replica.Voters.Members(slot).Len()/2 + 1
}

// hasVoted reports whether the node holds the vote that m asks for.
func (n nodeStep) hasVoted(m paxos.Accept) bool {
	if n.e.State.Acceptor == nil {
		return false
	}
	vote, _ := n.e.State.Acceptor.Accepted.Get(m.Slot)
	return vote == paxos.Vote{BallotNum: m.BallotNum, Proposal: m.Proposal}
}

// isSkipped reports whether the node skips the command of m, because an earlier slot has executed
// that command, or a later command of the same client.
func (n nodeStep) isSkipped(m paxos.Decision) bool {
	session := n.e.State.Replica.Sessions.Of(m.Proposal.ClientID)
	return session.Slot != 0 && session.Slot < m.Slot && session.Seq >= m.Proposal.Seq
}

func (n nodeStep) ignores(from paxos.Address, m paxos.Message) string {
	return fmt.Sprintf("ignores %s %s", n.possessive(from), TypeOf(m))
}

func (n nodeStep) propose(from paxos.Address, m paxos.Propose) string {
	if accept, ok := sent[paxos.Accept](n); ok {
		return fmt.Sprintf("asks all nodes to vote for %s in slot %d, in ballot %v",
			Value(accept.Proposal), accept.Slot, accept.BallotNum)
	}
	if prepare, ok := sent[paxos.Prepare](n); ok {
		return fmt.Sprintf("must lead before it can propose %s, and asks all nodes to promise ballot %v",
			Value(m.Proposal), prepare.BallotNum)
	}
	switch {
	case sends[paxos.Decision](n) || sends[paxos.Welcome](n):
		return fmt.Sprintf("knows that slot %d is decided, and sends %s what it has missed", m.Slot, n.name(from))
	case sends[paxos.Propose](n):
		return fmt.Sprintf("does not lead, and passes %s on to %s", Value(m.Proposal), n.name(n.e.Sent[0].To))
	case n.is.campaigns:
		return fmt.Sprintf("cannot propose %s before a majority has promised its ballot", Value(m.Proposal))
	case n.is.leads:
		return fmt.Sprintf("starts no new vote for %s", Value(m.Proposal))
	}
	return n.ignores(from, m) + ", because it does not lead"
}

func (n nodeStep) prepare(from paxos.Address, m paxos.Prepare) string {
	if promise, ok := sent[paxos.Promise](n); ok {
		return fmt.Sprintf("promises not to vote in ballots below %v, and reports %s",
			promise.BallotNum, votesIn(promise))
	}
	if rejection, ok := sent[paxos.Preempted](n); ok {
		return fmt.Sprintf("rejects ballot %v, because it has promised %v", m.BallotNum, rejection.PreemptedBy)
	}
	switch {
	case len(n.e.Sent) > 0:
		return fmt.Sprintf("makes no promise, but sends %s the decisions that it has missed", n.name(from))
	case n.e.State.Acceptor == nil:
		return "makes no promise, because it is not a voter"
	}
	return n.ignores(from, m)
}

func (n nodeStep) promise(from paxos.Address, m paxos.Promise) string {
	switch {
	case n.is.leads && !n.was.leads:
		text := fmt.Sprintf("counts %s promise, and now leads in ballot %v", n.possessive(from), n.is.ballot)
		var proposals []string
		for _, s := range n.e.Sent {
			if accept, ok := s.Message.(paxos.Accept); ok {
				proposals = append(proposals, fmt.Sprintf("%s for slot %d", Value(accept.Proposal), accept.Slot))
			}
		}
		if len(proposals) > 0 {
			text += "; it proposes " + enumerate(slices.Compact(proposals))
		}
		return text
	case n.is.campaigns && n.is.promises != n.was.promises:
		return fmt.Sprintf("counts %s promise, and has %d of the %d that it needs",
			n.possessive(from), n.is.promises.Len(), n.majority(n.is.slot))
	}
	return n.ignores(from, m) + ", which it is not waiting for"
}

func (n nodeStep) accept(from paxos.Address, m paxos.Accept) string {
	if rejection, ok := sent[paxos.Preempted](n); ok {
		return fmt.Sprintf("refuses to vote in ballot %v, because it has promised %v",
			m.BallotNum, rejection.PreemptedBy)
	}
	switch confirms := sends[paxos.Accepted](n); {
	case confirms && !n.hasVoted(m):
		return fmt.Sprintf("responds Accepted, but has not voted for %s in ballot %v", Value(m.Proposal), m.BallotNum)
	case confirms && len(n.e.Writes) > 0:
		return fmt.Sprintf("votes for %s in slot %d, in ballot %v", Value(m.Proposal), m.Slot, m.BallotNum)
	case confirms:
		return fmt.Sprintf("votes for %s in slot %d, in ballot %v, and writes nothing new to its disk",
			Value(m.Proposal), m.Slot, m.BallotNum)
	case n.e.State.Acceptor == nil:
		return n.ignores(from, m) + ", because it is not a voter"
	}
	return n.ignores(from, m)
}

func (n nodeStep) accepted(from paxos.Address, m paxos.Accepted) string {
	if d, ok := sent[paxos.Decision](n); ok {
		return fmt.Sprintf("counts %s vote, and tells all nodes that slot %d is %s",
			n.possessive(from), d.Slot, Value(d.Proposal))
	}
	if c, ok := n.e.State.Commanders.Get(m.Slot); ok && c.Accepted.Has(from) {
		return fmt.Sprintf("has %s vote in slot %d, which makes %d of the %d that it needs",
			n.possessive(from), m.Slot, c.Accepted.Len(), n.majority(m.Slot))
	}
	return n.ignores(from, m) + ", which it is not waiting for"
}

func (n nodeStep) decision(m paxos.Decision) string {
	text := fmt.Sprintf("learns that slot %d is %s", m.Slot, Value(m.Proposal))
	switch {
	case !n.is.member: // a node outside the cluster executes nothing
	case m.Slot < n.was.slot:
		return fmt.Sprintf("has already executed slot %d", m.Slot)
	case n.is.slot == n.was.slot:
		text += fmt.Sprintf(", but must execute slot %d first", n.is.slot)
	case n.is.slot == m.Slot+1 && n.isSkipped(m):
		text += ", and skips it, because an earlier slot has served that client"
	case n.is.slot == m.Slot+1:
		text += ", and executes it"
	default:
		text += fmt.Sprintf(", and executes up to slot %d", n.is.slot-1)
	}
	if again, ok := sent[paxos.Propose](n); ok {
		text += fmt.Sprintf("; it proposes %s again, for slot %d", Value(again.Proposal), again.Slot)
	}
	return text
}

func (n nodeStep) heartbeat(from paxos.Address, m paxos.Active) string {
	text := fmt.Sprintf("hears %s heartbeat", n.possessive(from))
	switch {
	case n.was.leads && !n.is.leads:
		text += fmt.Sprintf(" in ballot %v, and steps down", m.BallotNum)
	case n.is.member && n.is.slot < m.Slot:
		text += fmt.Sprintf(", and sees that it has missed slot %d", n.is.slot)
	}
	return text
}

func (n nodeStep) timer() string {
	if len(n.e.Sent) == 0 {
		return n.silentTimer()
	}
	first := n.e.Sent[0]
	switch m := first.Message.(type) {
	case paxos.Prepare:
		if n.e.Action == "ReplicaCampaign" {
			return fmt.Sprintf("tries to lead, and asks all nodes to promise ballot %v", m.BallotNum)
		}
		return fmt.Sprintf("asks again for the missing promises of ballot %v", m.BallotNum)
	case paxos.Accept:
		return fmt.Sprintf("asks for the missing votes in slot %d", m.Slot)
	case paxos.Propose:
		if m.Proposal == paxos.NoopProposal {
			return fmt.Sprintf("asks %s for the decision of slot %d", n.name(first.To), m.Slot)
		}
		return fmt.Sprintf("proposes %s to %s for slot %d", Value(m.Proposal), n.name(first.To), m.Slot)
	case paxos.Active:
		return "sends all nodes a heartbeat"
	case paxos.Stalled:
		return "has seen no progress for too long, and tells all nodes"
	case paxos.Join:
		return fmt.Sprintf("asks %v to let it join", first.To)
	case paxos.Ask:
		return "asks all nodes again how far they have voted"
	}
	return "sends " + TypeOf(first.Message)
}

// silentTimer describes a timer that sends nothing.
func (n nodeStep) silentTimer() string {
	switch {
	case n.e.Action == "ReplicaFollowNext" && n.is.follows != n.was.follows:
		return "has waited too long, and turns to " + n.name(n.is.follows)
	case n.e.Action == "ReplicaFollowNext":
		return "checks for signs of progress, and keeps waiting"
	case n.is.leads && (!n.was.leads || n.is.ballot != n.was.ballot):
		return fmt.Sprintf("now leads in ballot %v, without asking anybody", n.is.ballot)
	case n.e.Action == "ReplicaCampaign":
		return "starts no new ballot"
	case n.e.Action == "ReplicaWriteCheckpoint" && len(n.e.Writes) > 0:
		return "writes a checkpoint of its state"
	}
	return "has nothing to send when its timer fires"
}

// handlers implements [Narrator.Handlers].
func (n nodeStep) handlers() (names []string) {
	if n.e.Action == trace.Start {
		return []string{"NewNode"}
	}
	for _, method := range refine.MethodsOf(n.e) {
		name := withoutPointer.Replace(strings.Fields(method)[0])
		if n.hasRun(name) {
			names = append(names, name)
		}
	}
	if n.e.Action == "ReceivePropose" && (sends[paxos.Accept](n) || !sends[paxos.Decision](n)) {
		slices.Reverse(names) // the Leader before the Replica
	}
	return names
}

var withoutPointer = strings.NewReplacer("(*", "", ")", "")

// hasRun reports whether the step may have run a handler, such as "Leader.HandleAdopted". An action
// lists all handlers that it can reach, and the step's effects rule some of them out.
func (n nodeStep) hasRun(name string) bool {
	role, method, _ := strings.Cut(name, ".")
	switch {
	case role == "Seed" || role == "Bootstrap":
		return !n.was.member
	case !n.was.member, role == "Acceptor" && n.e.State.Acceptor == nil, role == "Leader" && n.e.State.Leader == nil:
		return false
	case method == "HandleAdopted":
		return n.is.leads && !n.was.leads
	case method == "HandleDecided":
		return sends[paxos.Decision](n)
	case method == "HandleAccepting":
		return n.is.ballot != n.was.ballot
	case method == "HandleInvoked":
		return len(n.e.Answers) > 0
	}
	return true
}
