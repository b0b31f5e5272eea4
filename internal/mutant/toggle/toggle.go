// Package toggle switches mechanical mutants on in an executable that contains many of them.
// Command mutation puts a call to this package at the place of each mutant.
//
// A call is made only where the mutant would behave differently: an error check that is dropped
// calls only for an error, and a boundary that is moved only for equal operands. A deterministic
// run without such a call is the same with the mutant, so it need not be repeated.
package toggle

import (
	"cmp"
	"os"
	"sync"
)

// Variable is the environment variable that names the active mutant, if there is one.
const Variable = "TOGGLED_MUTANT"

// LogVariable is the environment variable that names an existing file, to which each mutant is
// appended when it is first reached.
const LogVariable = "TOGGLED_MUTANTS_LOG"

var (
	active = os.Getenv(Variable)
	log    = openLog()

	mu      sync.Mutex
	reached = map[string]bool{}
)

// On reports whether a mutant is active. It is called where the mutant would make a difference.
func On(id string) bool {
	if active != "" {
		return id == active
	}
	mu.Lock()
	defer mu.Unlock()
	if reached[id] {
		return false
	}
	reached[id] = true
	if log != nil {
		if _, err := log.WriteString(id + "\n"); err != nil {
			panic(err)
		}
	}
	return false
}

func openLog() *os.File {
	name := os.Getenv(LogVariable)
	if name == "" {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		panic(err)
	}
	return f
}

// Compare is like cmp.Compare, but returns tie for equal operands if the mutant is active.
func Compare[T cmp.Ordered](id string, tie int, a, b T) int {
	order := cmp.Compare(a, b)
	if order == 0 && On(id) {
		return tie
	}
	return order
}
