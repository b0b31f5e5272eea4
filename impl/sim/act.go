package sim

import (
	"fmt"
	"strconv"
	"strings"
)

// An Act is one choice of a [Scheduler]: it makes a pending event happen, or injects a fault. A
// list of acts is a schedule, which determines a run. The fuzzer generates schedules, and shortens
// one that fails by deleting acts.
//
// So that any list is valid, an act names no message or node, but selects one of the candidates
// that exist at that moment, modulo their number. Most acts then keep their meaning after a small
// change to earlier ones. An impossible Act, such as dropping a message when none is in flight,
// counts as the zero Act.
type Act struct {
	Kind  ActKind
	Which uint8 // selects the event, the node or the client
	How   uint8 // a second argument, for the kinds that need one
}

// ActKind says what an Act does. The rank of a pending event is its position by due time, from 0.
type ActKind uint8

// The kinds of acts. The first six trigger a pending event, and advance the clock to its due time
// unless that has passed. For Deliver, Fire, Turn and the faults of messages, the rank counts only
// the events that the kind can select.
const (
	Step    ActKind = iota // trigger the pending event of rank Which; the zero Act triggers the earliest
	Deliver                // deliver the message of rank Which
	Fire                   // fire the timer of rank Which
	Turn                   // the client of rank Which makes a call, or retries at the same node

	CrashBeforeWrites // like Step, but the node crashes before it writes or sends
	CrashAfterWrites  // like Step, but the node crashes after its writes and How of its messages

	Drop      // drop the message of rank Which; like Duplicate and Delay, it skips messages to self
	Duplicate // deliver the message of rank Which once more, How hundredths of a second later
	Delay     // delay the message of rank Which until after all other pending events
	Partition // isolate the nodes in the bit set Which; How selects both directions, outbound or inbound
	Mend      // heal all partitions
	Kill      // crash the Which-th running node, and restart it after 200 + 50*How ms
	Wipe      // like Kill, and the node loses its disk, if a majority of the voters keep theirs
	Restart   // restart the Which-th stopped node
	Skew      // scale the Which-th node's timeouts by 0.8 (How = 0) to 1.2 (How = 255)
	Retry     // the Which-th waiting client retries at the How-th node
	Abandon   // the Which-th waiting client gives up and continues in a new session
	Return    // of the nodes with earlier disks, restart the Which-th on its How-th, if that is safe
	Campaign  // the Which-th node tries to lead, as if its driver had asked it to
	Remove    // the How-th node proposes to remove the Which-th, if the cluster survives that

	Kinds // the number of kinds
)

// promote is the kind of an act that moves the pending event of rank 256*Which + How to the front.
// Other acts reach only 256 candidates, so package shrink needs this one to repeat a random run
// that has more messages in flight. It is no valid kind, and no saved schedule has it.
const promote = Kinds

// actNames has the names of the kinds in saved schedules.
var actNames = [Kinds]string{
	"step", "deliver", "fire", "turn", "torn", "cut",
	"drop", "duplicate", "delay", "partition", "mend", "kill", "wipe", "restart", "skew", "retry", "abandon",
	"return", "campaign", "remove",
}

func (k ActKind) String() string {
	if k >= Kinds {
		return fmt.Sprintf("ActKind(%d)", uint8(k))
	}
	return actNames[k]
}

// numArgs returns how many of the fields Which and How the kind uses.
func (k ActKind) numArgs() int {
	switch k {
	case Mend:
		return 0
	case CrashAfterWrites, Duplicate, Partition, Kill, Wipe, Skew, Retry, Return, Remove, promote:
		return 2
	}
	return 1
}

// Happens reports whether the kind triggers a pending event.
func (k ActKind) Happens() bool { return k <= CrashAfterWrites }

// Canonical returns the act with its unused fields set to zero.
func (a Act) Canonical() Act {
	switch a.Kind.numArgs() {
	case 0:
		return Act{Kind: a.Kind}
	case 1:
		return Act{Kind: a.Kind, Which: a.Which}
	}
	return a
}

// String returns the name of the act and the fields that its kind uses, in the form
// that ParseAct reads.
func (a Act) String() string {
	switch a.Kind.numArgs() {
	case 0:
		return a.Kind.String()
	case 1:
		return fmt.Sprintf("%v %d", a.Kind, a.Which)
	}
	return fmt.Sprintf("%v %d %d", a.Kind, a.Which, a.How)
}

// ParseAct accepts exactly the texts that String returns.
func ParseAct(text string) (a Act, err error) {
	words := strings.Split(text, " ")
	for a.Kind = 0; a.Kind < Kinds && actNames[a.Kind] != words[0]; a.Kind++ {
	}
	if a.Kind == Kinds {
		return a, fmt.Errorf("unknown act %q: must be one of %v", words[0], actNames)
	}
	if len(words)-1 != a.Kind.numArgs() {
		return a, fmt.Errorf("act %q: wrong number of arguments: %v takes %d", text, a.Kind, a.Kind.numArgs())
	}
	for i, field := range []*uint8{&a.Which, &a.How}[:a.Kind.numArgs()] {
		n, err := strconv.ParseUint(words[1+i], 10, 8)
		if err != nil || strconv.FormatUint(n, 10) != words[1+i] {
			return a, fmt.Errorf("act %q: %q is not a number from 0 to 255", text, words[1+i])
		}
		*field = uint8(n)
	}
	return a, nil
}
