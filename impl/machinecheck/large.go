package machinecheck

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// This file checks that a large state survives Snapshot and Restore. A machine may have a buffer, a
// chunk size or a counter whose limit only such a state reaches.
//
// The other checks take a snapshot after each step, which would be far too slow here. So one
// machine, the control, runs many steps, and only a few of its states are restored. Each is
// restored into two new machines, the subject and its twin, which then follow the control for some
// steps. If those two disagree with each other, the machine is not deterministic. If they only
// disagree with the control, the snapshot is incomplete. A trial t makes and records the calls, and
// t.expect reports a rule as broken unless two texts are equal.

// These constants limit the run that fills a large state.
const (
	minLargeSteps = 1 << 10
	maxLargeSteps = 1 << 17
	maxLargeBytes = 8 << 20 // of all inputs, and of a snapshot

	// largeGrowth is the ratio between the numbers of steps at two restores. The early ones give a
	// short report, and together cost little.
	largeGrowth = 8
	// followedSteps is the number of steps that are compared after a restore. The Invariant may
	// read the whole state, so it judges only the first command.
	followedSteps = 200
)

// A Size says how far CheckLarge has come.
type Size struct{ Steps, SnapshotBytes int }

// CheckLarge builds a large state in the machine's highest version, and checks that it can be
// restored. next draws a step, as for Draw. The state stops growing early if outOfTime returns
// true.
func (c Checker) CheckLarge(next func(paxos.Machine) Step, outOfTime func() bool) (Size, error) {
	var size Size
	err := c.watch(func(s *session, _ []Step) *Violation {
		steps, broken := s.drawLarge(next, outOfTime) // broken is a violation during the drawing
		try := func(steps []Step) *Violation { return s.restoreLarge(steps, &size) }
		if v := s.tryAndShrink(try, steps); v != nil {
			return v
		}
		return broken
	}, nil)
	if err != nil {
		return Size{}, err
	}
	return size, nil
}

// drawLarge draws the steps that build a large state, with a Restore at a few places among them.
func (s *session) drawLarge(next func(paxos.Machine) Step, outOfTime func() bool) (steps []Step, v *Violation) {
	const lookEvery = 64 // steps; outOfTime may make a system call
	v = s.run(func(t *trial) {
		m := t.start()
		for upgrade := (Step{Kind: Upgrade}); m.supports(upgrade); {
			t.step(m, upgrade)
		}
		for n, bytes, nextRestore := 1, 0, minLargeSteps; n <= maxLargeSteps && bytes < maxLargeBytes; n++ {
			step, ok := t.tryToDraw(next, m)
			if !ok {
				break
			}
			bytes += len(step.Input)
			t.step(m, step)
			t.last().Output = "" // the outputs of all steps might not fit in memory
			if n >= minLargeSteps && n%lookEvery == 0 && outOfTime() {
				break
			}
			if n == nextRestore {
				if nextRestore *= largeGrowth; len(t.snapshot(m)) > maxLargeBytes {
					break
				}
				t.record(Step{Kind: Restore})
			}
		}
		steps = t.report.Steps
		steps = slices.Insert(steps, max(len(steps)/2, len(steps)-followedSteps), Step{Kind: Restore})
	})
	if v != nil {
		return v.Steps, v
	}
	return steps, nil
}

// tryToDraw draws a step, and returns false if the generator panics. It may have been written for
// short runs, and have run out of names.
func (t *trial) tryToDraw(next func(paxos.Machine) Step, m *machine) (step Step, ok bool) {
	defer func() { _ = recover() }()
	t.calling("the generator", "")
	return next(m.Machine), true
}

// restoreLarge restores two machines at each Restore, one of them from a reader if it can. If those
// two disagree, the snapshot is not to blame.
func (s *session) restoreLarge(steps []Step, size *Size) *Violation {
	const limits = "a limit that only a large state or a long value reaches: a buffer, a chunk, or a narrow integer"
	completeRule := completeSnapshot("Restore")
	completeRule.hint = limits
	v := s.run(func(t *trial) {
		t.report.Steps = make([]Step, 0, len(steps))
		p := &pair{trial: t, control: t.start()}
		var twin *machine                    // nil unless restored machines are following the control
		stepsLeft, skipInvariant := 0, false // the Invariant runs at most once after each restore
		finish := func() {                   // compares their last states, and closes them
			if twin == nil {
				return
			}
			if want, got := t.snapshot(p.control), t.snapshot(p.subject); want != got {
				t.expect(deterministic("Apply"), "snapshots", t.snapshot(twin), got)
				t.expect(completeRule, "snapshots", want, got)
			}
			p.checkFrozen(0)
			t.close(p.subject)
			t.close(twin)
			twin = nil
		}

		for _, step := range steps {
			if step.Kind == Restore {
				finish()
				t.record(step)
				p.state, stepsLeft, skipInvariant = t.snapshot(p.control), followedSteps,
					!t.RestoredInvariant || t.Invariant == nil
				*size = Size{len(steps), len(p.state)}
				twin = t.restored(Restore, p.control.version, p.state)
				p.subject = t.restored(restoreFrom, p.control.version, p.state)
				if got := t.snapshot(p.subject); got != p.state {
					t.expectStable(p.control, 1)
					t.expect(completeRule, "snapshots", p.state, got)
				}
				p.freezeSubject() // captures its state, as for a checkpoint; checkFrozen later writes it
				continue
			}

			want := t.step(p.control, step)
			if twin == nil {
				if len(want) > excerptBytes { // the report shows no more
					t.last().Output = strings.Clone(want[:excerptBytes+1])
				}
				continue
			}
			got := t.execute(p.subject, step)
			if step.Kind == Apply && !skipInvariant && got == want {
				t.expectInvariant(rule{text: "a large state must keep the Invariant, also once it is restored"},
					twin, p.subject, step.Input, got)
				skipInvariant = true
			}
			t.expect(deterministic(step.method()), "outputs", t.execute(twin, step), got)
			t.expect(completeRule, "outputs", want, got)
			if stepsLeft--; stepsLeft == 0 {
				finish()
			}
		}
		finish()
	})
	if v != nil {
		v.Detail += fmt.Sprintf("\nthis run fills a large state; the last snapshot that it restored has %d bytes",
			size.SnapshotBytes)
		if v.Hint == "" {
			v.Hint = limits
		}
	}
	return v
}
