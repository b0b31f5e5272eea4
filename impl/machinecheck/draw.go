package machinecheck

import (
	"fmt"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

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
		inGenerator := false
		v := (&session{Checker: c, progress: p}).run(func(t *trial) {
			m := t.start()
			lowest, highest := batch.VersionsOf(m.Machine)
			for bytes := 0; len(steps) < n && (bytes < maxStateBytes || len(steps) < minSteps); {
				done := max(float64(len(steps))/float64(n), min(float64(bytes)/maxStateBytes, float64(len(steps))/minSteps))
				step := Step{Kind: Upgrade}
				if due := lowest + uint64(2*done*float64(highest-lowest+1)); m.version >= min(due, highest) {
					t.calling(generator, "")
					inGenerator = true
					step = next(m.Machine)
					inGenerator = false
				}
				if steps = append(steps, step); m.can(step) {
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
