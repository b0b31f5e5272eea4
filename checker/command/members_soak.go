package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/member/fullsim"
)

// Soak validates the traces of the seeds that are multiples of tracedEvery, for which fullsim.Random
// draws small runs: validation takes longer than the run.
const tracedEvery = 10

// drawMembers is a variable so that a test can make seeds fail.
var drawMembers = fullsim.Random

// soakMembers simulates clusters of full nodes until one fails or, with --keep-going, to the last seed.
func soakMembers(ctx context.Context, c *cli.Command) error {
	if err := onlyWithRoles(c, "tlc", "count", "machine", "properties"); err != nil {
		return err
	}
	seeds, first, limit := c.Int("seeds"), c.Uint64("first"), c.Int("interruptions")
	keepsGoing := c.Bool("keep-going")
	tally := membersTally{failures: map[string]map[uint64]error{}}
	var all fullsim.Enumeration
	done, err := forEachRun(ctx, "seeds", c.Int("workers"), seeds, func(i int) error {
		seed, run := first+uint64(i), fullsim.Run
		if seed%tracedEvery == 0 {
			run = runAndValidate
		}
		o := drawMembers(seed)
		o.Survey = limit > 0
		result, err := run(o)
		if err == nil {
			err = judgeResponses(o, result, &tally.porcupine)
		}
		switch {
		case err == nil:
			tally.addPass(seed, result)
			all.Add(o, result)
		case keepsGoing && brokenClause(err) != "":
			tally.addFailure(seed, err)
		default:
			return fmt.Errorf("seed %d: %w", seed, err)
		}
		return nil
	})
	if tally.failed > 0 { // also if the soak has ended early
		tally.printCoverage()
		tally.printFailures(done)
	}
	switch {
	case err != nil && err == ctx.Err():
		return fmt.Errorf("soak: interrupted after %d of %d seeds", done, seeds)
	case err != nil:
		return reportMembers(err)
	case tally.failed > 0:
		return errViolated
	}

	fmt.Fprintf(stdout, "all %d seeds passed; the traces of %d were validated against the specification\n", seeds,
		tally.traced)
	tally.printCoverage()
	if limit == 0 {
		return nil
	}
	return runInterruptions(ctx, all.Runs(), limit, c.Int("workers"))
}

// brokenClause returns what a run has violated, or "" if the error is no verdict.
func brokenClause(err error) string {
	if v, ok := errors.AsType[*fullsim.Violation](err); ok {
		return v.Clause
	}
	if _, ok := errors.AsType[*invalidTrace](err); ok {
		return "trace validation"
	}
	return ""
}

// A membersTally sums up the runs of a soak.
type membersTally struct {
	mu                        sync.Mutex
	traced, abandoned, failed int
	judged, unjudged, exempt  int                         // see fullsim.Result
	failures                  map[string]map[uint64]error // by clause and seed
	porcupine                 linearize.Count
}

func (t *membersTally) addPass(seed uint64, result fullsim.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if seed%tracedEvery == 0 {
		t.traced++
	}
	if result.Abandoned {
		t.abandoned++
	}
	t.judged += result.Judged
	t.unjudged += result.Unjudged
	t.exempt += result.Exempt
}

func (t *membersTally) addFailure(seed uint64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	clause := brokenClause(err)
	if t.failures[clause] == nil {
		t.failures[clause] = map[uint64]error{}
	}
	t.failures[clause][seed] = err
	t.failed++
}

// printCoverage says what the runs that passed have left unchecked.
func (t *membersTally) printCoverage() {
	fmt.Fprintln(stdout, &t.porcupine)
	if t.abandoned > 0 {
		fmt.Fprintf(stdout, "%d ended early, because a diverged state could not be attributed to one node\n", t.abandoned)
	}
	if owed := t.judged + t.unjudged; owed > 0 {
		fmt.Fprintf(stdout, "%d %% of %d sampled calls were held to a bound; the other callers would have given up first\n",
			100*t.judged/owed, owed)
		fmt.Fprintf(stdout, "%d more would have lost their member or its majority\n", t.exempt)
	}
}

// printFailures lists the seeds that break each clause, and describes the first.
func (t *membersTally) printFailures(seeds int) {
	fmt.Fprintf(stdout, "%d of %d seeds failed\n", t.failed, seeds)
	for _, clause := range slices.Sorted(maps.Keys(t.failures)) {
		failed := slices.Sorted(maps.Keys(t.failures[clause]))
		symptom, _, _ := strings.Cut(t.failures[clause][failed[0]].Error(), "\n")
		fmt.Fprintf(stdout, "\n%s: %s\n  seed %d: %.300s\n", clause, strings.Trim(fmt.Sprint(failed), "[]"), failed[0],
			symptom)
		fmt.Fprintf(stdout, "  reproduce and shrink it with: %s soak --members --first %d --seeds 1\n", program(), failed[0])
	}
}
