// Package subprocess exchanges lines with a child process that cannot be trusted to behave: it may
// exit, hang, or write without end.
package subprocess

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"multipaxos/internal/system/bounded"
)

const (
	// maxLine is the length of the longest line that a child may write.
	maxLine = 1 << 20
	// maxOutput is the number of bytes that a child may write in one response.
	maxOutput = 16 << 20

	stderrTail = 2 << 10     // stderrTail is how much of the standard error is kept for reports.
	exitGrace  = time.Second // exitGrace is how long a child that closed its output has to exit.
)

var (
	// ErrTimeout means that the child did not finish a response in time.
	ErrTimeout = errors.New("did not respond")
	// ErrInterrupted means that the context ended an exchange.
	ErrInterrupted = errors.New("was interrupted")
)

// A Command describes a child.
type Command struct {
	Args []string // Args holds the program and its arguments.
	Dir  string
	Env  []string // Env is added to the environment.
	// Private makes the child respond on file descriptor 3. Its standard output then counts as
	// standard error. This needs Unix.
	Private bool
}

// A Process is a running child. It is not safe for concurrent use.
type Process struct {
	cmd           *exec.Cmd
	stdin, stdout *os.File
	reader        *bufio.Reader
	stderr        bounded.Tail
	exited        chan struct{}
	err           error // err is the failure that ended the process.
}

// Start starts a command. On Unix, the child leads a process group, and its whole group ends with
// it. On Linux, it is also killed if this process is.
func Start(c Command) (*Process, error) {
	childIn, stdin, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer closeAll(childIn)
	stdout, childOut, err := os.Pipe()
	if err != nil {
		closeAll(stdin)
		return nil, err
	}
	defer closeAll(childOut)
	p := &Process{cmd: exec.Command(c.Args[0], c.Args[1:]...), stdin: stdin, stdout: stdout,
		reader: bufio.NewReaderSize(stdout, maxLine), stderr: bounded.Tail{Limit: stderrTail},
		exited: make(chan struct{})}
	p.cmd.Dir, p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = c.Dir, childIn, childOut, &p.stderr
	if p.cmd.Env = append(p.cmd.Environ(), c.Env...); c.Private {
		p.cmd.Stdout, p.cmd.ExtraFiles = &p.stderr, []*os.File{childOut}
	}
	p.cmd.WaitDelay = exitGrace // A grandchild may hold the standard error open.
	isolate(p.cmd)
	started := make(chan error)
	go func() {
		defer close(p.exited)
		runtime.LockOSThread() // Linux kills the child when the thread that started it ends.
		defer runtime.UnlockOSThread()
		err := p.cmd.Start()
		if started <- err; err == nil {
			_ = p.cmd.Wait()
			kill(p.cmd) // The child may have left processes behind.
		}
	}()
	if err := <-started; err != nil {
		closeAll(stdin, stdout)
		return nil, err
	}
	return p, nil
}

func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close()
	}
}

// Close kills the child and waits for it. It may be called more than once.
func (p *Process) Close() {
	p.interrupt()
	<-p.exited
}

// interrupt kills the child, and unblocks a pending read or write.
func (p *Process) interrupt() {
	select {
	case <-p.exited:
	default:
		kill(p.cmd)
	}
	closeAll(p.stdin, p.stdout)
}

// Exchange writes input to the child, and reads the given number of responses. It passes each line
// that is not blank to handle, which reports whether the line completes a response. The timeout
// applies to each response.
//
// After an error the child is dead, and further calls return the same error. The error is a
// predicate of the child, such as "exited with status 1", followed by the end of its standard
// error.
func (p *Process) Exchange(ctx context.Context, timeout time.Duration, input string, responses int,
	handle func(line []byte) (complete bool, err error)) error {
	if p.err != nil {
		return p.err
	}
	defer context.AfterFunc(ctx, p.interrupt)()
	var late atomic.Bool
	timer := time.AfterFunc(timeout, func() { late.Store(true); p.interrupt() })
	written := make(chan struct{})
	go func() { // The child may answer before it has read everything, and both pipes are finite.
		defer close(written)
		_, _ = p.stdin.WriteString(input) // If this fails, reading fails too and explains more.
	}()
	var err error
	for ; responses > 0 && err == nil; responses-- {
		if err = p.read(handle); err == nil {
			timer.Reset(timeout)
		}
	}
	if rest, _ := p.reader.Peek(p.reader.Buffered()); err == nil && len(bytes.TrimSpace(rest)) > 0 {
		err = errors.New("kept writing after the end of its response")
	}
	if err == nil {
		<-written
	}
	switch inTime := timer.Stop(); {
	case ctx.Err() != nil:
		err = ErrInterrupted
	case !inTime || late.Load():
		err = fmt.Errorf("%w within %v", ErrTimeout, timeout)
	case err == nil:
		return nil
	}
	p.Close()
	p.err = err
	if stderr := printable(p.stderr.String()); stderr != "" {
		p.err = fmt.Errorf("%w; its standard error ends with:\n%s", err, stderr)
	}
	return p.err
}

// read reads one response.
func (p *Process) read(handle func(line []byte) (bool, error)) error {
	for total := 0; total <= maxOutput; {
		line, err := p.reader.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			return fmt.Errorf("wrote a line of more than %d bytes", maxLine)
		} else if err != nil {
			return p.explainEOF()
		}
		total += len(line)
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		if complete, err := handle(line); complete || err != nil {
			return err
		}
	}
	return fmt.Errorf("wrote more than %d bytes in one response", maxOutput)
}

func (p *Process) explainEOF() error {
	select {
	case <-p.exited:
		return fmt.Errorf("ended unexpectedly (%v)", p.cmd.ProcessState)
	case <-time.After(2 * exitGrace):
		return errors.New("closed its standard output")
	}
}

// printable returns the text without control characters, except for line breaks and tabs.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, strings.TrimSpace(text))
}
