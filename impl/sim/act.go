package sim

import (
	"fmt"
	"strconv"
	"strings"
)

// Act is a choice of a [Scheduler]. Which and How count modulo the number of candidates, so every
// Act is valid, and most keep their meaning after a small change to earlier acts. An impossible
// Act, such as the loss of a message when none is in flight, counts as the zero Act.
type Act struct {
	Kind  ActKind
	Which uint8
	How   uint8
}

// ActKind says what an Act does. Ranks number the pending events by due time, from 0.
type ActKind uint8

// The kinds of acts. The first six trigger a pending event, and the clock moves to its due time
// unless that has passed.
const (
	Step    ActKind = iota // the pending event of rank Which happens; the zero Act triggers the earliest
	Deliver                // the message of rank Which arrives
	Fire                   // the alarm of rank Which goes off
	Turn                   // the client whose turn has rank Which calls, or repeats its open call at the same node
	Torn                   // as Step, but the node crashes before it writes or sends
	Cut                    // as Step, but the node crashes after its writes and after How of its messages

	Drop      // the message of rank Which is lost. Drop, Duplicate and Delay skip messages from a node to itself
	Duplicate // the message of rank Which will arrive once more, How hundredths of a second later
	Delay     // the message of rank Which becomes due after all other pending events
	Partition // cut off the nodes in the bit set Which from the others; How: both ways, outgoing, incoming
	Mend      // all links are restored
	Kill      // the Which-th running node crashes, and restarts after 200 + 50*How ms
	Wipe      // as Kill, and the node loses its disk, if a majority of the voters keep theirs
	Restart   // the Which-th stopped node starts
	Skew      // later alarms of the Which-th node take 0.8 (How = 0) to 1.2 (How = 255) times as long
	Retry     // the Which-th waiting client asks the How-th node
	Abandon   // the Which-th waiting client gives up and continues in a new session
	Return    // the Which-th node that has other disks crashes, and restarts on the How-th, if the cluster survives that

	Kinds // the number of kinds
)

var actNames = [Kinds]string{
	"step", "deliver", "fire", "turn", "torn", "cut",
	"drop", "duplicate", "delay", "partition", "mend", "kill", "wipe", "restart", "skew", "retry", "abandon",
	"return",
}

func (k ActKind) String() string {
	if k >= Kinds {
		return fmt.Sprintf("ActKind(%d)", uint8(k))
	}
	return actNames[k]
}

// fields returns how many of the fields Which and How the kind uses.
func (k ActKind) fields() int {
	switch k {
	case Mend:
		return 0
	case Cut, Duplicate, Partition, Kill, Wipe, Skew, Retry, Return:
		return 2
	}
	return 1
}

// Happens says whether the kind triggers a pending event.
func (k ActKind) Happens() bool { return k <= Cut }

// Canonical returns the act with its unused fields set to zero.
func (a Act) Canonical() Act {
	switch a.Kind.fields() {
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
	switch a.Kind.fields() {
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
		return a, fmt.Errorf("act: want one of %v, found %q", actNames, words[0])
	}
	if len(words)-1 != a.Kind.fields() {
		return a, fmt.Errorf("act: want %v with %d numbers, found %q", a.Kind, a.Kind.fields(), text)
	}
	for i, field := range []*uint8{&a.Which, &a.How}[:a.Kind.fields()] {
		n, err := strconv.ParseUint(words[1+i], 10, 8)
		if err != nil || strconv.FormatUint(n, 10) != words[1+i] {
			return a, fmt.Errorf("act: want a number from 0 to 255, found %q in %q", words[1+i], text)
		}
		*field = uint8(n)
	}
	return a, nil
}
