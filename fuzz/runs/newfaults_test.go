package runs

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/sim"
)

func TestAddedFieldIsANewClass(t *testing.T) {
	type faults struct{ Crash, Cra, Blink, Far bool }
	assert.Equal(t, []string{"Cra", "Blink"}, newFields(reflect.TypeFor[faults]()))
}

func TestClassRunsAloneAndAmongOthers(t *testing.T) {
	assert.Equal(t, sim.Faults{Far: true}, WithNewFault(SoakSimulation(12), "Far").Faults)
	assert.Equal(t, sim.Faults{Loss: 0.05}, WithNewFault(SoakSimulation(12), "Loss").Faults)

	want := sim.AllFaults()
	want.Far = true
	assert.True(t, SoakSimulation(2).Swarm)
	assert.Contains(t, WithNewFault(SoakSimulation(2), "Far").Command(), " --faults "+want.String()+" ")
}

func TestNameMustSelectItsClass(t *testing.T) {
	for name, want := range map[string]bool{"far": true, "farAway": false, "crash": false, "all": false} {
		assert.Equal(t, want, isNameOf(name, sim.Faults{Far: true}), name)
	}
}

func TestUnconnectedClassIsAnError(t *testing.T) {
	defer func(before []string) { NewFaultClasses = before }(NewFaultClasses)
	NewFaultClasses = []string{"Far", "Loopback"} // Loopback has an effect only together with Loss.
	assert.NoError(t, VerifyNewFaults())

	NewFaultClasses = []string{"Far", "Unlisted"}
	assert.ErrorContains(t, VerifyNewFaults(), "Unlisted has no name")
	assert.False(t, changesSomeRun("Unlisted"))
}
