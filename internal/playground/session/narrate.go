package session

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file describes a move by its effects. It does not predict them, so its sentences stay true
// when a bug is on or a handler was edited.

// A nodeSummary has the parts of a node's state whose changes a sentence reports.
type nodeSummary struct {
	member, leads, campaigns bool
	slot                     paxos.Slot
	promises                 paxos.Addresses
	ballot                   paxos.Ballot
}

func summarize(s *trace.State) (n nodeSummary) {
	if s.Replica != nil {
		n.member, n.slot = true, s.Replica.Slot
	}
	if s.Leader != nil {
		n.leads, n.ballot = s.Leader.Active, s.Leader.BallotNum
	}
	if s.Scout != nil {
		n.campaigns, n.promises = true, s.Scout.Promised
	}
	return n
}

// narrateMove returns the sentence of a move, as far as its command tells.
func narrateMove(words []string) string {
	switch words[0] {
	case "cluster":
		return "The nodes are down, and their disks are empty."
	case "bootstrap":
		return "The cluster is ready."
	case "cut":
		return fmt.Sprintf("The link between %s and %s is cut.", words[1], words[2])
	case "heal":
		return fmt.Sprintf("The link between %s and %s works again.", words[1], words[2])
	case "swap":
		return words[1] + " stops, and gets its previous disk back."
	}
	return "Nothing happens."
}

// narrate describes an event in the step of its move. about is the message that it concerns.
func (r *run) narrate(step *Step, e *trace.Event, about paxos.Envelope, answered []*call) {
	switch verb := verbOf(r.moves[len(r.moves)-1]); {
	case e.Action == trace.Lose:
		step.Text = fmt.Sprintf("The %s from %v to %v is %s.",
			typeOf(about.Message), about.From, about.To, fates[e.Text])
		if about.Message == nil {
			step.Text = "The injected message is refused."
		}
	case e.Action == trace.Duplicate:
		step.Text = fmt.Sprintf("The %s from %v to %v is duplicated.", typeOf(about.Message), about.From, about.To)
	case verb == "swap":
	case e.Action == trace.Wipe:
		step.Text = fmt.Sprintf("%v crashes and loses its disk, with all its promises and votes.", e.Node)
	case e.Action == trace.Crash && (verb == "crash" || verb == "wipe"):
		step.Text = fmt.Sprintf("%v crashes: it loses its memory, but keeps its disk.", e.Node)
	case e.Action == trace.Crash:
		step.Text = fmt.Sprintf("%v panics in this step, and is down.", e.Node)
	default:
		n := narrator{run: r, e: e, was: r.before[e.Node], is: summarize(&e.State)}
		step.Text = e.Node.String() + " " + n.predicate()
		for _, c := range answered {
			step.Text += fmt.Sprintf("; %s gets %s", c.caller(), quote(c.output))
		}
		step.Text += "."
		step.Handlers = n.handlers()
		step.Idle = verb == "fire" && len(e.Sent)+len(e.Answers) == 0
	}
	if e.Node != 0 {
		step.Node = e.Node.String()
	}
}

var fates = map[string]string{
	trace.Lost:    "lost",
	trace.CutOff:  "lost, because the link is cut",
	trace.Crashed: "lost, because the receiver is down",
	trace.Refused: "refused as invalid",
}

// A narrator describes one step of a node.
type narrator struct {
	run     *run
	e       *trace.Event
	was, is nodeSummary
}

// sent returns the first message of a type that the step has sent.
func sent[M paxos.Message](n narrator) (m M, ok bool) {
	for _, s := range n.e.Sent {
		if m, ok = s.Message.(M); ok {
			break
		}
	}
	return m, ok
}

func sends[M paxos.Message](n narrator) bool {
	_, ok := sent[M](n)
	return ok
}

// predicate returns the sentence without its subject, which is the node.
func (n narrator) predicate() string {
	e := n.e
	switch {
	case e.Message != nil:
		return n.receive(e.Message.From, e.Message.Message)
	case e.Timer != nil:
		return n.timer()
	case e.Action == trace.Start && !n.is.member:
		return "starts with an empty disk, and waits to become part of a cluster"
	case e.Action == trace.Start:
		return "starts, and recovers what is on its disk"
	case e.Action == trace.Cancel:
		return fmt.Sprintf("stops waiting on behalf of client c%d", e.Command.Client)
	case e.Action == trace.Remove:
		return fmt.Sprintf("is told to remove %v from the cluster", e.Member)
	case e.Action == trace.BeginRead:
		return "begins a read, and asks all nodes how far they have voted"
	}
	text := fmt.Sprintf("takes %s from client c%d", quote(e.Command.Input), e.Command.Client)
	if m, ok := sent[paxos.Propose](n); ok {
		text += fmt.Sprintf(", and proposes it to %s for slot %d", n.name(e.Sent[0].To), m.Slot)
	}
	return text
}

// name names a node from the point of view of this one.
func (n narrator) name(a paxos.Address) string {
	if a == n.e.Node {
		return "itself"
	}
	return a.String()
}

func (n narrator) possessive(a paxos.Address) string {
	if a == n.e.Node {
		return "its own"
	}
	return a.String() + "’s"
}

func (n narrator) receive(from paxos.Address, message paxos.Message) string {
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
		if n.is.ballot != n.was.ballot {
			return fmt.Sprintf("learns of ballot %v, and gives up %v", m.PreemptedBy, n.was.ballot)
		}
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

func (n narrator) ignores(from paxos.Address, m paxos.Message) string {
	return fmt.Sprintf("ignores %s %s", n.possessive(from), typeOf(m))
}

func (n narrator) propose(from paxos.Address, m paxos.Propose) string {
	if accept, ok := sent[paxos.Accept](n); ok {
		return fmt.Sprintf("puts %s in slot %d, and asks all nodes to vote for it", value(accept.Proposal), accept.Slot)
	}
	if prepare, ok := sent[paxos.Prepare](n); ok {
		return fmt.Sprintf("must lead before it can propose %s, and asks all nodes to promise ballot %v",
			value(m.Proposal), prepare.BallotNum)
	}
	switch {
	case sends[paxos.Decision](n) || sends[paxos.Welcome](n):
		return fmt.Sprintf("knows that slot %d is decided, and sends %s what it has missed", m.Slot, n.name(from))
	case sends[paxos.Propose](n):
		return fmt.Sprintf("does not lead, and passes %s on to %s", value(m.Proposal), n.name(n.e.Sent[0].To))
	case n.is.campaigns:
		return fmt.Sprintf("cannot propose %s before a majority has promised its ballot", value(m.Proposal))
	case n.is.leads:
		return fmt.Sprintf("starts no new vote for %s", value(m.Proposal))
	}
	return n.ignores(from, m) + ", because it does not lead"
}

func (n narrator) prepare(from paxos.Address, m paxos.Prepare) string {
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
		return "makes no promise, because it has no vote"
	}
	return n.ignores(from, m)
}

func (n narrator) promise(from paxos.Address, m paxos.Promise) string {
	switch {
	case n.is.leads && !n.was.leads:
		text := fmt.Sprintf("has enough promises, and now leads in ballot %v", n.is.ballot)
		if accept, ok := sent[paxos.Accept](n); ok {
			text += fmt.Sprintf("; it proposes %s for slot %d", value(accept.Proposal), accept.Slot)
		}
		return text
	case n.is.campaigns && n.is.promises != n.was.promises:
		return fmt.Sprintf("counts %s promise, and has %d of the %d that it needs",
			n.possessive(from), n.is.promises.Len(), n.run.majority(n.is.slot))
	}
	return n.ignores(from, m) + ", which it is not waiting for"
}

func (n narrator) accept(from paxos.Address, m paxos.Accept) string {
	if rejection, ok := sent[paxos.Preempted](n); ok {
		return fmt.Sprintf("refuses to vote in ballot %v, because it has promised %v",
			m.BallotNum, rejection.PreemptedBy)
	}
	switch confirms := sends[paxos.Accepted](n); {
	case confirms && !hasVoted(&n.e.State, m):
		return fmt.Sprintf("responds Accepted, but has not voted for %s in ballot %v", value(m.Proposal), m.BallotNum)
	case confirms && len(n.e.Writes) > 0:
		return fmt.Sprintf("votes for %s in slot %d, and writes the vote to its disk", value(m.Proposal), m.Slot)
	case confirms:
		return fmt.Sprintf("votes for %s in slot %d, and writes nothing new to its disk", value(m.Proposal), m.Slot)
	case n.e.State.Acceptor == nil:
		return n.ignores(from, m) + ", because it has no vote"
	}
	return n.ignores(from, m)
}

func (n narrator) accepted(from paxos.Address, m paxos.Accepted) string {
	if d, ok := sent[paxos.Decision](n); ok {
		return fmt.Sprintf("has enough votes, and tells all nodes that slot %d is %s", d.Slot, value(d.Proposal))
	}
	if c, ok := n.e.State.Commanders.Get(m.Slot); ok && c.Accepted.Has(from) {
		return fmt.Sprintf("has %s vote in slot %d, which makes %d of the %d that it needs",
			n.possessive(from), m.Slot, c.Accepted.Len(), n.run.majority(m.Slot))
	}
	return n.ignores(from, m) + ", which it is not waiting for"
}

func (n narrator) decision(m paxos.Decision) string {
	text := fmt.Sprintf("learns that slot %d is %s", m.Slot, value(m.Proposal))
	switch {
	case !n.is.member:
	case m.Slot < n.was.slot:
		return fmt.Sprintf("has already executed slot %d", m.Slot)
	case n.is.slot == n.was.slot:
		text += fmt.Sprintf(", but must execute slot %d first", n.is.slot)
	case n.is.slot == m.Slot+1:
		text += ", and executes it"
	default:
		text += fmt.Sprintf(", and executes up to slot %d", n.is.slot-1)
	}
	if again, ok := sent[paxos.Propose](n); ok {
		text += fmt.Sprintf("; it proposes %s again, for slot %d", value(again.Proposal), again.Slot)
	}
	return text
}

func (n narrator) heartbeat(from paxos.Address, m paxos.Active) string {
	text := fmt.Sprintf("hears %s heartbeat", n.possessive(from))
	switch {
	case n.was.leads && !n.is.leads:
		text += fmt.Sprintf(" in ballot %v, and steps down", m.BallotNum)
	case n.is.member && n.is.slot < m.Slot:
		text += fmt.Sprintf(", and sees that it has missed slot %d", n.is.slot)
	}
	return text
}

func (n narrator) timer() string {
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
		return fmt.Sprintf("proposes %s to %s for slot %d", value(m.Proposal), n.name(first.To), m.Slot)
	case paxos.Active:
		return "sends all nodes a heartbeat"
	case paxos.Stalled:
		return "has seen no progress for too long, and tells all nodes"
	case paxos.Join:
		return fmt.Sprintf("asks %v to let it join", first.To)
	case paxos.Ask:
		return "asks all nodes again how far they have voted"
	}
	return "sends " + typeOf(first.Message)
}

func (n narrator) silentTimer() string {
	switch {
	case n.e.Action == "ReplicaFollowNext":
		return "checks for signs of progress, and keeps waiting"
	case n.e.Action == "ReplicaCampaign":
		return "starts no new ballot"
	case n.e.Action == "ReplicaWriteCheckpoint" && len(n.e.Writes) > 0:
		return "writes a checkpoint of its state"
	}
	return "has nothing to send when its timer fires"
}

// handlers returns the functions of impl/paxos for the step, such as "Acceptor.HandlePrepare". The
// one that explains it best comes first.
func (n narrator) handlers() (names []string) {
	if n.e.Action == trace.Start {
		return []string{"NewNode"}
	}
	for _, method := range refine.Methods(n.e.Action) {
		name := withoutPointer.Replace(verbOf(method))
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

// hasRun rules out the handlers of an action that the step has not reached.
func (n narrator) hasRun(name string) bool {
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

func typeOf(m paxos.Message) string { return strings.TrimPrefix(fmt.Sprintf("%T", m), "paxos.") }

// maxLabel is the number of characters of a client's text that the page shows.
const maxLabel = 60

func shorten(text string) string {
	if runes := []rune(text); len(runes) > maxLabel {
		return string(runes[:maxLabel]) + "…"
	}
	return text
}

func quote(text string) string { return "“" + shorten(text) + "”" }

// label names a proposal in the grid of votes.
func label(p paxos.Proposal) string {
	switch {
	case p.ClientID != 0:
		return shorten(p.Input)
	case p == paxos.NoopProposal:
		return "no-op"
	case p.Disk == 0:
		return fmt.Sprintf("remove %v", p.Caller)
	}
	return fmt.Sprintf("admit %v", p.Caller)
}

// value names a proposal in a sentence.
func value(p paxos.Proposal) string {
	if p == paxos.NoopProposal {
		return "a no-op"
	}
	return quote(label(p))
}

func votesIn(m paxos.Promise) string {
	switch count := m.AcceptedProposals.Len(); count {
	case 0:
		return "no votes"
	case 1:
		slot, vote := m.AcceptedProposals.At(0)
		return fmt.Sprintf("a vote for %s in slot %d, from ballot %v", value(vote.Proposal), slot, vote.BallotNum)
	default:
		return fmt.Sprintf("votes in %d slots", count)
	}
}

// contents describes what a message carries.
func contents(message paxos.Message) string {
	switch m := message.(type) {
	case paxos.Propose:
		return fmt.Sprintf("%s for slot %d", value(m.Proposal), m.Slot)
	case paxos.Prepare:
		return fmt.Sprintf("ballot %v", m.BallotNum)
	case paxos.Promise:
		return fmt.Sprintf("ballot %v, with %s", m.BallotNum, votesIn(m))
	case paxos.Accept:
		return fmt.Sprintf("%s in slot %d, ballot %v", value(m.Proposal), m.Slot, m.BallotNum)
	case paxos.Accepted:
		return fmt.Sprintf("slot %d, ballot %v", m.Slot, m.BallotNum)
	case paxos.Preempted:
		return fmt.Sprintf("by ballot %v", m.PreemptedBy)
	case paxos.Decision:
		return fmt.Sprintf("slot %d is %s", m.Slot, value(m.Proposal))
	case paxos.Active:
		return fmt.Sprintf("ballot %v, executed up to slot %d", m.BallotNum, m.Slot-1)
	case paxos.Welcome:
		return fmt.Sprintf("the state after slot %d", m.Slot-1)
	case paxos.Ask:
		return fmt.Sprintf("read %d", m.Number)
	case paxos.Told:
		return fmt.Sprintf("read %d, no votes from slot %d on", m.Number, m.Slot)
	}
	return ""
}
