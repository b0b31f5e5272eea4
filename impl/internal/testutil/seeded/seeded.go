// Package seeded runs a random test once for each of a range of seeds, and checks that its workload
// reaches the situations that it is meant to test.
package seeded

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"

	"multipaxos/internal/testutil/testenv"
)

// A Test describes a random test. Its package must define the flag -first-seed, and pass it as
// First.
type Test struct {
	First        uint64
	Seeds, Short uint64 // the number of seeds without and with -short
	// Situations must each be reached by some seed. That is not required with -short, or with
	// other seeds than the default ones, which may miss a rare situation by chance.
	Situations []string
}

// A Run is the state of one seed. Only Reach and Count are safe for concurrent use.
type Run struct {
	*rand.Rand

	mu      sync.Mutex
	reached map[string]int
}

// Reach records that a situation has occurred.
func (r *Run) Reach(situation string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached[situation]++
}

// Count returns how often a situation has occurred, with this seed and the earlier ones.
func (r *Run) Count(situation string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reached[situation]
}

// Run calls f in a subtest for each seed, and stops at the first that fails.
func (test Test) Run(t *testing.T, f func(*testing.T, *Run)) {
	count := test.Seeds
	if !testenv.AtLeast(testenv.CI) {
		count = test.Short
	}
	reached, ran := map[string]int{}, uint64(0)
	for seed := test.First; seed < test.First+count; seed++ {
		r := &Run{Rand: rand.New(rand.NewPCG(seed, 0)), reached: maps.Clone(reached)}
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { ran++; f(t, r) }) {
			t.Fatalf("to reproduce, in this package: go test -run '^%s$/^%d$' -count 20 -args -first-seed %[2]d",
				t.Name(), seed)
		}
		reached = r.reached
	}
	if ran < test.Seeds || test.First != 0 || len(test.Situations) == 0 {
		return
	}
	t.Log(reached)
	for _, situation := range test.Situations {
		if reached[situation] == 0 {
			t.Errorf("no seed reached the situation %q", situation)
		}
	}
}
