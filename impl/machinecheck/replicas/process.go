package replicas

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"multipaxos/impl/machinecheck"
)

// This file finds a state machine whose results depend on its process, and whose replicas would
// therefore diverge.
//
// The same steps run in this process and in a child process, which differs in three respects. It
// has another time zone and another GOMAXPROCS. It also has another past: it has used encoding/gob
// before, which changes what gob writes later. If the results differ, further children that differ
// in only one respect each find the cause.

// The causes of a difference between two processes. anyProcess stands for an unknown one.
var (
	anyProcess = machinecheck.Cause{Rule: "must give the same results in each process",
		Hint: "a seed of the process, as in hash/maphash; a global variable; a process ID, an address or a path;\n" +
			"or encoding/gob, which numbers types in the order of their first use",
		Labels: [2]string{"in this process", "in another"}}
	timeZone = machinecheck.Cause{Rule: "must not depend on the local time zone",
		Hint:   "time.Unix, time.Local or a decoder that returns local times: call UTC",
		Labels: [2]string{"in this time zone", "in another"}}
	gobNumbers = machinecheck.Cause{Rule: "must not depend on what the process has encoded before",
		Hint:   "encoding/gob, which numbers types in the order in which a process first uses them: use another encoding",
		Labels: [2]string{"in one process", "in one that has used gob"}}
	processors = machinecheck.Cause{Rule: "must not depend on the number of processors",
		Hint:   "runtime.GOMAXPROCS, as in a number of shards or workers",
		Labels: [2]string{"with this GOMAXPROCS", "with another"}}
)

// otherZone returns the setting of a time zone that has other minutes than ours, and another date
// at midnight UTC. The zone has daylight saving time, without which AddDate mostly gives the same
// instant as in UTC.
func otherZone() string {
	if _, offset := time.Now().Zone(); offset < 0 {
		return "TZ=Australia/Adelaide"
	}
	return "TZ=America/St_Johns"
}

func otherProcessors() string { return fmt.Sprint("GOMAXPROCS=", runtime.GOMAXPROCS(0)+1) }

// CheckProcesses checks that the steps have the same results in a process with another time zone and
// another past. It needs a machine that is deterministic within this process.
//
// Strict is the user's promise that the test's setup gives the same machine in each process. With
// Strict, any difference is an error, and so is a child that fails. Otherwise the test's setup may
// be to blame for both, so only a difference with a proven cause is an error.
func (s *Set) CheckProcesses(steps []machinecheck.Step) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.processesFailed {
		return nil
	}
	switch v, err := s.compareProcesses(machinecheck.ThenRestore(steps)); {
	case v != nil && v.Hint == anyProcess.Hint: // No experiment has ruled out the setup.
		return fmt.Errorf("a child process has other results, perhaps because the test's setup differs there:\n"+
			"a child skips earlier tests and subtests, and draws its own random values\n"+
			"if the setup is the same, %w", v)
	case v != nil:
		return v
	case errors.Is(err, machinecheck.ErrBlocked), errors.Is(err, machinecheck.ErrNoReference):
		return err // these are from this process
	case err != nil && s.Strict:
		return fmt.Errorf("no verdict: %w\nStrict needs a test whose setup can run in several processes at once", err)
	case err != nil:
		s.notChecked("other processes", err)
		s.processesFailed = true
	}
	return nil
}

func (s *Set) compareProcesses(steps []machinecheck.Step) (v *machinecheck.Violation, err error) {
	if s.other == nil {
		s.other, err = s.start(launch{OtherPast: true, env: []string{otherZone(), otherProcessors()}})
		if err != nil {
			return nil, err
		}
		if _, offset := time.Now().Zone(); s.other.ZoneOffset == offset {
			s.notChecked("another time zone", otherZone()+" has no effect")
		}
	}
	processes := machinecheck.Comparison{Cause: anyProcess, First: s.Checker.Replay, Second: s.other.replay}
	if v, err = processes.Compare(steps); v == nil {
		return nil, err
	}
	if named := s.nameDifference(steps); named != nil {
		return named, nil
	}
	if !s.Strict {
		return nil, errors.New("a child process has other results; set Strict if the test's setup is the same there")
	}
	return s.Checker.Shrink(processes, v), nil
}

// nameDifference compares new children that differ in only one respect. It returns nil if none of
// those is the cause.
func (s *Set) nameDifference(steps []machinecheck.Step) *machinecheck.Violation {
	plain, err := s.start(launch{})
	if err != nil {
		return nil
	}
	defer plain.close()
	compare := func(cause machinecheck.Cause, l launch) (*machinecheck.Violation, error) {
		c, err := s.start(l)
		if err != nil {
			return nil, err
		}
		defer c.close()
		comparison := machinecheck.Comparison{Cause: cause, First: plain.replay, Second: c.replay}
		v, err := comparison.Compare(steps)
		if v != nil && cause != anyProcess {
			v = s.Checker.Shrink(comparison, v)
		}
		return v, err
	}

	// recurs reports whether each of n new children differs from the plain one (if wantDifferent),
	// or agrees with it (if not).
	recurs := func(n int, l launch, wantDifferent bool) bool {
		for range n {
			if v, err := compare(anyProcess, l); err != nil || (v != nil) != wantDifferent {
				return false
			}
		}
		return true
	}

	const controls = 4 // the number of unchanged children; two with random seeds may agree by chance
	if !recurs(controls, launch{}, false) {
		return nil
	}
	for _, variant := range []struct {
		cause  machinecheck.Cause
		launch launch
	}{
		{timeZone, launch{env: []string{otherZone()}}},
		{gobNumbers, launch{OtherPast: true}},
		{processors, launch{env: []string{otherProcessors()}}},
	} {
		// Each child may draw one of a few machines, as when a test ranges over a map of them. The
		// controls can then agree by chance, but hardly while all children of a variant differ.
		v, _ := compare(variant.cause, variant.launch)
		if v != nil && recurs(attempts, variant.launch, true) {
			return v
		}
	}
	return nil
}
