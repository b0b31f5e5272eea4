package batch

import (
	"fmt"
	"runtime/debug"
)

// Halt stops this replica because of a local error, such as a failed write to the application's own
// files. Call it from Apply or Begin; it does not return. The command gets no response from this
// replica, and [Machine.Err] wraps err.
func Halt(err error) { panic(halt{err}) }

// halt is the panic value of Halt.
type halt struct{ cause error }

func (h halt) Error() string { return fmt.Sprintf("state machine halted: %v", h.cause) }
func (h halt) Unwrap() error { return h.cause }

// Halts lets the callers of a machine's other methods, such as Read, tell Halt from a panic.
func (halt) Halts() {}

// Err returns why the machine has stopped, or nil: the inner machine called [Halt], its Begin
// panicked, or the log started an unsupported version ([*ErrVersion]). The state of a stopped
// machine does not correspond to a slot. The caller must not store it, send it, or use the output
// of the batch in which it stopped.
func (m *Machine) Err() error { return m.err }

// protect calls a method of the application's state machine, and turns a panic into an error.
func protect(method string, call func() error) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case halt:
			err = reason
		case error:
			err = fmt.Errorf("state machine panicked in %s: %w\n%s", method, reason, debug.Stack())
		default:
			err = fmt.Errorf("state machine panicked in %s: %v\n%s", method, reason, debug.Stack())
		}
	}()
	return call()
}
