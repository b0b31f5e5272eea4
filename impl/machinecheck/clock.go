package machinecheck

import "time"

// This file finds a state machine that reads the real clock.
//
// Replicas execute a command at different times, so such a machine makes them diverge. The check
// replays the same steps twice, in different seconds, and compares the outputs and snapshots; see
// compare.go. Package replicas makes a stronger check, on fake clocks.

// Clock is the cause of a difference between two replicas that run at different times.
var Clock = Cause{"must not read the clock", "time.Now, time.Since or a timer: put the time in the command",
	[2]string{"at one time", "at a later time"}}

// CheckClock checks only that the machine does not read the clock. Check does so too if
// Checker.WaitForClock is set.
func (c Checker) CheckClock(steps []Step) error {
	c.WaitForClock = true
	return c.watch((*session).checkClock, steps)
}

// checkClock replays the steps in two different seconds, because a test is so short that a clock
// with a resolution of seconds stands still. Each attempt takes a second, so the steps are not
// shrunk, but only cut off at the difference.
func (s *session) checkClock(steps []Step) *Violation {
	if !s.WaitForClock {
		return nil
	}
	script := Script{Steps: ThenRestore(steps)} // the steps, a Restore, and the last few steps again
	early := s.replay(script, func() {})
	if early.Failure != "" {
		return nil // the machine breaks another rule, which a later check reports
	}
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	script.Initial = &early.Results[0].State // new machines may differ, so both start alike
	v := Clock.firstDifference(script.Steps, early, s.replay(script, func() {}))
	// If machines also differ at the same time, the clock is not the cause.
	if v == nil || repeated(s.sideBySide, thoroughAttempts)(v.Steps) != nil {
		return nil
	}
	return v
}
