package driver

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
)

// stagePatience is how long a fault waits for its stage. Then it strikes anyway.
const stagePatience = 4 * time.Second

// A turnWaiter is a process that waits for a condition at the end of any member's turn.
type turnWaiter struct {
	holds   func(*env.Server) bool
	process *env.Process
	found   *env.Node
}

// awaitTurn waits until a condition holds after a member's turn, and returns that node, or nil if
// it does not hold in time.
func (a actor) awaitTurn(holds func(*env.Server) bool) *env.Node {
	waiter := &turnWaiter{holds: holds, process: a.world.Running}
	*a.waiters = append(*a.waiters, waiter)
	a.world.Holds++
	a.world.Sleep(stagePatience)
	a.world.Holds--
	*a.waiters = slices.DeleteFunc(*a.waiters, func(other *turnWaiter) bool { return other == waiter })
	return waiter.found
}

func (a actor) wakeWaiters(s *env.Server) {
	for _, waiter := range *a.waiters {
		if waiter.found == nil && waiter.holds(s) {
			waiter.found = s.Node
			waiter.process.Wake(0)
		}
	}
}
