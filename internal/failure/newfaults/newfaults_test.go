package newfaults

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

func TestAddedFieldIsANewClass(t *testing.T) {
	type faults struct{ Crash, Cra, Blink, Far bool }
	assert.Equal(t, []string{"Cra", "Blink"}, newFields(reflect.TypeFor[faults]()))
}

func TestClassRunsAloneAndAmongOthers(t *testing.T) {
	assert.Equal(t, sim.Faults{Far: true}, Add(runs.SoakScenario(12), "Far").Faults)
	assert.Equal(t, sim.Faults{Loss: 0.05}, Add(runs.SoakScenario(12), "Loss").Faults)

	want := sim.AllFaults()
	want.Far = true
	assert.True(t, runs.SoakScenario(2).Swarm)
	assert.Contains(t, Add(runs.SoakScenario(2), "Far").Command(), " --faults "+want.String()+" ")
}

func TestNameMustSelectItsClass(t *testing.T) {
	for name, want := range map[string]bool{"far": true, "farAway": false, "crash": false, "all": false} {
		assert.Equal(t, want, isNameOf(name, sim.Faults{Far: true}), name)
	}
}

func TestUnconnectedClassIsAnError(t *testing.T) {
	defer func(before []string) { Classes = before }(Classes)
	Classes = []string{"Far", "Loopback"} // Loopback has an effect only together with Loss.
	assert.NoError(t, Verify())

	Classes = []string{"Far", "Unlisted"}
	assert.ErrorContains(t, Verify(), "Unlisted has no name")
	assert.False(t, changesSomeRun("Unlisted"))
}
