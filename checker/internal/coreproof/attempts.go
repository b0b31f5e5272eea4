package coreproof

import "fmt"

// An Attempt is one try at a query.
type Attempt struct {
	Seed  int // 0 leaves z3's default
	Limit int // in z3's units of work, which do not depend on the machine or its load
}

// Attempts returns the tries for a query, to be made in order while the answer is unknown.
//
// With another seed or version of z3, the same query can cost a hundred times as much. A search
// that has gone astray rarely recovers, so several short tries come before the long ones. The list
// is fixed, which keeps verdicts deterministic.
func Attempts(limit int) []Attempt {
	short := limit / 5
	return []Attempt{{0, short}, {1, short}, {2, short}, {3, short}, {4, short}, {0, limit}, {5, limit}}
}

// SeedOption returns the SMT-LIB command that selects the seed. It belongs at the top of a script.
func (a Attempt) SeedOption() string {
	if a.Seed == 0 {
		return ""
	}
	return fmt.Sprintf("(set-option :smt.random_seed %d)\n", a.Seed)
}
