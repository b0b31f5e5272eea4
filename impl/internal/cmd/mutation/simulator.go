package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"multipaxos/impl/member/fullsim"
	"multipaxos/internal/mutant"
	"multipaxos/internal/mutant/toggle"
	"multipaxos/internal/system/atomicfile"
)

// The simulator reports most endless loops itself, in virtual time. For the others, a run with a
// mutant may use timeoutFactor times the CPU of the run without it, and at least minTimeout. A run
// that blocks outside the simulator uses no CPU, and is ended after blockedFactor times that.
const blockedFactor = 10

// unmutatedCPU is the CPU time that a run without a mutant may take.
const unmutatedCPU = 10 * time.Minute

// An outcome is the result of one run of the simulator.
type outcome struct {
	Failure string // the violated property, or how the process has ended; "" if the run has passed
	Work    int    // see fullsim.Result.Work
	CPU     time.Duration

	// These are known only for a run without a mutant.
	Reached       []string               `json:",omitempty"` // the mutants that would change it
	Interruptions []fullsim.Interruption `json:",omitempty"`
}

// A toggledSimulator is an executable of the simulator that has all mutants of a sample.
type toggledSimulator struct {
	executable string
	scratch    string
	outcomes   string // the directory for those of this executable
}

// buildSimulator compiles the executable into the directory scratch.
func buildSimulator(ctx context.Context, c config, mutations []mutation, scratch string) (*toggledSimulator, error) {
	overlayFile, err := writeOverlay(c.root, scratch, mutations)
	if err != nil {
		return nil, err
	}

	s := &toggledSimulator{executable: filepath.Join(scratch, "simulate"), scratch: scratch}
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w",
		"-overlay", overlayFile, "-o", s.executable, "./impl/internal/cmd/mutation/simulate")
	build.Dir = c.root
	if output, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling the simulator with all mutants: %w\n%s", err, output)
	}

	code, err := os.ReadFile(s.executable)
	if err != nil {
		return nil, err
	}
	s.outcomes = filepath.Join(c.cache, "simulator-"+digest(string(code))[:16])
	return s, os.MkdirAll(s.outcomes, 0o755)
}

// run returns the outcome of a run with a mutant, or with none if id is "". It makes each run only
// once, and saves the outcome.
func (s *toggledSimulator) run(ctx context.Context, o fullsim.Options, id string, cpu time.Duration) (outcome, error) {
	name := digest(id + " " + o.String())[:24] + ".json"
	saved := filepath.Join(s.outcomes, name)
	if result, err := readOutcome(saved); !errors.Is(err, fs.ErrNotExist) {
		return result, err
	}

	result, err := s.execute(ctx, o, id, cpu, filepath.Join(s.scratch, name))
	if err != nil {
		return result, err
	}
	text, err := json.Marshal(result)
	if err != nil {
		return result, err
	}
	return result, atomicfile.WriteFile(saved, text, 0o644)
}

// execute makes a run in a process of its own, since a mutant may crash it or never return.
func (s *toggledSimulator) execute(ctx context.Context, o fullsim.Options, id string, cpu time.Duration,
	report string) (outcome, error) {
	script := fmt.Sprintf(`ulimit -t %.0f; exec "$@"`, cpu.Seconds())
	cmd := exec.Command("sh", "-c", script, "sh", s.executable, o.String(), report)
	cmd.Env = append(os.Environ(), toggle.Variable+"="+id, "GOMAXPROCS=1")
	process, err := mutant.RunTest(ctx, cmd, s.scratch, blockedFactor*cpu)
	defer os.Remove(report)

	var result outcome
	switch {
	case err != nil:
	case process.Passed:
		result, err = readOutcome(report)
	case process.TimedOut || process.CPU > cpu/2: // on a busy machine, the limit may strike well before cpu
		result.Failure = "a hang"
	case crashLine.Match(process.Output):
		result.Failure = "a crash"
	default: // for example, the process was killed from outside
		err = fmt.Errorf("the run of seed %d has ended without a verdict: %.500s", o.Seed, process.Output)
	}
	result.CPU = process.CPU
	return result, err
}

var crashLine = regexp.MustCompile(`(?m)^(panic|fatal error): `)

func readOutcome(path string) (result outcome, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return result, err
	}
	if err := json.Unmarshal(text, &result); err != nil {
		return result, fmt.Errorf("%s: %w", path, err)
	}
	return result, nil
}
