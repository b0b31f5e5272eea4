package sim

import "math/rand/v2"

// A Chooser makes every random choice of a run: faults, delays and operations. Choose returns a
// number in [0,n). Zero is always the mildest choice: no fault, the shortest delay, the first
// candidate.
//
// Simulation uses a seeded generator, fuzzing the fuzzer's bytes, exhaustive search an enumeration,
// and replay a recorded list. A list of choices therefore reproduces a run.
type Chooser interface {
	Choose(n int) int
}

// Seeded returns a Chooser that draws uniformly from a generator with this seed.
func Seeded(seed uint64) Chooser { return &seeded{*rand.NewPCG(seed, 0x9e3779b97f4a7c15)} }

type seeded struct{ source rand.PCG }

func (s *seeded) Choose(n int) int {
	// Multiply-shift maps 32 random bits to [0,n). The bias is below n/2^32, and n is small.
	return int((s.source.Uint64() >> 32) * uint64(n) >> 32)
}

// Recorded is a Chooser that replays Choices and then always chooses zero.
type Recorded struct {
	Choices []int
	next    int
}

// Choose returns the next recorded choice, limited to [0,n).
func (r *Recorded) Choose(n int) int {
	if r.next >= len(r.Choices) {
		return 0
	}
	c := r.Choices[r.next]
	r.next++
	return min(c, n-1)
}

// Recording is a Chooser that records the choices of another Chooser.
type Recording struct {
	Chooser Chooser
	Choices []int
}

// Choose returns the choice of the other Chooser, and records it.
func (r *Recording) Choose(n int) int {
	c := r.Chooser.Choose(n)
	r.Choices = append(r.Choices, c)
	return c
}

// dice wraps a Chooser for the simulator's own random choices: faults, delays and think times.
type dice struct{ chooser Chooser }

// choose draws a number in [0,n).
func (d dice) choose(n int) int { return d.chooser.Choose(n) }

// chance is true with probability p/10,000. If p is 0, it makes no choice, so faults that are off
// do not change the list of choices.
func (d dice) chance(p int) bool { return p > 0 && d.choose(10000) >= 10000-p }

// per10000 converts a probability to the unit of chance.
func per10000(p float64) int { return int(p*10000 + 0.5) }
