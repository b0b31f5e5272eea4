//go:build unix && !linux

package storetest

import (
	"os"
	"syscall"
	"time"
)

// A pauser stops the child process at short intervals. A process cannot stop within an fsync, so
// most pauses fall right after one, which is where a transaction ends.
type pauser struct{}

func newPauser(script) (*pauser, error) { return &pauser{}, nil }

// configure gives the child a process group of its own. If this process dies while the child is
// stopped, the kernel then ends the child.
func (*pauser) configure(child *os.ProcAttr) { child.Sys = &syscall.SysProcAttr{Setpgid: true} }

func (*pauser) requestPause(child *os.Process) {
	time.Sleep(100 * time.Microsecond)
	_ = child.Signal(syscall.SIGSTOP) // It may have exited.
}

func (*pauser) rearm() error { return nil }
func (*pauser) close()       {}
func acceptPauses() error    { return nil }
