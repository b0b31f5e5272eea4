package share

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"multipaxos/checker/explore"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// A strategy is one way to decide the events of a run.
type strategy struct {
	name string
	runs int
	run  func(m *meter, n int) error // does the n-th run, counted from 0
}

// input is a corpus entry of a fuzz target. Its header is ignored, because the model determines the
// cluster.
type input struct {
	palette runs.Palette
	bytes   []byte
}

func (in input) acts() []sim.Act { return in.palette.Schedule(in.bytes).Acts }

// readCorpus reads the inputs of all targets that run schedules.
func readCorpus(dir string) (list []input, err error) {
	for _, target := range slices.Sorted(maps.Keys(runs.Palettes)) {
		files, err := os.ReadDir(filepath.Join(dir, target))
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			in, err := runs.ReadInput(filepath.Join(dir, target, f.Name()))
			if err != nil {
				return nil, err
			}
			list = append(list, input{runs.Palettes[target], in})
		}
	}
	return list, nil
}

// strategies returns the strategies that are measured.
func strategies(r *explore.Reachable, corpus []input, o Options) []strategy {
	random, mutated := rand.New(rand.NewPCG(o.Seed, 1)), rand.New(rand.NewPCG(o.Seed, 2))
	pool, walks := slices.Clone(corpus), rand.New(rand.NewPCG(o.Seed, 3))
	return []strategy{
		{"random simulation", o.Runs, func(m *meter, n int) error {
			return m.simulate(o.Seed + uint64(n))
		}},
		{"random schedules", o.Runs, func(m *meter, _ int) error {
			return m.schedule(randomActs(random, r.Model.MaxCrashes))
		}},
		{"committed corpus", len(corpus), func(m *meter, n int) error {
			return m.schedule(corpus[n].acts())
		}},
		{"mutations of it", o.Runs, func(m *meter, _ int) error {
			in, before := mutate(mutated, pool), len(m.hit)
			err := m.schedule(in.acts())
			if len(m.hit) > before {
				pool = append(pool, in)
			}
			return err
		}},
		{"explorer's walks", o.Runs, func(m *meter, _ int) error {
			return r.Walk(walkSteps, walks, m.recordState)
		}},
	}
}

// walkSteps is about the number of steps for which a simulated run stays within a model's bounds.
const walkSteps = 50

// mutate returns a copy of a random input with up to eight bytes changed and as many acts appended.
func mutate(r *rand.Rand, pool []input) input {
	in := pool[r.IntN(len(pool))]
	in.bytes = slices.Clone(in.bytes)
	for range 1 + r.IntN(8) {
		in.bytes = append(in.bytes, 0, 0, 0)
		in.bytes[r.IntN(len(in.bytes))] = byte(r.Uint32())
	}
	return in
}

// randomActs draws acts with the distribution of random fuzzer input, leaving out those that the
// models do not allow.
func randomActs(r *rand.Rand, crashes int) (acts []sim.Act) {
	for range 10 << r.IntN(6) {
		a := sim.Act{Kind: runs.AllActs[r.IntN(len(runs.AllActs))], Which: uint8(r.Uint32()), How: uint8(r.Uint32())}
		switch a.Kind {
		case sim.Wipe, sim.Retry, sim.Abandon:
			continue
		case sim.Kill, sim.Torn, sim.Cut:
			if crashes--; crashes < 0 {
				continue
			}
		}
		acts = append(acts, a)
	}
	return acts
}
