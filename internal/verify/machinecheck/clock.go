package machinecheck

import (
	"io"
	"slices"
	"time"
)

// A test is so short that a clock of seconds stands still, and all its deadlines lie on one side of
// the present. So the steps are replayed on two fake clocks. One stands still in the year 2000, where
// a bubble begins. The other is a century ahead, and runs fast. The odd durations make the two
// differ in each unit of time.
const (
	century = 36_600*24*time.Hour + 13*time.Hour
	tick    = time.Hour + time.Minute + time.Second + time.Millisecond + time.Microsecond + time.Nanosecond
)

// An observation is the result of a step.
type observation struct{ output, snapshot string }

func (s *session) checkClock(steps []Step) *Violation {
	// A machine with a Close method may have timers, or share channels with code outside the bubble.
	if _, hasResources := s.sample().(io.Closer); s.Bubble != nil && !hasResources {
		if v := s.compareFakeClocks(steps); v != nil && s.repeatsOnFakeClocks(v.Steps) {
			return s.shrink(s.compareFakeClocks, v)
		}
		return nil
	}
	if !s.WaitForClock {
		return nil
	}

	// Each attempt takes a second, so the steps are only cut off at the difference.
	early, _ := s.replay(steps, 0, nil)
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	if _, v := s.replay(steps, 0, early); v != nil && repeated(s.sideBySide, thoroughAttempts)(v.Steps) == nil {
		return v
	}
	return nil
}

func (s *session) compareFakeClocks(steps []Step) (v *Violation) {
	var early []observation
	s.Bubble(func() { early, _ = s.replay(steps, 0, nil) })
	s.Bubble(func() {
		time.Sleep(century)
		_, v = s.replay(steps, tick, early)
	})
	return v
}

// repeatsOnFakeClocks reports whether each clock always gives the same results, and the other clock
// different ones. Otherwise the difference has another cause, which a later experiment names.
func (s *session) repeatsOnFakeClocks(steps []Step) bool {
	first := s.compareFakeClocks(steps)
	for range quickAttempts {
		v := s.compareFakeClocks(steps)
		if first == nil || v == nil || v.Detail != first.Detail || !slices.Equal(v.Steps, first.Steps) {
			return false
		}
	}
	return true
}

// replay executes the steps with a pause before each, and compares the results with earlier ones.
func (s *session) replay(steps []Step, pause time.Duration, earlier []observation) (all []observation, v *Violation) {
	v = s.run(func(t *trial) {
		m := t.start()
		observe := func(method, output string) {
			got := observation{output, t.snapshot(m)}
			if len(all) < len(earlier) {
				want := earlier[len(all)]
				t.expect(clockless(method), "outputs", want.output, got.output)
				t.expect(clockless(method), "snapshots", want.snapshot, got.snapshot)
			}
			all = append(all, got)
		}

		observe("Snapshot and Restore", "")
		for _, step := range steps {
			if step.Kind <= Upgrade && m.can(step) {
				time.Sleep(pause)
				observe(step.method(), t.step(m, step))
			}
		}

		t.record(Step{Kind: restore})
		version := m.version
		m = t.create()
		t.restore(m, restore, version, all[len(all)-1].snapshot)
		observe("Restore", "")
	})
	return all, v
}
