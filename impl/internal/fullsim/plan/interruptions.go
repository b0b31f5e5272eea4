package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A Situation is what a member is doing after an iteration of its event loop: the names of its
// stages and of its queues that are not empty, such as "flushing, leading, pending commands".
// It also says whether the member is "joining" or "removed", and whether it has a "store".
//
// For ByFileError it is a call path instead: the functions that lead to a file operation, such as
// "disk.Log.Sync > env.file.Write". Like a seed, a call path belongs to one build, because it names
// private functions.
type Situation string

// Idle is the situation of a member that has no stage, and only empty queues.
const Idle Situation = "idle"

// SituationOf returns the situation that consists of the names. It reorders them.
func SituationOf(names []string) Situation {
	slices.Sort(names)
	return cmp.Or(Situation(strings.Join(slices.Compact(names), ", ")), Idle)
}

const callSeparator = " > "

// CallPathOf returns the situation of a member that is in the functions, from the outermost on.
func CallPathOf(functions []string) Situation {
	return Situation(strings.Join(functions, callSeparator))
}

// Names returns the names that the situation consists of.
func (s Situation) Names() []string {
	names := strings.Split(string(s), ",")
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
	}
	return names
}

// An Interruption is a fault that strikes at a chosen moment. A fault at a random time seldom meets
// a request or a transfer in one particular phase. But runs are deterministic, so the simulator can
// aim: it notes each Situation of a run, and repeats the run once for each situation and each kind
// of interruption. Likewise, most file operations append to the log, so ByFileError aims at the
// rare ones, such as those of a start or a restore. Unlike a random fault, it can also fail the
// making or locking of a directory, or the closing of a written file.
//
//	check run --members --seed 17 --interruptions 100
//	check run --members --options '{"commands":50,"interruption":{"kind":"close","when":"leading"}}'
//
// If no member gets into the situation that the options name, the second command says so and exits
// with 2. A hundred seeds offer over ten thousand interruptions; [Enumeration.Runs] has their
// order.
//
// An interruption strikes the first member that is in exactly the given situation, at a moment when
// its kind is possible. A removal needs a second voter, and an operator who may change the
// membership. A transfer needs a leader and two voters. A failover needs a leader and three voters,
// and cuts the leader off for three to six leader timeouts. An interruption names a situation and
// not a time, so it still strikes in that situation while a failure is shrunk.
//
// A removal or a change of leader only begins in the situation, and takes effect some round trips
// or timeouts later. Nothing is interrupted during a freeze or the drill.
//
// The run then winds down: the faults that are not due yet are dropped, and the clients submit only
// a few more commands. That is cheaper, and a later restart would hide what the interruption leaks.
type Interruption struct {
	Kind InterruptionKind `json:"kind"`
	When Situation        `json:"when"`
}

func (i Interruption) String() string {
	return fmt.Sprintf("%s in the situation %q", i.Kind, i.When)
}

// InterruptionKind is the kind of an Interruption.
type InterruptionKind string

// The kinds of interruption.
const (
	ByClose     InterruptionKind = "close"      // the member is closed, without a leadership transfer
	ByDiskError InterruptionKind = "disk-error" // its next file operation fails
	ByFileError InterruptionKind = "file-error" // the first file operation with a call path fails
	ByRemoval   InterruptionKind = "removal"    // the operator removes it, and later has it join again
	ByTransfer  InterruptionKind = "transfer"   // the leadership is transferred from it, or to it
	ByFailover  InterruptionKind = "failover"   // the leader is cut off for long enough to be replaced
)

// TurnInterruptions lists the kinds of interruption that strike at the end of a turn.
var TurnInterruptions = []InterruptionKind{ByClose, ByDiskError, ByRemoval, ByTransfer, ByFailover}

// interruptionKinds lists all kinds of interruption.
var interruptionKinds = append(slices.Clone(TurnInterruptions), ByFileError)

func (k InterruptionKind) isIOError() bool { return k == ByDiskError || k == ByFileError }

func (i Interruption) validate() error {
	switch {
	case i == Interruption{}:
		return nil
	case !slices.Contains(interruptionKinds, i.Kind):
		return fmt.Errorf("interruption: unknown kind %q; the kinds are %v", i.Kind, interruptionKinds)
	case i.When == "":
		return fmt.Errorf("interruption: when must name a situation, such as %q or %q", Idle, "flushing, leading")
	}

	if canonical := SituationOf(i.When.Names()); canonical != i.When {
		return fmt.Errorf("interruption: write when as %q", canonical)
	}
	return nil
}
