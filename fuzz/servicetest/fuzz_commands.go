package servicetest

import (
	"slices"
	"testing"

	"multipaxos/impl/machinecheck"
	"multipaxos/impl/paxos"
)

// FuzzCommands lets go test -fuzz mutate the bytes of a command, to find what the Service does not
// draw. It applies that command among a few drawn ones, and checks the rules, the Invariant and the
// Model, in one process and without servers. So all of those must cope with malformed commands: a
// panic is a failure.
//
// Without -fuzz, it runs some drawn commands, and those that the fuzzer has saved in testdata.
func FuzzCommands[M paxos.StateMachine](f *testing.F, s Service[M]) {
	f.Helper()
	tester := s.open(f)
	if tester == nil {
		return
	}
	defer tester.close(f)
	steps, err := tester.draw(0, 0)
	if err == nil {
		err = tester.checker.Check(steps) // Go would blame a failure of the drawn steps on an input
	}
	if err != nil {
		f.Fatalf("%s", tester.report(f.Name(), 0, err))
	}

	const corpusSteps = 64 // enough for most kinds of command, in each version
	added := map[string]bool{}
	for i := 0; i < len(steps); i += 1 + len(steps)/corpusSteps {
		if steps[i].Kind == machinecheck.Apply && !added[steps[i].Input] {
			added[steps[i].Input] = true
			f.Add(uint8(i), steps[i].Input)
		}
	}
	f.Fuzz(func(t *testing.T, at uint8, command string) {
		if len(command) > maxInput {
			return // a member refuses it
		}
		if err := tester.checker.Check(around(steps, int(at), command)); err != nil {
			t.Fatal(err)
		}
	})
}

// around returns the few steps near a position, in the version of that position. The command comes
// in their middle, and again at their end, where it meets its own effect.
func around(steps []machinecheck.Step, at int, command string) []machinecheck.Step {
	const near = 3
	at %= len(steps)
	from, to := max(0, at-near), min(at+near, len(steps))
	upgrades := slices.DeleteFunc(slices.Clone(steps[:from]), machinecheck.Step.IsCall)
	mutated := []machinecheck.Step{{Kind: machinecheck.Apply, Input: command}}
	return slices.Concat(upgrades, steps[from:at], mutated, steps[at:to], mutated)
}
