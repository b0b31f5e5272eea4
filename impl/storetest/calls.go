//go:build unix

package storetest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file calls a store as a member does, and compares what it holds with a commit.

// A commit is a state to which a store must be able to return.
type commit struct{ mark, snapshot string }

// versioned is what a store has of batch.Versioned.
type versioned interface {
	Versions() (lowest, highest uint64)
	Begin(version uint64)
}

type reader interface {
	Read(query string) (output string)
}

// openNew opens a store in an empty directory, in its lowest version or a later one.
func openNew(open func(string) (member.Store, error), dir string, version uint64) (member.Store, error) {
	s, err := open(dir)
	if err != nil {
		return nil, fmt.Errorf("opening the store: %w", err)
	}
	if v, ok := s.(versioned); ok {
		lowest, _ := v.Versions()
		v.Begin(lowest)
		if version > lowest {
			v.Begin(version)
		}
	}
	return s, nil
}

// reopen opens a store whose data has reached a version.
func reopen(open func(string) (member.Store, error), dir string, version uint64) (member.Store, error) {
	s, err := open(dir)
	if err != nil {
		return nil, fmt.Errorf("opening the store: %w", err)
	}
	if v, ok := s.(versioned); ok {
		v.Begin(version)
	}
	return s, nil
}

// haltType is the type of the value with which member.Halt panics.
var haltType = func() (t reflect.Type) {
	defer func() { t = reflect.TypeOf(recover()) }()
	member.Halt(nil)
	return nil
}()

// apply executes a command. As in a member, a panic is an output on which all replicas must agree.
func apply(m interface{ Apply(string) string }, input string) (output string, err error) {
	defer func() {
		switch reason := recover(); {
		case reflect.TypeOf(reason) == haltType:
			err = fmt.Errorf("Apply(%.80q): %v; Halt is only for a failure of the database, "+
				"so return an output for an invalid command", input, reason)
		case reason != nil:
			output = paxos.MachineFailed
		}
	}()
	return m.Apply(input), nil
}

// expectOutput applies a command that has returned want in the reference.
func expectOutput(m interface{ Apply(string) string }, input, want string) error {
	got, err := apply(m, input)
	if err == nil && got != want {
		err = fmt.Errorf("Apply(%.80q) returns %.80q, but %.80q in the reference", input, got, want)
	}
	return err
}

// snapshotOf returns the snapshot of a store's last commit.
func snapshotOf(s member.Store) (string, error) {
	v, err := s.View()
	if err != nil {
		return "", fmt.Errorf("opening a View: %w", err)
	}
	return readAndClose(v)
}

// readAndClose writes a view twice, as a backup does.
func readAndClose(v batch.View) (string, error) {
	var first, second strings.Builder
	writeErr := cmp.Or(v.WriteSnapshot(&first), v.WriteSnapshot(&second))
	closeErr := v.Close()
	switch {
	case writeErr != nil:
		return "", fmt.Errorf("WriteSnapshot: %w", writeErr)
	case closeErr != nil:
		return "", fmt.Errorf("closing a View: %w", closeErr)
	case first.String() != second.String():
		return "", fmt.Errorf("a View writes two different snapshots: %s", difference(second.String(), first.String()))
	}
	return first.String(), nil
}

// expectCommit checks a store to which nothing has been applied since that commit.
func expectCommit(s member.Store, want commit) error {
	if err := expectMark(s, want.mark); err != nil {
		return err
	}
	got, err := snapshotOf(s)
	if err == nil && got != want.snapshot {
		err = fmt.Errorf("the snapshot is not the reference's at the last Commit: %s", difference(got, want.snapshot))
	}
	return err
}

func expectMark(s member.Store, want string) error {
	got, err := s.Mark()
	if err != nil {
		return fmt.Errorf("reading the mark: %w", err)
	}
	if got != want {
		return fmt.Errorf("the mark is not that of the last Commit: %s", difference(got, want))
	}
	return nil
}

// difference shows the first place at which two strings differ.
func difference(got, want string) string {
	const before, width = 16, 48
	same := 0
	for same < min(len(got), len(want)) && got[same] == want[same] {
		same++
	}
	from := max(0, same-before)
	return fmt.Sprintf("from byte %d, got %.*q of %d bytes, want %.*q of %d",
		from, width, got[from:], len(got), width, want[from:], len(want))
}

var errInterrupted = errors.New("interrupted by storetest")

// An interruptedWriter accepts a number of bytes, and then fails.
type interruptedWriter struct{ left int }

func (w *interruptedWriter) Write(p []byte) (int, error) {
	n := min(len(p), w.left)
	w.left -= n
	if n < len(p) {
		return n, errInterrupted
	}
	return n, nil
}

// writeDuring returns the snapshot that a view writes if it is held up in its first write while
// meanwhile runs.
func writeDuring(v batch.View, meanwhile func() error) (string, error) {
	r, w := io.Pipe()
	go func() {
		defer func() {
			if reason := recover(); reason != nil {
				w.CloseWithError(fmt.Errorf("panic: %v", reason))
			}
		}()
		w.CloseWithError(v.WriteSnapshot(w))
	}()

	var snapshot strings.Builder
	_, _ = io.CopyN(&snapshot, r, 1) // The next read returns the same error.
	err := meanwhile()
	if _, writeErr := io.Copy(&snapshot, r); err == nil && writeErr != nil {
		err = fmt.Errorf("WriteSnapshot: %w", writeErr)
	}
	return snapshot.String(), err
}
