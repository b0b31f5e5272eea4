package coreproof

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// solver is a working z3, with the resource limit for each of its queries.
type solver struct {
	Z3
	limit int
}

// attempts bound the work of z3 on one obligation. The largest limit is about ten times what the
// hardest obligation needs with z3 4.8.12, as "z3 -st" reports it (rlimit-count).
var attempts = Attempts(30_000_000)

// ask runs z3 on a file, and returns its answer, with the values if the file asks for them.
func (s solver) ask(ctx context.Context, file string, timeout time.Duration) (Answer, string, error) {
	// z3 has a timeout of its own; the context ends a z3 that ignores it.
	ctx, cancel := context.WithTimeout(ctx, timeout+min(timeout/2, time.Second))
	defer cancel()
	out, err := s.run(ctx, file, timeout)
	if ctx.Err() == context.DeadlineExceeded {
		return timedOut, "", nil
	}
	if ctx.Err() != nil {
		return "", "", context.Cause(ctx)
	}
	first, rest, _ := strings.Cut(out, "\n")
	switch answer := Answer(strings.TrimSpace(first)); answer {
	case Unsat:
		return acceptUnsat(answer, rest, err)
	case Sat:
		if err == nil && !strings.HasPrefix(rest, "(error") {
			return Sat, rest, nil
		}
	case Unknown, timedOut:
		return answer, "", nil
	}
	return "", "", errors.New("z3: " + unexpected(out, err))
}

// run returns z3's output for a file. The timeout applies to each query in it.
func (s solver) run(ctx context.Context, file string, timeout time.Duration) (string, error) {
	args := []string{"-smt2", fmt.Sprintf("-t:%d", timeout.Milliseconds()), fmt.Sprintf("rlimit=%d", s.limit), file}
	return s.Run(ctx, Query{Args: args, Stderr: true})
}

// acceptUnsat accepts an unsat that is followed by nothing, or only by z3's complaint that there is
// no model to print.
func acceptUnsat(answer Answer, rest string, err error) (Answer, string, error) {
	complaint := strings.TrimSpace(rest)
	noValues := strings.Contains(complaint, "model is not available") && !strings.Contains(complaint, "\n")
	if complaint == "" && err == nil || noValues {
		return answer, "", nil
	}
	return "", "", errors.New("z3: " + unexpected(string(answer)+" "+complaint, err))
}
