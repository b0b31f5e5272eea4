package replay

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/explore"
	"multipaxos/checker/model"
)

// When the protocol's code has taken all steps of a counterexample of TLC, this file checks that
// the code then violates the same property. An invariant is evaluated by the Go specification. A
// progress property is violated if something still waits although the cluster is quiescent, which
// means that no message and no timer can change it any more. A world is a state of the whole
// cluster; see world.go.

// invariants are the properties of package model that a schedule may name.
var invariants = []string{"Agreement", "OneValuePerBallot", "OneLeaderPerBallot", "ExecutedPrefixesAgree",
	"ExactlyOnce", "AnswersAgree", "DecidedChosen", "PromisesNeverFall", "BallotsNeverFall", "AdmittedOnce",
	"VotesWithAdmittedDisk"}

// progressProperties are the progress properties that only Flaws.tla, the specification with
// deliberate bugs, has. Each function describes what is waiting, or returns "". Except for
// WaitingIsProposed, that is a violation only if the system is quiescent.
var progressProperties = map[string]func(c *cluster, s *model.State) string{
	"NoCallStuck": callWaits, "NoNodeStuck": nodeBehind, "NoSlotStuck": slotUndecided, waitingIsProposed: notProposed,
}

const waitingIsProposed = "WaitingIsProposed"

// isCheckable reports whether this package can check a property.
func isCheckable(property string) bool {
	return progressProperties[property] != nil || slices.Contains(invariants, property)
}

// describeViolation describes how w, or the step from before to w, violates a property.
func (w *world) describeViolation(c *cluster, property string, before *world) string {
	s := w.state()
	if describeWaiting := progressProperties[property]; describeWaiting != nil {
		text := describeWaiting(c, s)
		switch {
		case text == "", property == waitingIsProposed:
			return text
		case w.isQuiescent(c):
			return text + ", and nothing changes any more"
		}
		return ""
	}
	if property != "" && c.config.Violates(property, before.state(), s) {
		return "the last step changes " + strings.Join(c.config.Changes(before.state(), s), ", ")
	}
	return ""
}

// optionalTimers are the timers that a model may disable. See Quiet in Flaws.tla.
var optionalTimers = []string{
	"FireReplicaAskMissing", "FireReplicaFollowNext", "FireReplicaCampaign", "FireLeaderRepeatDecisions",
}

// isQuiescent reports whether no message and no timer can change the state. Clients are not part of
// the system, so their actions do not count.
func (w *world) isQuiescent(c *cluster) bool {
	for _, action := range explore.Actions {
		isExternal := model.Crashes(action) || action == "Invoke" || action == "Cancel"
		isDisabled := slices.Contains(optionalTimers, action) && !slices.Contains(c.Steps, action)
		if isExternal || isDisabled || action == "FireReplicaWriteCheckpoint" {
			continue
		}
		if !w.isIdle(c, Event{Action: action}) {
			return false
		}
	}
	return true
}

// isIdle reports whether a step changes nothing, either directly or through the messages it sends.
// That includes a step that is not enabled. Only the nodes in c.Up take steps.
func (w *world) isIdle(c *cluster, e Event) bool {
	for _, o := range w.outcomes(c, e) {
		if o.err != nil || !slices.Contains(c.Up, o.event.Node) {
			continue
		}
		if !sameItems(o.world.nodes, w.nodes) || !sameItems(o.world.answers, w.answers) {
			return false
		}
		for _, m := range o.world.msgs {
			if _, old := slices.BinarySearchFunc(w.msgs, m, compareItems); old {
				continue
			}
			if !o.world.isIdle(c, Event{Action: receive + m.value.Type.String(), Message: c.text(m)}) {
				return false
			}
		}
	}
	return true
}

func callWaits(_ *cluster, s *model.State) string {
	for _, cell := range s.Cells {
		if x := cell.Node; len(x.Requester) > 0 {
			return fmt.Sprintf("a client of N%d waits for c%d#%d", x.Self, x.Requester[0].ClientID, x.Requester[0].Seq)
		}
	}
	return ""
}

func nodeBehind(c *cluster, s *model.State) string {
	lastDecided := 0
	for slot := range decidedSlots(s) {
		lastDecided = max(lastDecided, slot)
	}
	for _, cell := range s.Cells {
		switch x := cell.Node; {
		case !slices.Contains(c.Up, uint64(x.Self)): // a node that is down may stay behind
		case !x.Replica.Running && lastDecided > 0:
			return fmt.Sprintf("N%d is not part of the cluster, and slot %d is decided", x.Self, lastDecided)
		case x.Replica.Running && x.Replica.Slot <= lastDecided:
			return fmt.Sprintf("N%d has executed the slots below %d, and slot %d is decided",
				x.Self, x.Replica.Slot, lastDecided)
		}
	}
	return ""
}

func slotUndecided(_ *cluster, s *model.State) string {
	decided := decidedSlots(s)
	for _, cell := range s.Cells {
		for _, m := range cell.Inbox {
			if m.Type == model.Propose && !decided[m.Slot] {
				return fmt.Sprintf("slot %d is proposed for and not decided", m.Slot)
			}
		}
	}
	return ""
}

// decidedSlots returns the slots whose decision is known to a node or in a message.
func decidedSlots(s *model.State) map[int]bool {
	slots := map[int]bool{}
	for _, cell := range s.Cells {
		for _, e := range cell.Node.Replica.Decisions {
			slots[e.Slot] = true
		}
		for _, m := range cell.Inbox {
			if m.Type == model.Decision {
				slots[m.Slot] = true
			}
		}
	}
	return slots
}

// notProposed names a command that a client waits for, and that is neither executed, proposed nor
// decided.
func notProposed(_ *cluster, s *model.State) string {
	for _, cell := range s.Cells {
		x := cell.Node
		for _, k := range x.Requester {
			mine := model.CommandProposal(x.Self, k)
			isMine := func(e model.Entry[model.Proposal]) bool { return e.Value == mine }
			if last, _ := x.Replica.Sessions.Get(k.ClientID); x.Replica.Running && last.Seq < k.Seq &&
				!slices.ContainsFunc(x.Replica.Proposals, isMine) && !slices.ContainsFunc(x.Replica.Decisions, isMine) {
				return fmt.Sprintf("a client of N%d waits for c%d#%d, which is proposed for no slot",
					x.Self, k.ClientID, k.Seq)
			}
		}
	}
	return ""
}
