// Package fuzzinput says what the bytes of an input of FuzzSchedule mean, and generates the
// target's starting inputs. The target and check replay both use it.
//
// An input that contains a tag, such as WALK, selects a generated run: a plan (a sequence of
// episodes, such as elections), a walk (a long run in which such events overlap), or a simulation
// with random faults, as the command check soak runs them. Any other input is a list of acts, which
// spells out each choice of the simulator.
//
// Users keep inputs, so an input must keep its meaning from release to release.
package fuzzinput

import (
	"bytes"
	"slices"
	"time"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
)

// A Case is a decoded input. Exactly one of its pointers is set.
type Case struct {
	Kind string // Kind describes the input, as in "a walk".

	Acts *runs.Schedule
	Plan *episode.Plan
	Walk *episode.Walk
	Soak *runs.Simulation

	triesReturns bool // Acts may run a second time; see withReturns
}

const listOfActs = "a list of acts"

// A kind is a way to read the bytes after a tag.
type kind struct {
	tag, name string
	decode    func(rest []byte) Case
}

// kinds lists the inputs that are not lists of acts. A tag counts anywhere in an input, so that it
// survives insertions before it. If there are several, the first of this table counts, so new kinds
// belong at its end.
var kinds = []kind{
	{"PLAN", "a plan", func(b []byte) Case { return Case{Plan: new(episode.Decode(b))} }},
	{"SOAK", "a seed of check soak", func(b []byte) Case { return Case{Soak: new(runs.SoakSimulation(seedOf(b)))} }},
	{"RANDOM", "a random plan", func(b []byte) Case { return Case{Plan: new(randomPlan(seedOf(b)))} }},
	{"LEARNERS", "a random plan with learners", func(b []byte) Case {
		return Case{Plan: new(learnersPlan(seedOf(b)))}
	}},
	{"WALK", "a walk", func(b []byte) Case { return Case{Walk: new(decodeWalk(b))} }},
	{batchTag, "a batch", nil}, // it stands for other inputs: see Expand
	{"SPLIT", "a split plan", func(b []byte) Case { return Case{Plan: new(episode.NewSplit(seedOf(b), partitions))} }},
	{"LIMITS", "a walk with a server's limits", func(b []byte) Case { return Case{Walk: new(walkWithLimits(b))} }},
	{"PROBES", "a walk that checks progress", func(b []byte) Case {
		return Case{Walk: new(walkForProbes(seedOf(b)).WithProbes())}
	}},
	{"ENDLESS", "a walk with faults that never end", func(b []byte) Case {
		return Case{Walk: new(walkForProbes(seedOf(b)).WithEndlessFaults())}
	}},
}

const (
	batchTag   = "BATCH"
	partitions = 6 // the number of partitions in a split plan
)

// faultTag returns the tag for a class of faults that a user has added to sim.Faults. Such a tag
// counts only if the input has none from the table kinds. It has the name of the class, and not a
// number, so that it keeps its meaning when another class is added.
func faultTag(class string) string { return "FAULT" + class + ":" }

// Decode returns the meaning of an input. A batch, which stands for several inputs, must go through
// Expand first.
func Decode(input []byte) Case {
	for _, k := range kinds {
		if _, rest, ok := bytes.Cut(input, []byte(k.tag)); ok && k.decode != nil {
			c := k.decode(rest)
			c.Kind = k.name
			return c
		}
	}
	for _, class := range runs.NewFaultClasses {
		if _, rest, ok := bytes.Cut(input, []byte(faultTag(class))); ok {
			s := runs.WithNewFault(runs.SoakSimulation(seedOf(rest)), class)
			return Case{Kind: "a seed of check soak with the fault " + class, Soak: &s}
		}
	}
	s := runs.AllActs.Schedule(input)
	s.Machine = "bank"
	return Case{Kind: listOfActs, Acts: &s, triesReturns: true}
}

// Run runs the case with every check, and passes each outcome to judge. A list of acts that loses
// disks may run twice, the second time with disks that return: see withReturns.
func (c Case) Run(judge func(*runs.Outcome)) (err error) {
	var o *runs.Outcome
	switch {
	case c.Plan != nil:
		plan := *c.Plan
		plan.SkipEnds = true // only a guided search needs the state after each episode
		var r *episode.Run
		if r, err = plan.Run(); err == nil {
			o = r.Outcome
		}
	case c.Walk != nil:
		o, err = c.Walk.Run()
	case c.Soak != nil:
		s := *c.Soak
		s.SearchTimeout = 100 * time.Millisecond // as for schedules; Go kills a target after 10 s
		o, err = s.Run(nil, nil)
	default:
		if o, err = c.Acts.Run(nil); err != nil || o.Wiped == 0 || !c.triesReturns {
			break
		}
		if again := withReturns(*c.Acts); !slices.Equal(again.Acts, c.Acts.Acts) {
			judge(o)
			o, err = again.Run(nil)
		}
	}
	if err == nil {
		judge(o)
	}
	return err
}

// withReturns returns a copy in which some later disk losses bring back an earlier disk instead.
// Every byte already stands for another act, so inputs cannot encode sim.Return without changing
// the meaning of existing corpora.
func withReturns(s runs.Schedule) runs.Schedule {
	s.Acts = slices.Clone(s.Acts)
	first := slices.IndexFunc(s.Acts, func(a sim.Act) bool { return a.Kind == sim.Wipe })
	for i, a := range s.Acts {
		if i > first && a.Kind == sim.Wipe && a.How%2 == 1 {
			s.Acts[i] = sim.Act{Kind: sim.Return, Which: a.Which, How: a.How / 2}
		}
	}
	return s
}

// randomPlan returns a plan with 6 to 25 episodes.
func randomPlan(seed uint64) episode.Plan {
	episodes := 6 + int(seed%20)
	return episode.Decode(faultyroles.RandomBytes(seed, 4*(1+episodes)))
}

// learnersPlan returns a random plan in which nodes join as learners before they get a vote.
func learnersPlan(seed uint64) episode.Plan {
	p := randomPlan(seed)
	s := &p.Cluster
	s.Learners = true
	s.Joiners = min(max(s.Joiners, 1), s.Nodes-1)
	return p
}

// decodeWalk takes a byte for each phase, or part, of the walk, and the seed from the rest. A
// mutation of a phase keeps the run up to that phase. Repeating those steps finds nothing new, so
// in the corpus most bytes belong to the seed.
func decodeWalk(input []byte) (w episode.Walk) {
	phases := copy(w.Phases[:], input)
	w.Seed = seedOf(input[phases:])
	return w
}

// walkWithLimits is decodeWalk for a cluster with a server's limits in bytes.
func walkWithLimits(input []byte) episode.Walk { return decodeWalk(input).WithByteLimits() }

// walkForProbes returns a walk with half of the usual probes, which test that a call completes
// under faults. The walk then stays well within the time that Go gives an input.
func walkForProbes(seed uint64) episode.Walk {
	return episode.Walk{Seed: seed, Adapt: func(s runs.Schedule) runs.Schedule {
		s.ProbeEvery *= 2
		return s
	}}
}

// seedOf folds bytes into a number, starting with its lowest byte.
func seedOf(input []byte) (seed uint64) {
	for i, b := range input {
		seed ^= uint64(b) << (8 * (i % 4))
	}
	return seed
}
