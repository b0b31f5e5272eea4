package netns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// A Namespace is a network namespace without a name. One thread of this process lives in it, and
// creates its sockets and processes. The kernel removes the namespace, with its devices and rules,
// once that thread and those are gone, so not even a killed program leaves one behind.
type Namespace struct {
	thread int // the thread's ID, by which ip(8) finds the namespace
	calls  chan func()
	closed chan struct{}
}

var errClosed = errors.New("network namespace is closed")

func newNamespace() (*Namespace, error) {
	ns := &Namespace{calls: make(chan func()), closed: make(chan struct{})}
	entered := make(chan error)
	go ns.serve(entered)
	if err := <-entered; err != nil {
		return nil, err
	}
	return ns, nil
}

// serve moves a thread into a new namespace, and runs calls on it until the namespace is closed.
func (ns *Namespace) serve(entered chan<- error) {
	// The thread stays locked, so it ends with this goroutine and never runs another one.
	runtime.LockOSThread()

	// The main thread cannot end, and it stands for the whole process in /proc. Occupying it
	// forces the next attempt onto another thread.
	if threadID() == os.Getpid() {
		defer runtime.UnlockOSThread()
		result := make(chan error)
		go ns.serve(result)
		entered <- <-result
		return
	}

	ns.thread = threadID()
	err := unshareNetwork()
	entered <- err
	if err != nil {
		return
	}

	for {
		select {
		case call := <-ns.calls:
			call()
		case <-ns.closed:
			return
		}
	}
}

// Do calls f in the namespace. Goroutines that f starts are outside of it, and other uses of the
// namespace wait meanwhile.
func (ns *Namespace) Do(f func() error) error {
	result := make(chan error, 1)
	select {
	case ns.calls <- func() { result <- f() }:
		return <-result
	case <-ns.closed:
		return errClosed
	}
}

// Start starts a command in the namespace.
func (ns *Namespace) Start(cmd *exec.Cmd) error { return ns.Do(cmd.Start) }

// run runs a program in the namespace, and returns its output.
func (ns *Namespace) run(ctx context.Context, input, program string, args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr
	if err := ns.Start(cmd); err != nil {
		return nil, err
	}
	if err := cmd.Wait(); err != nil {
		reason, _, _ := strings.Cut(stderr.String(), "\n")
		return nil, fmt.Errorf("%s: %w: %s", program, err, reason)
	}
	return stdout.Bytes(), nil
}
