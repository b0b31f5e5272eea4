// Package draw formats TLC's counterexamples as text. [Ladder] draws a run of MultiPaxos as a
// sequence diagram, and [Changes] lists the steps of any other specification.
package draw

import "multipaxos/checker/tlc/tlavalue"

// A Counterexample is a run that violates a property.
type Counterexample struct {
	Property string
	Trace    []tlavalue.State
	BackTo   int  // BackTo is the state to which the run loops, or 0.
	Stutters bool // Stutters is set if the run stays in its last state forever.
}
