package shrink

import (
	"slices"

	"multipaxos/fuzz/runs"
)

// This file is the main stage of shrinking. It converts the smallest failing run to a script, the
// list of its events, and removes events while the run still fails in the same way. Whenever no
// more events can go, it tries a simpler cluster, such as one with fewer nodes.
//
// No single measure of size leads to a readable run, so the stage runs once for each of three
// orders. Start reading at minimizeScript.

// A scriptMinimizer shortens one script, by one order.
type scriptMinimizer struct {
	*minimizer
	cluster runs.Run // without acts
	script  []event  // the smallest that has failed
	by      order
	replay  replay // how candidates usually follow their scripts
}

// An order defines which of two scripts is smaller.
type order int

const (
	byUse   order = iota // fewer events of the script happen, however long the run continues
	bySteps              // the run is shorter
	byActs               // there is less to read: steps first, then acts, and only then the cluster
)

// minimizeScript converts the smallest run to a script and shrinks it once for each order. It
// reports whether a script reproduces the failure and fits the limits of a saved run.
func (m *minimizer) minimizeScript() bool {
	before := m.smallest()
	for by := byUse; by <= byActs; by++ {
		if by == byUse && m.endsAtWrongResponse {
			continue // the script already ends with the failure
		}
		if by == byActs && m.hasBestActs() {
			// Continue from whichever earlier stage did better.
			m.Run = m.best.run
			m.Outcome = m.best.outcome
		}
		m.minimizeBy(by)
	}
	if m.hasBestActs() {
		m.Run = m.best.run
		m.minimizeActs()
		return true
	}
	m.restore(before)
	return false
}

// minimizeBy converts the smallest run to a script, and shrinks that by one order.
func (m *minimizer) minimizeBy(by order) {
	m.stepsFirst = by != byUse
	script, err := m.scriptToFailure(m.Run)
	if err != nil {
		return
	}
	// Sort keys of different orders cannot be compared. With none, any failing run is adopted.
	size := m.sortKey
	m.sortKey = nil
	s := m.firstFailing(script, by)
	if s == nil {
		m.sortKey = size
		return
	}
	s.replay = replay{matching: byContent, mayPromote: s.replay.mayPromote}
	if m.hasLargeParts(script) {
		s.replay.matching = bySenderOrLatest // the removals shift slots and ballots
		s.removeLargeParts()
	}
	s.minimize()
}

// firstFailing returns a minimizer whose script has failed like the smallest run, or nil if the
// script fails on no cluster. It tries the rough ways of following the script first, and the exact
// one last. A rough repetition that still fails is often much shorter. The exact one may also have
// to promote events, that is, move them to the front of the queue, and such a run cannot be
// saved.
func (m *minimizer) firstFailing(script []event, by order) *scriptMinimizer {
	for _, how := range []replay{{matching: byContent}, {matching: bySender}, {matching: bySender, mayPromote: true}} {
		for _, cluster := range m.clustersFor(m.Run, script) {
			how.keepsSenders = m.hasLargeParts(script)
			s := &scriptMinimizer{minimizer: m, cluster: cluster, by: by, replay: how}
			if s.tryScript(cluster, script) {
				return s
			}
		}
	}
	return nil
}

// minimize shrinks until nothing helps, or the budget is spent.
func (m *scriptMinimizer) minimize() {
	for again := true; again; again = m.simplify() {
		m.removeGroups()
		simpler := event.simpler
		if m.endsAtWrongResponse && m.by == bySteps {
			m.simplify()
			simpler = func(event) []event { return nil } // replacing events makes no run shorter
		}
		shrinkList(m.script, simpler, func(script []event) ([]event, bool) {
			ok := m.tryScript(m.cluster, script)
			return m.script, ok
		}, m.hasBudget)
	}
}

// tryScript is tryReplay in the usual way.
func (m *scriptMinimizer) tryScript(cluster runs.Run, script []event) bool {
	return m.tryReplay(cluster, script, m.replay)
}

// tryReplay runs a script on a cluster. If that run violates the same property and is smaller, they
// replace m.script and m.cluster, and tryReplay reports true.
func (m *scriptMinimizer) tryReplay(cluster runs.Run, script []event, how replay) bool {
	if !m.hasBudget() {
		return false
	}
	scheduler := newScripted(script, how)
	if how.maxSteps == 0 {
		how.maxSteps = m.stepLimit()
	}
	o, err := m.runCandidate(cluster, scheduler, how.maxSteps)
	m.Spent += scheduler.extraScans / typicalPending
	if err != nil {
		return false // the cluster is invalid
	}
	run := scheduler.takenRun(cluster)
	if !m.adoptIfSmaller(o, run, m.sortKeyOf(o, run, len(scheduler.used))) {
		return false
	}
	m.cluster = cluster
	m.script = scheduler.used
	return true
}

// sortKeyOf measures a run in which this many events of the script were used.
func (m *scriptMinimizer) sortKeyOf(o *runs.Outcome, r runs.Run, used int) []int {
	steps := m.steps(o)
	length := [...]int{byUse: used, bySteps: steps, byActs: m.weight(o, r)}[m.by]
	key := []int{r.Nodes, r.Operations, r.Clients, r.Checkpoint, r.Window, length, steps, used, r.Size()}
	if m.by == byActs {
		key = slices.Insert(key, 0, length)
	}
	return append(key, settingsSize(r.Cluster)...)
}

// simplify tries simpler clusters with the same script, and reports whether one helped.
func (m *scriptMinimizer) simplify() (helped bool) {
	try := func(run runs.Run) bool { return m.tryScript(run, m.script) }
	for slices.ContainsFunc(simplerClusters(m.cluster, m.Outcome), try) {
		helped = true
	}
	return helped
}
