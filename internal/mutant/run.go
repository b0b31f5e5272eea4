package mutant

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"multipaxos/internal/system/bounded"
)

// An Outcome is the result of [RunTest].
type Outcome struct {
	Passed, TimedOut bool
	Took, CPU        time.Duration
	Output           []byte // the beginning of standard output and standard error
}

// maxMemory is the memory that a test may take, in KiB.
const maxMemory = 3 << 20

// limited is a shell script that runs its arguments with at most maxMemory, and files of 2 GiB. It
// goes on if the system rejects a limit, as macOS does for the memory: otherwise every mutant would
// count as killed.
var limited = fmt.Sprintf(`ulimit -d %d 2>/dev/null; ulimit -f 4194304 2>/dev/null; exec "$@"`, maxMemory)

// maxOutput is the number of bytes that an Outcome keeps.
const maxOutput = 4 << 20

// RunTest runs a test binary in the directory dir. A mutant may allocate, write or print in an
// endless loop, so all three are limited, and temporary files are removed. A timeout of 0 means
// none. A test that fails or times out is an Outcome; an error means that there is no verdict.
func RunTest(ctx context.Context, test *exec.Cmd, dir string, timeout time.Duration) (Outcome, error) {
	return runTest(ctx, test, dir, timeout, runtime.GOOS)
}

func runTest(ctx context.Context, test *exec.Cmd, dir string, timeout time.Duration, system string) (Outcome, error) {
	mustWatch := system != "linux" // Only Linux applies ulimit -d to the memory that Go maps.
	if _, err := exec.LookPath("ps"); err != nil && mustWatch {
		return Outcome{}, fmt.Errorf("cannot limit the memory of a mutant: %w", err)
	}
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
	if err = cmd.Start(); err == nil && mustWatch {
		err = waitWithinMemory(cmd, &output)
	} else if err == nil {
		err = cmd.Wait()
	}
	o := Outcome{Passed: err == nil, TimedOut: running.Err() != nil, Took: time.Since(start), Output: output.Data}
	if cmd.ProcessState != nil {
		o.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	if _, exited := errors.AsType[*exec.ExitError](err); exited || o.TimedOut {
		err = ctx.Err() // a test that was interrupted has not killed the mutant
	}
	return o, err
}

// waitWithinMemory is cmd.Wait, but kills a process that exceeds maxMemory, and says so in output.
func waitWithinMemory(cmd *exec.Cmd, output io.Writer) error {
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for residentMemory(cmd.Process.Pid) <= maxMemory {
		select {
		case err := <-ended:
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
	_ = cmd.Process.Kill() // It may have exited.
	err := <-ended
	fmt.Fprintf(output, "\nkilled: the test took more than %d GiB of memory\n", maxMemory>>20)
	return err
}

// residentMemory returns the memory of a process in KiB, or 0 if the process has exited.
func residentMemory(pid int) int {
	text, _ := exec.Command("ps", "-o", "rss=", "-p", strconv.Itoa(pid)).Output()
	size, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return size
}
