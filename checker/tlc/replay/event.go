package replay

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/explore"
	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
)

// This file names the steps of a replayed behavior. TLC may give only the action of a step, so an
// Event also serves as a pattern, in which a zero field matches any value.

// Event is one step of a behavior: an action of the specification, and its parameters.
type Event struct {
	Action  string `json:"action"`
	Node    uint64 `json:"node"`
	Message string `json:"message,omitempty"` // the received message, as a canonical TLA+ value
	Client  uint64 `json:"client,omitempty"`  // set for Invoke, Cancel and FireRequesterSendInvoke
	Seq     uint64 `json:"seq,omitempty"`     // a command's sequence number, or the number of a Read
	Slot    uint64 `json:"slot,omitempty"`    // the slot of a Commander, or of a checkpoint behind the Replica
	Member  uint64 `json:"member,omitempty"`  // the member to remove
}

const (
	lose    = "Lose"    // the network loses a message; only the flawed models of Flaws.tla have this action
	receive = "Receive" // begins the name of each action that receives a message
)

func (e Event) String() string {
	text := fmt.Sprintf("%-26s N%d", e.Action, e.Node)
	switch {
	case e.Action == lose:
		return fmt.Sprintf("%-26s %s", e.Action, formatMessageText(e.Message))
	case e.Message != "":
		return text + " <- " + formatMessageText(e.Message)
	case e.Client != 0:
		return text + fmt.Sprintf(" client %d seq %d", e.Client, e.Seq)
	case e.Seq != 0:
		return text + fmt.Sprintf(" number %d", e.Seq)
	case e.Slot != 0:
		return text + fmt.Sprintf(" slot %d", e.Slot)
	case e.Member != 0:
		return text + fmt.Sprintf(" member N%d", e.Member)
	}
	return text
}

var clientID = regexp.MustCompile(`clientID \|-> ([a-zA-Z]\w*)`)

// formatMessageText formats a TLA+ message for humans. It returns any other text unchanged.
func formatMessageText(text string) string {
	// The model is not at hand, so make one up that has all nodes and the text's clients.
	var c model.Config
	for _, match := range clientID.FindAllStringSubmatch(text, -1) {
		c.Clients = append(c.Clients, match[1])
	}
	for n := range paxos.MaxAddress {
		c.Nodes = append(c.Nodes, model.Address(n+1))
	}
	m, err := parseAs(&c, text, stategraph.ParseMessage)
	if err != nil {
		return text
	}
	return formatMessage(&c, &m)
}

// isReplayable reports whether an action can be replayed.
func isReplayable(action string) bool {
	return action == lose || explore.Supports(action) || slices.Contains(explore.OverlappingReads, action)
}

// matches reports whether e matches want, whose zero fields match anything.
func (e Event) matches(want Event) bool {
	return e.Action == want.Action && (want.Node == 0 || want.Node == e.Node) &&
		(want.Message == "" || want.Message == e.Message) && (want.Client == 0 || want.Client == e.Client) &&
		(want.Seq == 0 || want.Seq == e.Seq) && (want.Slot == 0 || want.Slot == e.Slot) &&
		(want.Member == 0 || want.Member == e.Member)
}

// methodsOf lists the Go methods of an action, with file and line.
func methodsOf(action string) []string {
	switch action {
	case "Init", "CrashRestart", "WipeRestart", "ReturnRestart":
		return refine.Methods("Start")
	case "ResumeRead":
		return refine.Methods("Read")
	case "Invoke":
		return refine.Methods("RequesterSendInvoke")
	}
	return refine.Methods(strings.TrimPrefix(action, "Fire"))
}
