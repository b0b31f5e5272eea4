// Package coverage measures which actions of the specification and which branches of the role code
// the checks reach.
//
// It counts how often simulated runs, the fuzz corpus, the explorer and TLC's behaviors execute
// each branch. A branch is a basic block as Go's coverage instrumentation counts it.
package coverage
