package fuzz

import (
	"bytes"
	"slices"
	"testing"

	"multipaxos/fuzz/runs"
	"multipaxos/internal/failure/newfaults"
)

// TestNewFaults runs each class that was added to sim.Faults as the only fault. With -v, it prints
// what the class did in one run.
func TestNewFaults(t *testing.T) {
	must(t, newfaults.Verify())
	for _, class := range newfaults.Classes {
		t.Run(class, func(t *testing.T) {
			var last *runs.Outcome
			for n := range uint64(19) {
				last = checkScenario(t, newfaults.Add(runs.SoakScenario(n*newfaults.AloneEvery), class))
			}
			t.Log(last.Summary())
		})
	}
}

func pretendNewFaults(t *testing.T, classes ...string) {
	before := newfaults.Classes
	t.Cleanup(func() { newfaults.Classes = before })
	newfaults.Classes = classes
}

// Go mutates all inputs of the corpus equally often, so new faults must remain a small part of it.
func TestAddedClassesExtendTheCorpus(t *testing.T) {
	pretendNewFaults(t)
	old := generatedSeeds()
	pretendNewFaults(t, "OneWay", "OneWayLong")
	all := generatedSeeds()
	if !slices.EqualFunc(old, all[:len(old)], bytes.Equal) {
		t.Fatal("the old inputs have changed, or moved")
	}
	added := all[len(old):]
	if len(added) == 0 || len(added) > len(all)/10 {
		t.Fatalf("%d of %d inputs have a new fault, want up to a tenth", len(added), len(all))
	}

	for i, class := range newfaults.Classes {
		want, err := newfaults.Add(runs.SoakScenario(1), class).Run(nil, nil)
		must(t, err)
		before := ran.Steps
		checkInput(t, expand(added[i])[0])
		if got := ran.Steps - before; got != want.Steps {
			t.Errorf("the first input of %s takes %d steps, want %d", class, got, want.Steps)
		}
	}
}

// The main process repeats a worker's failing run from its description.
func TestDescriptionKeepsTheFaults(t *testing.T) {
	for _, s := range []runs.Scenario{runs.SoakScenario(2), newfaults.Add(runs.SoakScenario(2), "Far")} {
		o := checkScenario(t, s)
		again, err := runAgain("failure", describeRun(o))
		must(t, err)
		if again.Stats != o.Stats {
			t.Errorf("ran %s, want %s", again.Command(), o.Command())
		}
	}
}
