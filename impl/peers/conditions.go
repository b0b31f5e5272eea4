package main

import (
	"errors"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"time"

	"multipaxos/impl/peers/cluster"
)

// This file gives all systems the same disk, clients, encryption and commit interval.

const (
	maxFsync = 50 * time.Millisecond // beyond it, default timeouts cause elections
	maxPause = time.Second
)

func (o options) checkConditions() error {
	switch {
	case o.Fsync < 0 || o.Fsync > maxFsync:
		return fmt.Errorf("-fsync %v is not between 0 and %v", o.Fsync, maxFsync)
	case o.Pause < 0 || o.Pause > maxPause:
		return fmt.Errorf("-pause %v is not between 0 and %v", o.Pause, maxPause)
	case o.Pause > 0 && slices.Contains(o.ops, "overload"):
		return errors.New("callers under overload do not pause: leave out -pause")
	case o.commit < 0:
		return fmt.Errorf("-commit %d is negative", o.commit)
	case o.TLS && !slices.ContainsFunc(o.systems, takesTLS):
		return errors.New("-tls needs a system other than bare")
	}
	if _, err := exec.LookPath("strace"); err != nil && o.Fsync > 0 {
		return errors.New("-fsync needs Linux and the program strace")
	}
	return nil
}

// takesTLS reports whether a system can run both with and without TLS.
func takesTLS(system string) bool { return system != "bare" }

// withSlowDisk returns a command line that delays each fsync of a command and of its children. The
// kernel filters the system calls, so no other one stops for strace.
func withSlowDisk(delay time.Duration, command ...string) []string {
	if delay == 0 {
		return command
	}
	return append([]string{"strace", "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
		"-e", fmt.Sprint("inject=fsync,fdatasync:delay_exit=", delay.Microseconds())}, command...)
}

// libraryInterval returns this library's commands per commit in its latest trial of a workload, or 0.
// It sizes its own transactions, so the other systems must follow it.
func libraryInterval(rows []cluster.Row, w workload) int {
	for _, r := range slices.Backward(rows) {
		if systemLabel(r) == library && workloadOf(r) == w && r.PerCommit > 0 {
			return int(math.Ceil(r.PerCommit))
		}
	}
	return 0
}

// describeConditions returns what to append to the name of a workload, and to its command line.
func describeConditions(c cluster.Conditions) (text, flags string) {
	if c.Fsync > 0 {
		text += fmt.Sprint(", fsync +", c.Fsync)
		flags += fmt.Sprint(" -fsync ", c.Fsync)
	}
	if c.Pause > 0 {
		text += fmt.Sprint(", pauses of ", c.Pause)
		flags += fmt.Sprint(" -pause ", c.Pause)
	}
	if c.TLS {
		text += ", TLS"
		flags += " -tls"
	}
	return text, flags
}
