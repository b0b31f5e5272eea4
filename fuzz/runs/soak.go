package runs

import (
	"cmp"
	"context"
	"errors"
	"runtime/debug"
	"sync"

	"multipaxos/checker/linear/linearize"
)

// A soak looks for rare failures by sheer number: it runs one simulation for each seed of a range,
// on several goroutines, until one fails. Each run is deterministic, so its seed repeats the
// failure.

// SoakOptions selects the runs of a soak.
type SoakOptions struct {
	Simulation  func(seed uint64) Run // the run of each seed, such as SoakSimulation
	First, Last uint64                // range of seeds, inclusive
	Workers     int                   // number of concurrent runs
	KeepGoing   bool                  // continue after a failure
	Progress    func(SoakResult)      // gets the result so far after each run; may be nil

	// Extra, unless it is nil, does a second run for each simulation that passes. If that fails, so
	// does the seed. The result's statistics cover only the simulations.
	Extra func(Run) (*Outcome, error)
}

// soakGC is the GOGC of a soak, whose runs allocate much and keep little. Collecting garbage this
// rarely saves a third of the time, and costs about 100 MB.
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
		mutex    sync.Mutex // guards total and firstErr
		total    = SoakResult{Failures: map[string]int{}, judged: new(linearize.Count)}
		firstErr error // the first error of any run
		group    sync.WaitGroup
	)
	for range o.Workers {
		group.Go(func() {
			for seed := range seeds {
				simulation := o.Simulation(seed)
				simulation.Watchdog.Hurry = ctx.Done() // then give up soon on an endless step
				outcome, err := simulation.Do(nil)
				last := outcome // the run that decides the seed's verdict
				if err == nil && outcome.passed() && o.Extra != nil {
					last, err = o.Extra(simulation)
				}

				mutex.Lock()
				if err != nil {
					firstErr = cmp.Or(firstErr, err)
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
	if errors.As(firstErr, new(*Stalled)) && total.Failure != nil {
		firstErr = nil // a failed run says more than a step that did not return
	}
	return total, firstErr
}
