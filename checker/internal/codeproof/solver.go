package codeproof

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/internal/system/install"
)

// cacheVariable names the directory in which answers are cached. It is the one for TLC's results.
const cacheVariable = "TLC_RESULTS"

// A solver is a working z3 that remembers its answers.
type solver struct {
	coreproof.Z3
	cache   string        // a directory, or "" for no cache
	timeout time.Duration // ends a z3 that ignores its resource limit
	cached  atomic.Int64  // scripts that were answered by an earlier run
	asked   sync.Map      // the entries of this run, which may have a script twice
}

// findSolver locates z3, and installs it if that is possible.
func findSolver(ctx context.Context, log io.Writer) (*solver, error) {
	z3, err := coreproof.FindZ3(ctx, install.ThisMachine("proof", log))
	return &solver{Z3: z3, cache: os.Getenv(cacheVariable), timeout: coreproof.DefaultTimeout}, err
}

// run returns the lines that z3 prints for a script, up to the first for which stop is true.
func (s *solver) run(ctx context.Context, script string, stop func(line string) bool) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var lines []string
	var rejected string
	stopped := false
	_, err := s.Run(ctx, coreproof.Query{Args: []string{"-in"}, Input: script, Stop: func(line string) bool {
		if strings.HasPrefix(line, "(error") && !strings.Contains(line, "is not available") {
			rejected = line
		}
		lines = append(lines, line)
		stopped = rejected != "" || stop(line)
		return stopped
	}})
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case rejected != "":
		return nil, fmt.Errorf("z3 rejected a query: %s", rejected)
	case stopped:
		return lines, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case exited && exit.ExitCode() == 1: // z3 was asked for a model that it lacks
		return lines, nil
	case err != nil:
		return lines, fmt.Errorf("z3: %w", err)
	}
	return lines, nil
}

// answers has one process answer a script with n queries. It stops after the first answer that is
// not the wanted one. If z3 crashes, the error comes with the answers before the unfinished query.
//
// The cache records only that a script got the wanted answer throughout. Any other result is
// computed again, because a z3 that is interrupted answers unknown.
func (s *solver) answers(ctx context.Context, script string, n int, want coreproof.Answer) ([]coreproof.Answer, error) {
	entry := filepath.Join(s.cache, fmt.Sprintf("%x.%s", sha256.Sum256([]byte(s.Version+"\n"+script)), want))
	_, isRepeated := s.asked.LoadOrStore(entry, true)
	if _, err := os.Stat(entry); s.cache != "" && err == nil {
		if !isRepeated {
			s.cached.Add(1)
		}
		return slices.Repeat([]coreproof.Answer{want}, n), nil
	}

	lines, err := s.run(ctx, script, func(line string) bool { return line != string(want) })
	if err != nil {
		return slices.Repeat([]coreproof.Answer{want}, min(len(lines), n-1)), err
	}
	var list []coreproof.Answer
	for _, line := range lines {
		answer := coreproof.Answer(line)
		if answer != coreproof.Sat && answer != coreproof.Unsat && answer != coreproof.Unknown {
			return nil, fmt.Errorf("z3: unexpected output %q", line)
		}
		list = append(list, answer)
		if answer != want && len(list) <= n {
			return list, nil
		}
	}
	if len(list) != n {
		return nil, fmt.Errorf("z3 gave %d answers to %d queries", len(list), n)
	}

	if s.cache != "" && os.MkdirAll(s.cache, 0o755) == nil {
		_ = os.WriteFile(entry, nil, 0o644) // The cache only saves time.
	}
	return list, nil
}
