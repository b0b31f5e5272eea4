package shrink

import (
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/internal/ddmin"
)

// This file shortens a long script until delta debugging can afford it.
//
// Delta debugging does badly on thousands of events. Removing any part shifts slots and ballots, so
// few candidates still fail, even if the part is small. Delta debugging tries only a few large
// parts, and then spends its budget on small ones. So this file keeps drawing large parts at
// random, and removes from each part some events that belong together.
//
// A script is the list of the events of a run. m.script is the shortest script that has failed so
// far, and m.cluster is its cluster. Each method whose name begins with "try" replaces both if its
// candidate fails in the same way, and is smaller. Start reading at removeLargeParts.

const (
	longScript = 80 // the number of events up to which delta debugging alone is quick
	maxMisses  = 16 // removeHalves gives up after this many rejected candidates in a row
	partSizes  = 6  // a part is about the whole script, or a half, a quarter and so on

	drawsPerCluster = 3 // the number of parts that are drawn for each smaller cluster

	// The stage ends once drawsPerRound draws have removed less than 1/minGain of the script.
	drawsPerRound = 400
	minGain       = 20
)

// hasLargeParts reports whether the script is long, and its failure shows by its last event. A
// failure in the recovery or in a probe does not.
func (m *minimizer) hasLargeParts(script []event) bool {
	return len(script) > longScript && m.failsAtStep() && m.Run.Probe == nil
}

// removeLargeParts removes large parts of the script. Its candidates end with their script, because
// a recovery would cost as much again. The result depends only on the script and the budget.
func (m *scriptMinimizer) removeLargeParts() {
	m.replay.atEnd = sim.View.Stop
	defer func() { m.replay.atEnd = nil }() // the other stages need the recovery
	random := rand.New(rand.NewPCG(1, 1))
	for helped := true; helped; {
		before := len(m.script)
		m.removeHalves()
		for i := 0; i < drawsPerRound && m.isStillLong(); i++ {
			// A user's property (ExtraCheck) often fails in a smaller cluster, too. But trying all
			// simpler clusters at once would use up the budget before the first removal.
			if m.cluster.ExtraCheck != nil && i%drawsPerCluster == 0 {
				m.tryLowerSetting(random, i/drawsPerCluster)
			}
			// What has helped once is likely to help in another part, too.
			what := removals[random.IntN(len(removals))]
			halvings := random.IntN(partSizes)
			for m.isStillLong() && m.tryWithoutPart(random, what, halvings) {
			}
		}
		helped = before-len(m.script) > before/minGain
	}
	if m.cluster.ExtraCheck != nil {
		m.simplify() // The budget may end before a later stage removes the needless settings.
	}
}

// tryLowerSetting tries the script on a cluster in which one setting is lower. The settings take
// turns. None becomes 0: that is the simplest value to read, but stands for a default of 64 slots.
// A failure after a checkpoint would then need all those slots, and none could be removed.
func (m *scriptMinimizer) tryLowerSetting(random *rand.Rand, turn int) {
	const inPlaceOfDefault = 3
	lower, key := m.cluster, m.sortKey
	settings := [...]*int{&lower.Checkpoint, &lower.Window, &lower.Alpha, &lower.Nodes, &lower.Clients}
	setting := settings[turn%len(settings)]
	if *setting == 1 {
		return
	}
	*setting = 1 + random.IntN(cmp.Or(*setting, inPlaceOfDefault)-1)
	m.sortKey = nil // Adopt any run that fails, because the sort key would prefer a setting of 0.
	if !m.tryScript(lower, m.script) {
		m.sortKey = key
	}
}

func (m *scriptMinimizer) isStillLong() bool { return len(m.script) > longScript && m.hasBudget() }

// removeHalves uses delta debugging for as long as that keeps helping. It is the quickest method
// for a failure that depends on little of its run.
func (m *scriptMinimizer) removeHalves() {
	misses := 0
	ddmin.ReduceBackward(m.script, func() bool { return misses < maxMisses && m.hasBudget() },
		func(script []event) ([]event, bool) {
			ok := m.tryShorter(script, m.replay)
			misses++
			if ok {
				misses = 0
			}
			return m.script, ok
		})
}

// A removal says which events of a part are removed.
type removal int

const (
	allEvents removal = iota
	clientEvents
	timeouts
	stepsOfOneNode
	eventsOfOneKind // of message, timer or fault
	eventsWithoutEffect
)

// removals is the list to draw from. The two that help most often occur twice.
var removals = []removal{
	allEvents, clientEvents, timeouts, stepsOfOneNode,
	eventsOfOneKind, eventsOfOneKind, eventsWithoutEffect, eventsWithoutEffect,
}

// tryWithoutPart tries the script without some events of a random part. Each of the halvings makes
// the part half as long.
func (m *scriptMinimizer) tryWithoutPart(random *rand.Rand, what removal, halvings int) bool {
	from, to := drawPart(random, len(m.script), halvings)
	example := m.script[from+random.IntN(to-from)]
	var isRemoved func(event) bool
	how := m.replay
	switch what {
	case allEvents:
		isRemoved = func(event) bool { return true }
	case clientEvents:
		isRemoved = event.isOfClient
	case timeouts:
		isRemoved = func(ev event) bool { return ev.Kind == sim.Fire }
	case stepsOfOneNode:
		isRemoved = func(ev event) bool { return ev.Node == example.Node }
	case eventsOfOneKind:
		isRemoved = example.isOfSameKind
	case eventsWithoutEffect:
		isRemoved = withoutEffectIn(m.script)
		how.matching = onlyBySender
	}
	left := slices.DeleteFunc(slices.Clone(m.script[from:to]), isRemoved)
	return len(left) < to-from && m.tryShorter(slices.Concat(m.script[:from], left, m.script[to:]), how)
}

// tryShorter is like tryReplay. It also removes the operations that the script no longer calls, and
// the events after the wrong step, which may now come earlier.
func (m *scriptMinimizer) tryShorter(script []event, how replay) bool {
	if !m.tryReplay(withoutSpareCalls(m.cluster, script), script, how) {
		return false
	}
	isLater := func(ev event) bool { return m.property == runs.Refinement && ev.After >= m.Outcome.WrongStep().Seq }
	if end := slices.IndexFunc(m.script, isLater); end > 0 {
		m.tryReplay(m.cluster, m.script[:end], how)
	}
	return true
}

// drawPart returns the bounds of a part of a script. The part never has the last event, which
// fails.
func drawPart(random *rand.Rand, events, halvings int) (from, to int) {
	size := max(1, (events/2+random.IntN(events/2))>>halvings)
	// The offset makes many parts begin at the first event, so that only the script's end remains.
	from = max(0, random.IntN(events-size+size/4)-size/4)
	return from, from + size
}

func (ev event) isOfClient() bool {
	return ev.Kind == sim.Turn || ev.Kind == sim.Retry || ev.Kind == sim.Abandon
}

func (ev event) isOfSameKind(other event) bool {
	return ev.Kind == other.Kind && ev.Action == other.Action &&
		reflect.TypeOf(ev.Envelope.Message) == reflect.TypeOf(other.Envelope.Message)
}

// withoutEffectIn returns a test for the events of a script that change no state, and whose
// messages cause only such events. Most heartbeats, repetitions and stale messages are of this
// sort. The test is only a guess, because a trace omits the state that decides when a timer acts.
func withoutEffectIn(script []event) func(event) bool {
	hasEffect := map[int]bool{script[len(script)-1].ID: true}
	for _, ev := range slices.Backward(script) {
		if !ev.IsIdle || ev.Crash != 0 || hasEffect[ev.ID] {
			hasEffect[ev.ID] = true
			if ev.Kind == sim.Deliver {
				hasEffect[ev.Sender] = true // the event whose step has sent the message
			}
		}
	}
	return func(ev event) bool { return !hasEffect[ev.ID] }
}

// withoutSpareCalls returns the cluster without the operations that the script never calls. A long
// random run has hundreds, which would otherwise be removed one by one.
func withoutSpareCalls(cluster runs.Run, script []event) runs.Run {
	turns, total := map[int]int{}, 0
	for _, ev := range script {
		if ev.Kind == sim.Turn {
			turns[ev.Client]++
			total++
		}
	}
	cluster.Operations = max(1, min(cluster.Operations, total))
	cluster.Calls = slices.Clone(cluster.Calls)
	for client, calls := range cluster.Calls {
		cluster.Calls[client] = calls[:min(len(calls), turns[client])]
	}
	return cluster
}
