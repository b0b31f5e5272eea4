package space

import "math/rand/v2"

// Visited is a finished exploration with its visited states.
type Visited struct {
	Outcome
	search *search
}

// A Walker moves through the state space one step at a time.
type Walker struct {
	search *search
	worker worker
	first  []uint64
	state  []uint64
	out    successors
}

// Walker returns a Walker at the initial state. It may leave the states that were visited.
func (v *Visited) Walker() (*Walker, error) { return v.search.walker() }

// Walker returns a Walker at the initial state of a system that has not been explored.
func (y System) Walker() (*Walker, error) {
	if err := y.validate(); err != nil {
		return nil, err
	}
	return y.newSearch(Options{}, 2).walker()
}

func (s *search) walker() (*Walker, error) {
	space := withoutTwin(s.space)
	first, err := space.initial()
	k := &Walker{search: s, worker: space.worker(), first: first}
	k.Begin()
	return k, err
}

// Begin returns to the initial state.
func (k *Walker) Begin() { k.state = append(k.state[:0], k.first...) }

// Choices returns the number of steps from the current state that change something.
func (k *Walker) Choices() int {
	k.out.words = k.out.words[:0]
	k.worker.expand(k.state, &k.out)
	return len(k.out.words) / len(k.state)
}

// Take takes one of the steps that Choices has just counted.
func (k *Walker) Take(choice int) {
	at := choice * len(k.state)
	k.state = append(k.state[:0], k.out.words[at:at+len(k.state)]...)
}

// Key identifies the current state, and reports whether the exploration visited it.
func (k *Walker) Key() (key uint64, visited bool) {
	key = k.search.key(k.state)
	return key, k.search.table.Has(key)
}

// State returns the current state in the form that a Twin gets.
func (k *Walker) State() (state []uint32, crashes uint32) {
	return k.search.space.common().unpack(k.state, nil)
}

// Path takes up to most random steps, and returns them. It stops after a step that fails.
func (k *Walker) Path(random *rand.Rand, most int) (path []Taken) {
	for range most {
		steps := k.search.space.steps(k.state)
		if len(steps) == 0 {
			break
		}
		l := steps[random.IntN(len(steps))]
		if path = append(path, k.search.space.common().taken(l)); l.step.err != nil {
			break
		}
		k.state = l.next
	}
	return path
}
