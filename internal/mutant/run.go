package mutant

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"time"

	"multipaxos/internal/system/bounded"
)

// An Outcome is the result of [RunTest].
type Outcome struct {
	Passed, TimedOut bool
	Took, CPU        time.Duration
	Output           []byte // the beginning of standard output and standard error
}

// limited is a shell script that runs its arguments with at most 3 GiB of memory and files of 2
// GiB.
const limited = `ulimit -d 3145728; ulimit -f 4194304; exec "$@"`

// maxOutput is the number of bytes that an Outcome keeps.
const maxOutput = 4 << 20

// RunTest runs a test binary in the directory dir. A mutant may allocate, write or print in an
// endless loop, so all three are limited, and temporary files are removed. A timeout of 0 means
// none. A test that fails or times out is an Outcome; an error means that there is no verdict.
func RunTest(ctx context.Context, test *exec.Cmd, dir string, timeout time.Duration) (Outcome, error) {
	tmp, err := os.MkdirTemp("", "mutant-")
	if err != nil {
		return Outcome{}, err
	}
	defer os.RemoveAll(tmp)
	running := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		running, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	output := bounded.Head{Limit: maxOutput}
	cmd := exec.CommandContext(running, "sh", append([]string{"-c", limited, "sh"}, test.Args...)...)
	cmd.Dir, cmd.WaitDelay = dir, time.Second
	cmd.Env = append(test.Environ(), "TMPDIR="+tmp, "GOMEMLIMIT=1GiB")
	cmd.Stdout, cmd.Stderr = &output, &output
	start := time.Now()
	err = cmd.Run()
	o := Outcome{Passed: err == nil, TimedOut: running.Err() != nil, Took: time.Since(start), Output: output.Data}
	if cmd.ProcessState != nil {
		o.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	if _, exited := errors.AsType[*exec.ExitError](err); exited || o.TimedOut {
		err = ctx.Err() // a test that was interrupted has not killed the mutant
	}
	return o, err
}
