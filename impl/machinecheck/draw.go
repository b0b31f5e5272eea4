package machinecheck

import (
	"fmt"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// This file draws the random steps on which a state machine is checked. The user's generator
// supplies the commands and queries, and this file adds the upgrades to later versions of the
// machine.

// Check takes a few dozen snapshots for each step. So a sequence ends early once its states add up
// to maxStateBytes, but not before minSteps.
const (
	maxStateBytes = 2 << 20
	minSteps      = 20
)

// Draw returns a sequence of up to n steps, with the machine's upgrades in its first half. next
// returns a command or a query for a machine that has executed the earlier ones.
func (c Checker) Draw(n int, next func(paxos.Machine) Step) ([]Step, error) {
	const generator = "the generator"
	var steps []Step
	err := Watch(func(p *Progress) error {
		inGenerator := false // still true after the run if the generator has panicked
		// The trial t makes the calls to the machine, and turns a panic into the violation v.
		v := (&session{Checker: c, progress: p}).run(func(t *trial) {
			m := t.start()
			lowest, highest := batch.VersionsOf(m.Machine)
			for bytes := 0; len(steps) < n; {
				if bytes >= maxStateBytes && len(steps) >= minSteps {
					break
				}
				// fraction is the finished part of the sequence, by the limit that ends it first.
				// The version that is due rises with it, and is the highest by the middle.
				count := float64(len(steps))
				fraction := max(count/float64(n), min(float64(bytes)/maxStateBytes, count/minSteps))
				step := Step{Kind: Upgrade}
				if due := lowest + uint64(2*fraction*float64(highest-lowest+1)); m.version >= min(due, highest) {
					t.calling(generator, "")
					inGenerator = true
					step = next(m.Machine)
					inGenerator = false
				}
				if steps = append(steps, step); m.supports(step) {
					t.step(m, step)
				}
				bytes += len(t.snapshot(m))
			}
		})
		if inGenerator {
			return fmt.Errorf("%s has failed after %d steps: %s", generator, len(steps), v.Detail)
		}
		return nil // Check finds any other violation again, and shrinks it
	})
	if err != nil {
		return nil, err // a blocked call may still return, and change steps
	}
	return steps, nil
}
