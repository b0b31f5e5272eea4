package replicas

import (
	"errors"
	"fmt"

	"multipaxos/internal/verify/machinecheck"
)

type previousRelease struct {
	child           *child
	lowest, highest uint64 // the versions that both binaries support
}

var unversioned = machinecheck.Cause{Rule: "must behave as in the previous release, until a new version begins",
	Hint:   "a change of a command, an output or the snapshot's format that does not wait for Begin",
	Labels: [2]string{"in the previous release", "in this one"}}

// StartPrevious starts the test binary of an earlier release, for CheckUpgrade.
func (s *Set) StartPrevious(program string) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.previous
	if p.child, err = s.start(launch{program: program}); errors.Is(err, errNotReached) {
		return fmt.Errorf("it must be a test binary that has %s, built with a later release of this library than 10: %w",
			s.test, err)
	} else if err != nil {
		return err
	}

	old, err := p.child.ask(request{Versions: true})
	if err != nil {
		return err
	}
	lowest, highest := s.Checker.Versions()
	if p.lowest, p.highest = max(lowest, old.Lowest), min(highest, old.Highest); p.lowest > p.highest {
		return fmt.Errorf("it supports the versions %d to %d, and this binary %d to %d: an upgrade needs one in common",
			old.Lowest, old.Highest, lowest, highest)
	}
	return nil
}

// CheckUpgrade checks that both releases agree on the commands of a seed. Each draws its own, because
// a changed encoding of commands changes the generator too, while the log still holds old commands.
//
// Their snapshots must be equal, so each reads the other's when it restores its own.
func (s *Set) CheckUpgrade(seed uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.previous
	ours, err := s.Draw(seed)
	if err != nil {
		return err
	}
	var theirs []machinecheck.Step
	response, err := p.child.ask(request{Draw: &seed})
	if err == nil {
		theirs, err = decodeSteps(response.Steps)
	}
	if err != nil {
		return fmt.Errorf("the previous release has drawn no commands: %w", err)
	}

	releases := machinecheck.Comparison{Cause: unversioned, First: p.child.replay, Second: s.Checker.Replay,
		Version: p.lowest}
	theirs, ours = p.common(theirs), p.common(ours)
	for _, steps := range [][]machinecheck.Step{theirs, ours, machinecheck.WithRestores(theirs),
		machinecheck.WithRestores(ours)} {
		if v, err := releases.Compare(steps); err != nil {
			return fmt.Errorf("no comparison with the previous release: %w", err)
		} else if v != nil {
			return s.Checker.Shrink(releases, v)
		}
	}
	return nil
}

// common returns the commands, and the upgrades that both releases can make. A query is not
// replicated, so a release may add or change one without a version.
func (p *previousRelease) common(steps []machinecheck.Step) (kept []machinecheck.Step) {
	version := p.lowest
	for _, step := range steps {
		if step.Kind == machinecheck.Upgrade && version < p.highest {
			version++
		} else if step.Kind != machinecheck.Apply {
			continue
		}
		kept = append(kept, step)
	}
	return kept
}
