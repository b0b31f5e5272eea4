package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// Summary describes a soak.
func (r SoakResult) Summary(took time.Duration) string {
	t := r.Total
	return fmt.Sprintf(
		"%s runs, %s steps, %s operations called and %s answered (%s quorum reads), "+
			"%s slots (%s no-ops), %s elections,\n"+
			"%s messages, %s crashes (%s within a step), %s disks lost, %s members removed, "+
			"%s partitions, %s snapshots transferred,\n"+
			"%s long faults, during which the leader changed %s times;\n"+
			"latency (p50, p99, maximum, in s): %v;\n"+
			"unavailable for at most %.1f s while a client's node could reach a majority;\n"+
			"recovery after the faults ended: p50 %.1f s, p99 %.1f s, maximum %.1f s (virtual time);\n"+
			"%.0f s of wall time\n%v\n",
		Thousands(r.Runs), Thousands(t.Steps), Thousands(t.Calls), Thousands(t.Answered),
		Thousands(t.Reads), Thousands(t.Slots), Thousands(t.Noops), Thousands(t.Elections), Thousands(t.Sent),
		Thousands(t.Crashes), Thousands(t.TornSteps), Thousands(t.Wiped), Thousands(t.Removed), Thousands(t.Partitions),
		Thousands(t.Welcomes), Thousands(t.Lasting), Thousands(t.Replaced), r.waits, t.Silence.Seconds(),
		r.recoveryPercentile(50), r.recoveryPercentile(99), t.Healing.Seconds(), took.Seconds(), r.judged)
}

// recoveryPercentile returns the given percentile of the recovery times, in seconds.
func (r SoakResult) recoveryPercentile(percent int) float64 {
	if len(r.healing) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(r.healing))[(len(r.healing)*percent-1)/100].Seconds()
}

// windows has the checkpoint intervals and log retentions of a soak, in slots. With small values,
// nodes trim their logs and need snapshots all the time. With the default of 64, a run has few
// checkpoints.
var windows = [4]int{0, 1, 4, 15}

// lasting has the classes of lasting faults, alone and combined.
var lasting = []sim.Faults{
	{Deaf: true}, {Mute: true}, {OneWayLong: true}, {Flap: true}, {Far: true},
	{Deaf: true, Mute: true, Flap: true, Far: true}}

// SoakSimulation returns the simulation of a seed: the bank or the key-value store, three or five
// nodes, and one of sixteen combinations of checkpoint interval and log retention. One seed in four
// has all faults, the others a random subset. Every tenth seed has one, two or four nodes. Of every
// twenty seeds, these are special:
//
//	4  members leave and join; in one of these clients also use quorum reads
//	2  nodes restart on their earlier disks, as they do in one of the four above
//	1  clients use quorum reads
//	1  the cluster keeps only a few sessions
//	1  disks are lost before bootstrap
//	1  only lasting faults
//	1  lasting faults and all others
//	1  no faults
//
// A seed keeps its simulation from release to release, so none has the fault Learners.
func SoakSimulation(seed uint64) Simulation {
	s := Simulation{
		Machine: workload.Machines[seed%2], Nodes: 3 + 2*int(seed/2%2), Clients: 6, Operations: 200,
		Faults: sim.AllFaults(), Swarm: seed%4 != seed/4%4, Seed: seed,
		Checkpoint: windows[seed/16%4], Window: windows[(seed/16+seed/64)%4],
	}
	if seed%10 == 0 {
		s.Nodes, s.Machine = []int{1, 2, 4}[seed/10%3], workload.Machines[seed/30%2]
	}
	switch seed % 20 {
	case 5:
		s.Reads, s.Swarm = true, false
		s.Faults.Members = true
	case 1, 6:
		s.Faults.Return, s.Swarm = true, false
	case 15:
		s.Reads = true
	case 9, 14:
		s.Faults.Members, s.Swarm = true, false
		s.Faults.Return = seed%20 == 14
	case 3:
		s.Faults, s.Swarm = lasting[seed/20%uint64(len(lasting))], false
	case 13:
		s.Faults, s.Swarm = sim.AllFaults().WithLasting(), false
		s.Faults.OneWayLong = seed/20%2 == 0
	case 7:
		s.Faults, s.Swarm = sim.Faults{}, false
	case 11:
		s.Sessions = 1 + int(seed/20%2)
	case 17:
		s.Faults.Founding, s.Swarm = true, false
		s.Nodes = 4 + int(seed/20%2)
	case 19:
		s.Faults.Members, s.Swarm = true, false
		if seed/20%2 == 0 {
			s.Faults = sim.Faults{Members: true, Crash: true}
		}
	}
	return s
}

// SoakResult has the counts of a soak.
type SoakResult struct {
	Runs     int
	Total    sim.Stats
	Failure  *Outcome       // the failure with the lowest seed, or nil
	Failures map[string]int // how many seeds broke each property

	healing []time.Duration // recovery time of each run
	waits   Waits           // latencies of all runs
	judged  *linearize.Count
}

// SoakOptions selects the runs of a soak.
type SoakOptions struct {
	Simulation  func(seed uint64) Simulation
	First, Last uint64 // range of seeds, inclusive
	Workers     int    // number of concurrent runs
	KeepGoing   bool   // continue after a failure
	Progress    func(SoakResult)

	// Extra, unless it is nil, does a second run for each simulation that passes. If that fails, so
	// does the seed. The result's statistics cover only the simulations.
	Extra func(Simulation) (*Outcome, error)
}

// soakGC is the GOGC of a soak, whose runs allocate much and keep little. It saves a third of the
// time for about 100 MB.
const soakGC = 800

// Soak runs the simulations of the seeds until one fails or ctx ends. If a step does not return,
// the error is a *Stalled.
func Soak(ctx context.Context, o SoakOptions) (SoakResult, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer debug.SetGCPercent(debug.SetGCPercent(soakGC))
	seeds := make(chan uint64)
	go func() {
		defer close(seeds)
		for seed := o.First; seed <= o.Last && ctx.Err() == nil; seed++ {
			seeds <- seed
		}
	}()
	var (
		mutex   sync.Mutex
		total   = SoakResult{Failures: map[string]int{}, judged: new(linearize.Count)}
		problem error
		group   sync.WaitGroup
	)
	for range o.Workers {
		group.Go(func() {
			for seed := range seeds {
				simulation := o.Simulation(seed)
				simulation.Watchdog.Hurry = ctx.Done()
				outcome, err := simulation.Run(nil, nil)
				last := outcome
				if err == nil && outcome.passed() && o.Extra != nil {
					last, err = o.Extra(simulation)
				}

				mutex.Lock()
				if err != nil {
					problem = cmp.Or(problem, err)
					stop()
				} else {
					total.add(outcome)
					if total.addFailure(seed, last) && !o.KeepGoing {
						stop()
					}
				}
				if o.Progress != nil {
					o.Progress(total)
				}
				mutex.Unlock()
			}
		})
	}
	group.Wait()
	if errors.As(problem, new(*Stalled)) && total.Failure != nil {
		problem = nil // a completed run is more informative
	}
	return total, problem
}

// add adds a run to the statistics.
func (r *SoakResult) add(o *Outcome) {
	r.Runs++
	t, s := &r.Total, o.Stats
	t.Steps += s.Steps
	t.Virtual += s.Virtual
	t.Calls += s.Calls
	t.Answered += s.Answered
	t.Reads += s.Reads
	t.Abandoned += s.Abandoned
	t.Slots += s.Slots
	t.Noops += s.Noops
	t.Elections += s.Elections
	t.Sent += s.Sent
	t.Lost += s.Lost
	t.Cut += s.Cut
	t.Missed += s.Missed
	t.Duplicated += s.Duplicated
	t.Crashes += s.Crashes
	t.TornSteps += s.TornSteps
	t.Wiped += s.Wiped
	t.Returned += s.Returned
	t.Removed += s.Removed
	t.Deferred += s.Deferred
	t.Copied += s.Copied
	t.Partitions += s.Partitions
	t.Welcomes += s.Welcomes
	t.Healing = max(t.Healing, s.Healing)
	r.healing = append(r.healing, s.Healing)
	t.Lasting += s.Lasting
	t.Replaced += s.Replaced
	t.Silence = max(t.Silence, s.Silence)
	if r.waits == nil {
		r.waits = Waits{}
	}
	r.waits.add(o.History)
	if o.Report != nil && o.Report.Passed() {
		r.judged.Add(o.Report.Operations, o.Report.Porcupine().IsConfirmation)
	}
}

// addFailure counts a run of the seed if it failed, and reports whether it did.
func (r *SoakResult) addFailure(seed uint64, o *Outcome) bool {
	if o.passed() {
		return false
	}

	// The run may be repeated after the soak's context has ended.
	o.Watchdog.Hurry = nil
	if o.Schedule != nil {
		o.Schedule.Watchdog.Hurry = nil
		o.Seed = seed // a schedule's own seed has only 16 bits
	}

	r.Failures[o.Cause()]++
	if r.Failure == nil || o.Seed < r.Failure.Seed {
		r.Failure = o
	}
	return true
}
