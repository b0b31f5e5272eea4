package probe

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// This file helps to shrink the plan of a probe that has failed. A probe checks that a call ends
// under faults, and its plan is a list of stages, each with its faults and calls. A random plan has
// many faults and calls that play no part in the failure. Package shrink tries the simpler plans
// that this file proposes, and keeps one if the probe still fails.

// Size estimates how much there is to read of a plan and its run. It adds a rough number of steps
// to the length of the plan's text, and serves only to compare plans. A nil plan has size 0.
func (p *Plan) Size() (size int) {
	if p == nil {
		return 0
	}
	const steadyWrites, slowLinks = 200, 500
	for _, s := range p.Stages {
		size += 10*s.Burst + int(s.For/(timeout/20))
		if s.Delay > BoundedDelay {
			size += slowLinks // it takes far longer to tell that a call is stuck
		}
		if s.Writer != 0 {
			size += steadyWrites
		}
	}
	return size + len(p.String())
}

// Simpler returns copies of the plan that are simpler in one respect. Some may be invalid.
func (p *Plan) Simpler() (list []*Plan) {
	if p == nil {
		return nil
	}
	add := func(change func(*Plan)) {
		q := &Plan{Seed: p.Seed, Stages: slices.Clone(p.Stages)}
		if change(q); q.Size() < p.Size() {
			list = append(list, q)
		}
	}
	for i := range p.Stages {
		add(func(q *Plan) { q.Stages = slices.Delete(q.Stages, i, i+1) })
	}
	add(func(q *Plan) { q.Seed = 0 })
	for i, s := range p.Stages {
		for _, simplify := range s.simplifications() {
			add(func(q *Plan) { simplify(&q.Stages[i]) })
		}
	}
	return list
}

// simplifications lists the changes that each remove or reduce one thing in the stage.
func (s Stage) simplifications() []func(*Stage) {
	list := []func(*Stage){
		func(s *Stage) { s.Delay = BoundedDelay },
		func(s *Stage) { s.Writer = 0 },
		func(s *Stage) { s.Cut = nil },
		func(s *Stage) { s.Learner = 0 },
		func(s *Stage) { s.Down, s.Flaps = s.Down|s.Flapping(), nil }, // flapping nodes just stay down
		func(s *Stage) { s.Campaign = 0 },
		func(s *Stage) { s.Write, s.Burst = 0, 0 },
		func(s *Stage) { s.Read = 0 },
		func(s *Stage) { s.Burst = 0 },
		func(s *Stage) { s.Burst = s.Burst * 3 / 4 },
		func(s *Stage) { s.For = 0 },
		func(s *Stage) { s.For = (s.For / 2).Truncate(100 * time.Millisecond) },
		func(s *Stage) { s.For = s.For.Truncate(100 * time.Millisecond) },
	}
	for _, a := range s.Down.List() {
		list = append(list, func(s *Stage) { s.Down &^= paxos.AddressesOf(a) })
	}
	for i := range s.Flaps {
		list = append(list, func(s *Stage) { s.Flaps = slices.Concat(s.Flaps[:i], s.Flaps[i+1:]) })
	}
	for i := range s.Cut {
		list = append(list, func(s *Stage) { s.Cut = slices.Concat(s.Cut[:i], s.Cut[i+1:]) })
	}
	return list
}

// AfterBootstrap returns the plan for a run in which nothing happens before the probe. Its first
// stages let the cluster form, and then ask the given node to lead.
func (p *Plan) AfterBootstrap(leader paxos.NodeID) *Plan {
	const delay = BoundedDelay / 10
	first := []Stage{{Delay: delay, For: 3 * timeout}, {Delay: delay, Campaign: leader, For: timeout}}
	for i := range first {
		first[i].Learner = p.Learner()
	}
	return &Plan{Seed: p.Seed, Stages: append(first, p.Stages...)}
}

// Without returns the plan for a cluster that lacks a node. The IDs above it fall by one.
func (p *Plan) Without(gone paxos.NodeID) *Plan {
	rename := func(a paxos.NodeID) paxos.NodeID {
		switch {
		case a == gone:
			return 0
		case a > gone:
			return a - 1
		}
		return a
	}
	q := &Plan{Seed: p.Seed}
	for _, s := range p.Stages {
		renamed := Stage{
			Delay: s.Delay, Burst: s.Burst, For: s.For, Learner: rename(s.Learner),
			Writer: rename(s.Writer), Campaign: rename(s.Campaign), Write: rename(s.Write), Read: rename(s.Read),
		}
		for _, a := range (s.Down &^ paxos.AddressesOf(gone)).List() {
			renamed.Down = renamed.Down.With(rename(a))
		}
		for _, f := range s.Flaps {
			if f.Node = rename(f.Node); f.Node != 0 {
				renamed.Flaps = append(renamed.Flaps, f)
			}
		}
		for _, l := range s.Cut {
			if l.From != gone && l.To != gone {
				renamed.Cut = append(renamed.Cut, Link{rename(l.From), rename(l.To)})
			}
		}
		q.Stages = append(q.Stages, renamed)
	}
	return q
}
