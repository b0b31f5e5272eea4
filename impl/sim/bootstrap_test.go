package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// A cluster works even if members lose their disks during bootstrap. The seeds cover zero to three
// lost disks.
func TestBootstrapSurvivesLostDisks(t *testing.T) {
	lost := map[int]int{}
	for seed := uint64(1); seed <= 60; seed++ {
		f := Faults{Founding: true}
		if seed%2 == 0 {
			f = AllFaults()
			f.Founding, f.Wipe = true, false
		}
		lost[mustRun(t, options(1+int(seed%7), 30, f), Seeded(seed)).Wiped]++
	}
	for n := range 4 {
		assert.Positive(t, lost[n], "%d disks lost", n)
	}
}
