package explore

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"

	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
)

// This file measures what fraction of a model's states random walks reach.

// Share measures how much of a model's state space random walks reach.
type Share struct {
	Model     string
	Reachable int   // the number of distinct states
	Walks     int   // the number of walks started
	Corpus    int   // the number of walks kept because they reached a new state
	Points    []Hit // in ascending order of steps
}

// Hit is the number of distinct states after a number of steps.
type Hit struct{ Steps, States int }

// ShareOptions configure ShareOf.
type ShareOptions struct {
	Model Model
	Steps int
	Seed  uint64
	// Corpus lets walks begin as a fuzzer's runs do: with a prefix of an earlier walk that reached
	// a new state.
	Corpus bool
}

// ShareOf explores a whole model, takes random steps in it, and reports the share of the reachable
// states that they hit. All steps that change the state are equally likely. When a walk cannot
// continue, a new one begins.
func ShareOf(ctx context.Context, w io.Writer, o ShareOptions) (Share, error) {
	m := o.Model
	if m.InFlight || m.History {
		return Share{}, fmt.Errorf("explore: model %s: random walks support neither InFlight nor History", m.Name)
	}
	v, _, err := Options{Model: m}.visit(ctx, io.Discard, newProtocol(m, paxos.Constructors{}))
	if err != nil {
		return Share{}, err
	}
	if err := ctx.Err(); err != nil {
		return Share{}, err
	}
	walk, err := v.Walker()
	if err != nil {
		return Share{}, err
	}
	k := walker{Walker: walk, hit: map[uint64]bool{}, random: rand.New(rand.NewPCG(o.Seed, 0)), o: o,
		share: Share{Model: m.Name, Reachable: v.States}, point: max(1, o.Steps/1000)}
	first, _ := walk.Key()
	k.hit[first] = true
	for k.steps < o.Steps && ctx.Err() == nil {
		if err := k.walk(); err != nil {
			return k.share, err
		}
	}
	if err := ctx.Err(); err != nil {
		return k.share, err
	}
	k.share.Corpus = len(k.corpus)
	k.share.print(w)
	return k.share, nil
}

// A walker takes random walks, and counts the states that they reach.
type walker struct {
	*space.Walker
	o      ShareOptions
	hit    map[uint64]bool
	corpus [][]int // each kept walk's choices, up to its last new state
	random *rand.Rand
	share  Share
	steps  int
	point  int // the number of steps at which states are counted next
}

// walk takes one walk to its end. Each of its states must be one that the search visited.
func (k *walker) walk() error {
	var choices []int
	start, news := k.choosePrefix(), 0
	k.Begin()
	for k.share.Walks++; k.steps < k.o.Steps; {
		count := k.Choices()
		if count == 0 {
			break
		}
		choice := k.random.IntN(count)
		if at := len(choices); at < len(start) {
			choice = start[at]
		}
		choices = append(choices, choice)
		k.Take(choice)
		isNew, err := k.countState()
		if err != nil {
			return err
		}
		if isNew {
			news = len(choices)
		}
	}
	if k.o.Corpus && news > 0 {
		k.corpus = append(k.corpus, choices[:news])
	}
	return nil
}

// choosePrefix returns the first steps of a walk: half of the time, a random prefix of a kept walk.
func (k *walker) choosePrefix() []int {
	if len(k.corpus) == 0 || k.random.IntN(2) == 0 {
		return nil
	}
	kept := k.corpus[k.random.IntN(len(k.corpus))]
	return kept[:1+k.random.IntN(len(kept))]
}

// countState counts a step and reports whether its state is new.
func (k *walker) countState() (bool, error) {
	key, visited := k.Key()
	if !visited {
		return false, fmt.Errorf("explore: step %d of the random walks reached a state that the search did not",
			k.steps)
	}
	isNew := !k.hit[key]
	k.hit[key] = true
	if k.steps++; k.steps == k.point || k.steps == k.o.Steps {
		k.share.Points = append(k.share.Points, Hit{k.steps, len(k.hit)})
		k.point *= 10
	}
	return isNew, nil
}

func (h *Share) print(w io.Writer) {
	fmt.Fprintf(w, "%s: %d states can be reached; %d walks, %d kept\n", h.Model, h.Reachable, h.Walks, h.Corpus)
	for _, p := range h.Points {
		fmt.Fprintf(w, "%12d steps hit %10d of them, %5.1f %%\n", p.Steps, p.States,
			100*float64(p.States)/float64(h.Reachable))
	}
}
