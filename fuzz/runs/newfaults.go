package runs

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"multipaxos/impl/sim"
)

// A user can add a class of faults to the simulator, as a new field of sim.Faults. This file finds
// such fields by reflection, so that 'check soak' and FuzzSchedule use them without further edits.
//
// A soak runs one simulation for each seed. A seed must give the same run in every release, so a
// new class cannot join those simulations. It gets runs of its own, which depend only on the class
// and a seed. Adding a second class therefore changes no run of the first.

// establishedFaults lists the fields of sim.Faults that the seeds of the soak, or tests of their
// own, already cover. Do not add to it.
const establishedFaults = `Loss Duplicate Straggle Partition OneWay Crash Torn Wipe Slow Skew Elsewhere Abandon
	Founding Members Return Learners Loopback Deaf Mute OneWayLong Flap Far`

// NewFaultClasses lists the names of the other fields of sim.Faults.
var NewFaultClasses = newFields(reflect.TypeFor[sim.Faults]())

func newFields(faults reflect.Type) (names []string) {
	for field := range faults.Fields() {
		if !slices.Contains(strings.Fields(establishedFaults), field.Name) {
			names = append(names, field.Name)
		}
	}
	return names
}

// NewFaultAloneEvery selects the seeds in which a class is the only fault, and so strikes most
// often: the multiples of this number.
const NewFaultAloneEvery = 3

// WithNewFault returns a simulation of the soak with the class switched on.
func WithNewFault(run Run, class string) Run {
	run = withBackgroundFaults(run)
	switch field := reflect.ValueOf(&run.Faults).Elem().FieldByName(class); {
	case !field.CanSet(): // VerifyNewFaults reports this
	case field.CanFloat():
		field.SetFloat(0.05) // the class is a probability
	case field.Kind() == reflect.Bool:
		field.SetBool(true)
	}
	return run
}

// withBackgroundFaults returns the simulation with the faults that accompany a new class.
func withBackgroundFaults(run Run) Run {
	run.Swarm = false // Swarm would draw the faults from the seed, and ignore run.Faults
	if run.Seed%NewFaultAloneEvery == 0 {
		run.Faults = sim.Faults{}
	}
	return run
}

// VerifyNewFaults returns an error if a class is not connected to the simulator. Its runs would
// otherwise pass without testing it, or be saved without it.
func VerifyNewFaults() error {
	for _, class := range NewFaultClasses {
		if alone := WithNewFault(Run{}, class).Faults; !isNameOf(alone.String(), alone) {
			return fmt.Errorf("the fault %s has no name that selects it: "+
				"give it a unique, lower-case name in the method classes in impl/sim/faults.go", class)
		}
		if !changesSomeRun(class) {
			return fmt.Errorf("the fault %s changes no run: list it in enabledFaults in impl/sim/nemesis.go", class)
		}
	}
	return nil
}

// isNameOf reports whether a saved run that has this name is replayed with these faults. A saved
// run stores its faults by name.
func isNameOf(name string, faults sim.Faults) bool {
	parsed, err := sim.ParseFaults(name)
	return err == nil && name != "none" && parsed == faults
}

// changesSomeRun reports whether switching the class on makes a difference to any of a few runs. It
// also reports true if a run fails, because the failure may precede the first fault. The caller's
// own runs then report that failure.
func changesSomeRun(class string) bool {
	for seed := range uint64(20) {
		run := SoakSimulation(seed)
		run.SkipLinearizability = true
		run.SkipValidation = true
		with, errWith := WithNewFault(run, class).Do(nil)
		without, errWithout := withBackgroundFaults(run).Do(nil)
		if errWith != nil || errWithout != nil || with.Failure() != "" || with.Stats != without.Stats {
			return true
		}
	}
	return false
}
