package search

import (
	"cmp"
	"context"
	"math/rand/v2"
	"runtime/debug"
	"slices"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// HarmBudget is the default budget of [Harm], in the units of [shrink.Cost].
const HarmBudget = shrink.Budget / 2

const (
	harmOperations = 8   // operations in a run of the search
	branchRuns     = 24  // continuations of each prefix
	maxPrefix      = 600 // events; a later failure is too long to start from
	shortRun       = 300 // steps of a run that shrinks quickly
	lookBack       = 12  // a continuation branches off up to this many events before a violation
)

// Harm looks for a short run in which clients see the consequence of a bug: a history that is not
// linearizable. from is a run that shows the bug, usually as a step that the specification forbids.
//
// The search runs small bank clusters whose clients all use one account, and does not stop at
// broken invariants. It spends most runs on continuations: of from and of new runs after their
// first wrong step, and of runs that violate an invariant from just before the violation. A machine
// other than the built-in ones keeps its own operations.
//
// If the search succeeds, Result.Failure has an Anomaly. Otherwise Result.Failure is the shortest
// run that violated an invariant or stalled, or nil. The result depends only on from and o.Budget,
// whose default is HarmBudget.
func Harm(ctx context.Context, from runs.Repro, o shrink.Options) (Result, error) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // see runs.Soak
	origin, err := from.Run(nil)
	if err != nil {
		return Result{}, err
	}
	h := &harmSearch{ctx: ctx, r: rand.New(rand.NewPCG(1, 0)), origin: origin, options: o}
	h.options.Budget = cmp.Or(o.Budget, HarmBudget)
	if from.Schedule != nil {
		s := *from.Schedule
		s.KeepGoing, s.Unjudged, s.Unrefined = true, true, true
		if o, _ := h.run(s, runs.Follow(s.Canonical().Acts)); o != nil && o.Anomaly != nil && s.Calls != nil {
			return h.result, nil // a scripted run that already shows the harm
		}
	}
	for round := 0; h.more(); round++ {
		switch round % 8 {
		case 0:
			h.branch(from, origin, h.extendedCluster(origin))
		case 4:
			h.resume(from, origin)
		default:
			h.runFresh()
		}
	}
	return h.result, cmp.Or(h.err, ctx.Err())
}

type harmSearch struct {
	ctx     context.Context
	r       *rand.Rand
	origin  *runs.Outcome
	options shrink.Options
	spent   int
	result  Result
	err     error
}

func (h *harmSearch) more() bool {
	return h.err == nil && h.spent < h.options.Budget && h.ctx.Err() == nil
}

// resume continues a schedule after its last act, which may lie well beyond its first wrong step.
func (h *harmSearch) resume(r runs.Repro, o *runs.Outcome) {
	if r.Schedule == nil || len(r.Schedule.Acts) > maxPrefix || o.Refinement == nil {
		return
	}
	// Nearly every act is one event of the trace, and each node begins with one.
	h.continueFrom(r, o, uint64(o.Nodes+len(r.Schedule.Acts)), h.extendedCluster(o))
}

// runFresh runs a new cluster from the start, and branches from its failure if it has one.
func (h *harmSearch) runFresh() {
	s := h.cluster([]int{3, 3, 3, 3, 3, 2, 1, min(h.origin.Nodes, 5)}[h.r.IntN(8)])
	s.Checkpoint, s.Window = []int{0, 1, 1, 2}[h.r.IntN(4)], []int{0, 1, 1, 2}[h.r.IntN(4)]
	s.Unrefined = false
	if o, ran := h.run(s, newEpisodes(h.r, 2+h.r.IntN(8))); o != nil && o.Anomaly == nil {
		h.branch(runs.Repro{Schedule: &ran}, o, s)
	}
}

// cluster returns a schedule without acts that has a client at each node.
func (h *harmSearch) cluster(nodes int) runs.Schedule {
	s := runs.Schedule{
		Machine: h.origin.Machine, Nodes: nodes, Clients: min(runs.MaxClients, nodes+1+h.r.IntN(nodes)),
		Operations: harmOperations, Reads: h.origin.Scenario.Reads, Roles: h.origin.Roles, Watch: h.origin.Watch,
		KeepGoing: true, Unjudged: true, Unrefined: true,
	}
	s.Watch.Hurry = h.ctx.Done()
	if !slices.Contains(workload.Machines, s.Machine) {
		s.Seed = uint16(h.r.Uint32())
		return s
	}
	s.Machine, s.Calls = "bank", make([][]runs.Call, s.Clients)
	race := h.r.IntN(8) == 0 // all clients try to spend the same money
	for client := range s.Calls {
		if s.Calls[client] = h.drawCalls(s.Reads); race {
			s.Calls[client][0] = runs.CallSpend
		}
	}
	return s
}

// drawCalls returns the script of a client. A deposit returns the new balance, so it also probes
// the state. Reads matter only where they bypass the log; shrinking puts them in wherever they
// suffice.
func (h *harmSearch) drawCalls(reads bool) []runs.Call {
	calls := slices.Repeat([]runs.Call{runs.CallDeposit}, harmOperations/2)
	for i := range calls {
		if reads && h.r.IntN(2) == 0 {
			calls[i] = runs.CallRead
		}
	}
	return calls
}

// extendedCluster returns a cluster on which the run of o can be repeated, with operations to
// spare.
func (h *harmSearch) extendedCluster(o *runs.Outcome) runs.Schedule {
	s := h.cluster(o.Nodes)
	s.Checkpoint, s.Window, s.Clients = o.Checkpoint, o.Window, max(s.Clients, o.Clients)
	s.Operations += o.Scenario.Operations
	w, err := workload.New(o.Machine)
	if s.Calls == nil || err != nil {
		s.Seed = uint16(o.Seed)
		return s
	}
	// Each client repeats its reads and writes, which take different paths through the protocol.
	s.Calls = make([][]runs.Call, s.Clients)
	for _, e := range o.History.Events {
		if client := int(e.Client) - 1; e.Kind == linear.Call && client < o.Clients {
			call := runs.CallDeposit
			if s.Reads && w.ReadOnly(e.Input) {
				call = runs.CallRead
			}
			s.Calls[client] = append(s.Calls[client], call)
		}
	}
	for client := range s.Calls {
		s.Calls[client] = append(s.Calls[client], h.drawCalls(s.Reads)...)
	}
	return s
}

// branch continues the run r, whose outcome is o, in many ways on the given cluster. It branches
// off shortly before the first violated invariant if there is one, or else after the first wrong
// step.
func (h *harmSearch) branch(r runs.Repro, o *runs.Outcome, cluster runs.Schedule) {
	switch {
	case breaksInvariant(o):
		h.continueFrom(r, o, o.Violation.Event-min(o.Violation.Event, h.r.Uint64N(lookBack)), cluster)
	case o.Refinement != nil:
		h.continueFrom(r, o, o.Refinement.Seq, cluster)
	}
}

// continueFrom is branch at a given event of the trace.
func (h *harmSearch) continueFrom(r runs.Repro, o *runs.Outcome, event uint64, cluster runs.Schedule) {
	if event == 0 || event > maxPrefix || cluster.Validate() != nil {
		return
	}
	cluster.Unrefined = true
	prefix, err := shrink.Prefix(r, event, cluster)
	h.spent += 4 * shrink.Cost(1, o.Steps, true) // writing and reading a trace is slow
	if h.err = cmp.Or(h.err, err); h.err != nil {
		return
	}
	for i := 0; i < branchRuns && h.more(); i++ {
		next, ran := h.run(cluster, &continued{prefix.Acts, newEpisodes(h.r, 1+h.r.IntN(5))})
		if next == nil || next.Anomaly != nil || !breaksInvariant(next) || breaksInvariant(o) {
			continue
		}
		ran.Unrefined = false // only a traced run knows the event of its violation
		if next, ran = h.run(ran, runs.Follow(ran.Acts)); next != nil && breaksInvariant(next) {
			h.branch(runs.Repro{Schedule: &ran}, next, cluster)
		}
	}
}

func breaksInvariant(o *runs.Outcome) bool {
	return o.Violation != nil && o.Violation.Property != "Liveness" && o.Violation.Property != "Budget"
}

// run runs one schedule and keeps it if it is the best so far. It returns the outcome, which is nil
// after an error, and the schedule with the acts that were taken.
func (h *harmSearch) run(s runs.Schedule, scheduler sim.Scheduler) (*runs.Outcome, runs.Schedule) {
	recorder := &recorder{Scheduler: scheduler}
	o, err := s.RunBy(recorder, nil)
	if err != nil {
		h.err = cmp.Or(h.err, err)
		return nil, s
	}
	s.Acts = recorder.acts
	s = keepTrailingZeros(s).Canonical()
	h.spent += shrink.Cost(1, o.Steps+len(s.Acts), !s.Unrefined)
	h.result.Runs++
	h.result.Steps += o.Steps
	if best := h.result.Failure; (o.Anomaly != nil || o.Violation != nil) &&
		(best == nil || slices.Compare(harmRank(o), harmRank(best)) < 0) {
		h.result.Failure, h.result.Schedule = o, s
		h.result.Schedule.KeepGoing = o.Anomaly != nil
		h.result.Schedule.Unjudged, h.result.Schedule.Unrefined = false, h.origin.Unrefined
	}
	if o.Anomaly != nil && o.Steps <= shortRun { // look for a shorter one, but not for long
		h.options.Budget = min(h.options.Budget, h.spent+h.spent/4+HarmBudget/64)
	}
	if h.options.Progress != nil {
		h.options.Progress(shrink.Result{Runs: h.result.Runs, Spent: h.spent, Budget: h.options.Budget})
	}
	return o, s
}

// harmRank orders failures, the most instructive first.
func harmRank(o *runs.Outcome) []int {
	switch {
	case o.Anomaly != nil && o.Schedule.Calls != nil:
		return []int{0, o.Calls, o.Steps}
	case o.Anomaly != nil:
		return []int{1, o.Calls, o.Steps}
	case breaksInvariant(o):
		return []int{2, o.Steps}
	}
	return []int{3, len(o.History.Events)}
}
