// Package tally holds what the clients of the full-node simulator saw, so that a checker outside the
// simulator can judge it.
//
// The simulator's state machine counts commands. Each command and each query has a unique name, and
// the response "COUNT NAME".
package tally

import (
	"fmt"
	"time"
)

// A Run has a history for each cluster. Restoring a backup undoes commands, so it begins a new one.
type Run struct{ Clusters []*History }

// String keeps the histories out of a run's printed statistics.
func (r *Run) String() string { return fmt.Sprintf("histories(%d)", len(r.Clusters)) }

// A History describes one cluster.
type History struct {
	Initial   uint64      // the count at its start
	Responses []Operation // a command that was sent again may have several
	Log       []Operation // the executed commands, in order; End is when the simulator learned that
}

// An Operation is a command or a query.
type Operation struct {
	Kind       Kind
	Name       string
	Node       string
	Output     string // without padding
	Begin, End Moment
}

// A Kind is a kind of operation.
type Kind string

// The kinds of operations.
const (
	Command Kind = "execute"
	Silent  Kind = "submit" // a command whose response has no count; its Output is empty
	Query   Kind = "read"   // if it accepts a state of some age, it begins that much earlier
)

// A Moment is a point in a run. Tick orders those of the same virtual time.
type Moment struct {
	Time time.Duration
	Tick int
}
