package servicetest

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	_ "multipaxos/impl/fullsim" // sets machinecheck.OnServers
	"multipaxos/impl/paxos"
	"multipaxos/internal/verify/machinecheck"
	"multipaxos/internal/verify/tallycheck"
)

const (
	seedsVariable = "SERVICETEST_SEEDS"
	defaultSeeds  = 10
)

// Test tests a state machine with each of the seeds from 0 on, and stops at the first failure.
//
// It first checks the rules of a state machine, the Invariant and the Model, without a cluster. It
// then runs the commands on simulated servers, through crashes, partitions, snapshot transfers,
// upgrades, a backup and a restore, and checks the same again in the order that they chose. A failure
// is shrunk, and a wrong response gets a Porcupine page in the temporary directory. Speed is not
// judged, but a call that does not return is reported after 30 seconds.
//
// The environment variable SERVICETEST_SEEDS selects other seeds: one, as in 17, or a range, as in
// 0-199. Test must not be called within testing/synctest.
func Test[M paxos.StateMachine](t testing.TB, s Service[M]) {
	t.Helper()
	tester, err := s.tester()
	if err != nil {
		t.Fatalf("servicetest: %v", err)
	}
	seeds := cmp.Or(os.Getenv(seedsVariable), fmt.Sprint("0-", cmp.Or(s.Seeds, defaultSeeds)-1))
	first, last, err := parseSeeds(seeds)
	if err != nil {
		t.Fatalf("servicetest: %v", err)
	}

	const logEvery = 50 // seeds
	finished := 0
	for i := uint64(0); i <= last-first; i++ {
		seed := first + i
		tester.checker.WaitForClock = i == 0
		switch ended, err := tester.run(seed); {
		case err != nil:
			t.Fatalf("%s", tester.report(t.Name(), seed, err))
		case ended:
			finished++
		default:
			t.Logf("seed %d: the rules hold, but the simulated servers did not finish in time", seed)
		}
		if (i+1)%logEvery == 0 {
			t.Logf("%d seeds have passed", finished)
		}
	}
	if tester.background != "" {
		t.Logf("a goroutine of %s has ruled out fake clocks, so some uses of the clock may be missed", tester.background)
	}
	if finished == 0 {
		t.Fatalf("no verdict: the simulated servers finished none of the seeds %s", seeds)
	}
}

func parseSeeds(text string) (first, last uint64, err error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, firstErr := strconv.ParseUint(from, 10, 64)
	last, lastErr := strconv.ParseUint(to, 10, 64)
	if firstErr != nil || lastErr != nil || last < first {
		return 0, 0, fmt.Errorf("%s is %.40q: it must be a seed, as in 17, or a range, as in 0-199", seedsVariable, text)
	}
	return first, last, nil
}

// run makes all checks of a seed, and reports whether the servers' run has reached its end.
func (t *tester) run(seed uint64) (finished bool, err error) {
	checker := t.checker
	var longest []machinecheck.Step
	for sequence := range lengths {
		steps, err := t.draw(seed, sequence)
		if creator := backgroundGoroutine(); creator != "" { // the draw has started any lazy pool
			checker.Bubble, t.background = nil, creator
		}
		if err == nil {
			err = checker.Check(steps)
		}
		if err != nil {
			return false, err
		}
		if sequence == 0 {
			longest, checker.WaitForClock = steps, false
		}
	}

	run, err := machinecheck.OnServers(checker, longest, seed)
	if err != nil {
		return false, err
	}
	history, report, err := tallycheck.FirstWrong(run.Responses, nil)
	if run.Failure != nil || report != nil {
		return false, &serverFailure{run.Failure, history, report}
	}
	return run.Finished, err
}
