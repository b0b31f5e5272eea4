package proof

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	"multipaxos/checker/host"
)

// solver is a working z3.
type solver struct {
	path    string
	version string
}

// findSolver locates z3, installing it if possible. The error is a *[host.MissingToolError].
func findSolver(ctx context.Context, machine host.Machine) (solver, error) {
	path, err := machine.Command(ctx, "z3", "z3", "z3 4.8.12 or newer")
	if err != nil {
		return solver{}, err
	}
	out, err := exec.CommandContext(ctx, path, "--version").CombinedOutput()
	if ctx.Err() != nil {
		return solver{}, context.Cause(ctx)
	}
	fields := strings.Fields(string(out))
	if err != nil || len(fields) < 3 || fields[0] != "Z3" || fields[1] != "version" {
		hint := "--version: " + unexpectedOutput(host.LastLine(out), err)
		return solver{}, &host.MissingToolError{Tool: path, Hint: hint}
	}
	return solver{path: path, version: fields[2]}, nil
}

// resourceLimit bounds the work of z3 on one obligation. Unlike a timeout, it does not depend on
// the speed or the load of the machine. It is about ten times what the hardest obligation needs
// with z3 4.8.12, as "z3 -st" reports it (rlimit-count), which leaves room for other versions.
const resourceLimit = 30_000_000

// outputLimit exceeds the size of any answer.
const outputLimit = 4 << 20

// ask runs z3 on a file, and returns its answer, with the values if the file asks for them.
func (s solver) ask(ctx context.Context, file string, timeout time.Duration) (Answer, string, error) {
	// z3 has a timeout of its own; the context ends a z3 that ignores it.
	ctx, cancel := context.WithTimeout(ctx, timeout+min(timeout/2, time.Second))
	defer cancel()
	out, err := s.run(ctx, file, timeout)
	if ctx.Err() == context.DeadlineExceeded {
		return Timeout, "", nil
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
	case Unknown, Timeout:
		return answer, "", nil
	}
	return "", "", errors.New("z3: " + unexpectedOutput(out, err))
}

// run returns z3's output for a file. The timeout applies to each query in it.
func (s solver) run(ctx context.Context, file string, timeout time.Duration) (string, error) {
	cmd := exec.CommandContext(ctx, s.path, "-smt2", fmt.Sprintf("-t:%d", timeout.Milliseconds()),
		fmt.Sprintf("rlimit=%d", resourceLimit), file)
	out := &limitedBuffer{}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	return out.String(), err
}

// acceptUnsat accepts an unsat that is followed by nothing, or only by z3's complaint that there is
// no model to print.
func acceptUnsat(answer Answer, rest string, err error) (Answer, string, error) {
	complaint := strings.TrimSpace(rest)
	noValues := strings.Contains(complaint, "model is not available") && !strings.Contains(complaint, "\n")
	if complaint == "" && err == nil || noValues {
		return answer, "", nil
	}
	return "", "", errors.New("z3: " + unexpectedOutput(string(answer)+" "+complaint, err))
}

// unexpectedOutput describes what z3 printed and, if it failed, how it exited.
func unexpectedOutput(out string, err error) string {
	text := fmt.Sprintf("unexpected output %q", shorten(out))
	if err != nil {
		text += fmt.Sprintf(" (%v)", err)
	}
	return text
}

func shorten(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > 200 {
		return s[:200] + "…"
	}
	return s
}

// A limitedBuffer fails once it would exceed outputLimit bytes.
type limitedBuffer struct{ bytes.Buffer }

func (l *limitedBuffer) Write(b []byte) (int, error) {
	if l.Len()+len(b) > outputLimit {
		return 0, io.ErrShortWrite
	}
	return l.Buffer.Write(b)
}
