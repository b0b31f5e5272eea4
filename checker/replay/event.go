package replay

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
)

// Event is what one step of a behaviour does: the spec's action, and what the action leaves open.
type Event struct {
	Action  string `json:"action"`
	Node    uint64 `json:"node"`
	Message string `json:"message,omitempty"` // the received one: the spec's value, canonical
	Client  uint64 `json:"client,omitempty"`  // set for Invoke, Cancel and FireRequesterSendInvoke
	Seq     uint64 `json:"seq,omitempty"`     // also the number of a Read
	Slot    uint64 `json:"slot,omitempty"`    // of the Commander; of a checkpoint that is older than the state
	Member  uint64 `json:"member,omitempty"`  // of Remove: the member that is to leave
}

const (
	lose    = "Lose" // of Flaws.tla: the network's, not the code's
	receive = "Receive"
)

func (e Event) String() string {
	text := fmt.Sprintf("%-26s N%d", e.Action, e.Node)
	switch {
	case e.Action == lose:
		return fmt.Sprintf("%-26s %s", e.Action, pretty(e.Message))
	case e.Message != "":
		return text + " <- " + pretty(e.Message)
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

// pretty writes a message of the specification for people. Another text stays as it is.
func pretty(text string) string {
	var c model.Config
	for _, match := range clientID.FindAllStringSubmatch(text, -1) {
		c.Clients = append(c.Clients, match[1])
	}
	for n := range paxos.MaxAddress {
		c.Nodes = append(c.Nodes, model.Address(n+1))
	}
	m, err := parsed(text, c.ParseMessage)
	if err != nil {
		return text
	}
	return shown(&c, &m)
}

// known says whether an action can be played.
func known(action string) bool {
	return action == lose || slices.ContainsFunc(model.Actions, func(a model.Action) bool { return a.Name == action })
}

// fits says whether e is the event that want, perhaps in part, describes.
func (e Event) fits(want Event) bool {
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
	case "Invoke":
		return refine.Methods("RequesterSendInvoke")
	}
	return refine.Methods(strings.TrimPrefix(action, "Fire"))
}
