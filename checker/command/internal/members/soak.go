package members

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/member/fullsim"
)

// Soak validates the traces of the seeds that are multiples of tracedEvery, for which
// fullsim.Random draws small runs: validation takes longer than the run.
const tracedEvery = 10

// A Soak is a series of runs with consecutive seeds.
type Soak struct {
	First          uint64
	Seeds, Workers int
	Draw           func(seed uint64) fullsim.Options
	KeepGoing      bool // after a failure
	Interruptions  int  // the most interrupted runs that follow, if all seeds pass
}

// Run simulates clusters until one fails or, with KeepGoing, to the last seed.
func (s Soak) Run(ctx context.Context) error {
	tally := soakTally{failures: map[string]map[uint64]error{}}
	var all fullsim.Enumeration
	done, err := forEachRun(ctx, "seeds", s.Workers, s.Seeds, func(i int) error {
		seed, run := s.First+uint64(i), fullsim.Run
		if seed%tracedEvery == 0 {
			run = runAndValidate
		}
		o := s.Draw(seed)
		o.Survey = s.Interruptions > 0
		result, err := run(o)
		if err == nil {
			err = judgeResponses(o, result, &tally.porcupine)
		}
		switch {
		case err == nil:
			tally.addPass(seed, result)
			all.Add(o, result)
		case s.KeepGoing && brokenClause(err) != "":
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
		return fmt.Errorf("soak: interrupted after %d of %d seeds", done, s.Seeds)
	case err != nil:
		return reportFailed(ctx, err)
	case tally.failed > 0:
		return console.ErrViolated
	}

	console.Println(tally.summary(s.Seeds))
	tally.printCoverage()
	if s.Interruptions == 0 {
		return nil
	}
	return runInterruptions(ctx, all.Runs(), s.Interruptions, s.Workers)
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

// A soakTally sums up the runs of a soak.
type soakTally struct {
	mu                        sync.Mutex
	traced, abandoned, failed int
	copied, excused           int                         // see Result.CopyExcused
	failures                  map[string]map[uint64]error // by clause and seed
	porcupine                 linearize.Count
}

func (t *soakTally) addPass(seed uint64, result fullsim.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if seed%tracedEvery == 0 {
		t.traced++
	}
	if result.Did[fullsim.OldCopy] > 0 {
		t.copied++
	}
	if result.CopyExcused {
		t.excused++
	} else if result.Abandoned {
		t.abandoned++
	}
}

func (t *soakTally) addFailure(seed uint64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	clause := brokenClause(err)
	if t.failures[clause] == nil {
		t.failures[clause] = map[uint64]error{}
	}
	t.failures[clause][seed] = err
	t.failed++
}

// summary describes a soak without a failure. A run that has ended early does not count as passed.
func (t *soakTally) summary(seeds int) string {
	verdict := fmt.Sprintf("all %d seeds passed", seeds)
	if skipped := t.abandoned + t.excused; skipped > 0 {
		verdict = fmt.Sprintf("%d of %d seeds passed and none failed; Porcupine skipped the histories of %d",
			seeds-skipped, seeds, skipped)
	}
	return fmt.Sprintf("%s; the traces of %d were validated against the specification", verdict, t.traced)
}

// printCoverage says what the runs that passed have left unchecked.
func (t *soakTally) printCoverage() {
	console.Println(&t.porcupine)
	if t.abandoned > 0 {
		console.Printf("%d ended early, because a diverged state could not be attributed to one node\n", t.abandoned)
	}
	if t.copied > 0 {
		console.Printf("%d started a node on an old copy; %d ended early, after harm that the guarantee allows\n",
			t.copied, t.excused)
	}
}

// printFailures lists the seeds that break each clause, and describes the first.
func (t *soakTally) printFailures(seeds int) {
	console.Printf("%d of %d seeds failed\n", t.failed, seeds)
	for _, clause := range slices.Sorted(maps.Keys(t.failures)) {
		failed := slices.Sorted(maps.Keys(t.failures[clause]))
		symptom, _, _ := strings.Cut(t.failures[clause][failed[0]].Error(), "\n")
		console.Printf("\n%s: %s\n  seed %d: %.300s\n", clause, strings.Trim(fmt.Sprint(failed), "[]"), failed[0],
			symptom)
		console.Printf("  reproduce and shrink it with: %s soak --members --first %d --seeds 1\n", console.Program(),
			failed[0])
	}
}
