//go:build unix

package storetest

import (
	"os"
	"syscall"
	"time"
)

// A pauser stops the child process with SIGSTOP, so that its files can be copied as a crash would
// leave them. Each system has a function newPauser, which returns the best kind that it supports.
type pauser interface {
	configure(child *os.ProcAttr)
	requestPause(child *os.Process) // precedes each wait for a pause
	rearm() error                   // precedes each resumption
	close()
}

// An intervalPauser stops the child process at short intervals. A process cannot stop within an
// fsync, so most pauses fall right after one, which is where a transaction ends.
type intervalPauser struct{}

// configure gives the child a process group of its own. If this process dies while the child is
// stopped, the kernel then ends the child.
func (intervalPauser) configure(child *os.ProcAttr) { child.Sys = &syscall.SysProcAttr{Setpgid: true} }

func (intervalPauser) requestPause(child *os.Process) {
	time.Sleep(100 * time.Microsecond)
	_ = child.Signal(syscall.SIGSTOP) // It may have exited.
}

func (intervalPauser) rearm() error { return nil }
func (intervalPauser) close()       {}

// A waitStatus is the part of a status of wait4 that has the same meaning on all systems. It lacks
// Stopped, which on macOS and the BSDs is false for a process that SIGSTOP has stopped.
type waitStatus interface {
	Exited() bool
	Signaled() bool
}

func isPaused(status waitStatus) bool { return !status.Exited() && !status.Signaled() }
