package replicas

import (
	"errors"
	"fmt"

	"multipaxos/impl/machinecheck"
)

// This file checks that two releases of a state machine can run in one cluster, as they do during a
// rolling upgrade.
//
// A machine may change its behavior only when the cluster begins a new version of it. So in the
// versions that both releases support, the same commands must give the same outputs and snapshots.
// The previous release runs in a child process, from a test binary that the user has kept. A
// release has dropped a version if it no longer supports it. To draw steps is to generate random
// commands from a seed.

// previousRelease is the child that runs the earlier release.
type previousRelease struct {
	child           *child
	lowest, highest uint64 // the versions that both binaries support
	oldest          uint64 // the lowest version of the previous binary
}

// unversioned is the cause of a difference between two releases.
var unversioned = machinecheck.Cause{Rule: "must behave as in the previous release, until a new version begins",
	Hint:   "a change of a command, an output or the snapshot's format that does not wait for Begin",
	Labels: [2]string{"in the previous release", "in this one"}}

// StartPrevious starts the test binary of an earlier release, for CheckUpgrade.
func (s *Set) StartPrevious(program string) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.previous
	if p.child, err = s.start(launch{program: program}); errors.Is(err, errNotReached) {
		return fmt.Errorf("it must be a test binary that has %s; if it is, build it again with this library: %w",
			s.test, err)
	} else if err != nil {
		return err
	}

	old, err := p.child.ask(request{Versions: true})
	if err != nil {
		return err
	}
	p.oldest = old.Lowest
	lowest, highest := s.Checker.Versions()
	if p.lowest, p.highest = max(lowest, old.Lowest), min(highest, old.Highest); p.lowest > p.highest {
		return fmt.Errorf("it supports the versions %d to %d, and this binary %d to %d: an upgrade needs one in common",
			old.Lowest, old.Highest, lowest, highest)
	}
	return nil
}

// DropsVersions reports whether the previous release has versions below this one's lowest.
func (s *Set) DropsVersions() bool { return s.previous.oldest < s.previous.lowest }

// CheckUpgrade checks that both releases agree on the commands of a seed. Each draws its own, because
// a changed encoding of commands changes the generator too, while the log still holds old commands.
//
// Their snapshots must be equal. So a release that restores its own snapshot thereby shows that it
// can read the other's.
//
// With oldRecords, the releases are also compared on a state from the versions that this one has
// dropped. Such a state may hold records in an old format, and only the user knows if commands have
// since rewritten them all.
func (s *Set) CheckUpgrade(seed uint64, oldRecords bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := &s.previous
	ours, err := s.Draw(seed)
	if err != nil {
		return err
	}
	var theirs []machinecheck.Step
	response, err := previous.child.ask(request{Draw: &seed})
	if err == nil {
		theirs, err = decodeSteps(response.Steps)
	}
	if err != nil {
		return fmt.Errorf("the previous release has drawn no commands: %w", err)
	}

	releases := machinecheck.Comparison{Cause: unversioned, First: previous.child.replay, Second: s.Checker.Replay,
		Version: previous.lowest}
	if err := s.compareReleases(releases, theirs, ours); err != nil || !oldRecords || !s.DropsVersions() {
		return err
	}

	inherited, err := previous.inheritedState(theirs)
	if err != nil {
		return fmt.Errorf("the previous release has not reached version %d: %w", previous.lowest, err)
	}
	releases.Hint = fmt.Sprintf("deleted code that records from before version %d still need: "+
		"this run begins by restoring such records;\n"+
		"if commands have rewritten all of them in every cluster, set SERVICETEST_OLD_RECORDS=0", previous.lowest)
	releases.First = func(script machinecheck.Script) (machinecheck.Transcript, error) {
		script.Initial = &inherited
		return previous.child.replay(script)
	}
	return s.compareReleases(releases, theirs, ours)
}

// compareReleases compares the steps that each release has drawn, with and without restores.
func (s *Set) compareReleases(releases machinecheck.Comparison, theirs, ours []machinecheck.Step) error {
	theirs, ours = s.previous.common(theirs), s.previous.common(ours)
	for _, steps := range [][]machinecheck.Step{theirs, ours, machinecheck.WithRestores(theirs),
		machinecheck.WithRestores(ours)} {
		if v, err := releases.Compare(steps); err != nil {
			return fmt.Errorf("no comparison with the previous release: %w", err)
		} else if args := Arguments(); v != nil && args != nil {
			return fmt.Errorf("the previous release has other results, perhaps because its setup lacks the arguments %q\n"+
				"if the setup is the same, %w", args, s.Checker.Shrink(releases, v))
		} else if v != nil {
			return s.Checker.Shrink(releases, v)
		}
	}
	return nil
}

// inheritedState runs the previous release's steps in the versions that this binary has dropped, and
// returns its snapshot once it has begun the lowest common version.
func (p *previousRelease) inheritedState(steps []machinecheck.Step) (string, error) {
	n := 0
	for version := p.oldest; version < p.lowest; n++ {
		if n == len(steps) { // A large state has ended the draw early.
			steps = append(steps, machinecheck.Step{Kind: machinecheck.Upgrade})
		}
		if steps[n].Kind == machinecheck.Upgrade {
			version++
		}
	}
	past, err := p.child.replay(machinecheck.Script{Steps: steps[:n]})
	if err != nil {
		return "", err
	} else if past.Failure != "" {
		return "", errors.New(past.Failure)
	}
	return past.Results[n].State, nil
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
