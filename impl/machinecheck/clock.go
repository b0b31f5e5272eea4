package machinecheck

import "time"

// Clock is the cause of a difference between two replicas that run at different times.
var Clock = Cause{"must not read the clock", "time.Now, time.Since or a timer: put the time in the command",
	[2]string{"at one time", "at a later time"}}

// CheckClock makes only the check that WaitForClock adds.
func (c Checker) CheckClock(steps []Step) error {
	c.WaitForClock = true
	return c.watch((*session).checkClock, steps)
}

// checkClock replays the steps in two different seconds, because a test is so short that a clock of
// seconds stands still. Each attempt takes a second, so the steps are only cut off at the difference.
func (s *session) checkClock(steps []Step) *Violation {
	if !s.WaitForClock {
		return nil
	}
	script := Script{Steps: ThenRestore(steps)}
	early := s.replay(script, func() {})
	if early.Failure != "" {
		return nil // a later experiment names the rule
	}
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	script.Initial = &early.Results[0].State
	v := Clock.firstDifference(script.Steps, early, s.replay(script, func() {}))
	if v == nil || repeated(s.sideBySide, thoroughAttempts)(v.Steps) != nil {
		return nil
	}
	return v
}
