// Package await lets tests wait for a condition. If a generous limit expires, the test fails and
// says what it was waiting for.
package await

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// Limit is how long a test waits for one event, even on a busy machine.
const Limit = 2 * time.Minute

// timeout is Limit, except in this package's tests.
var timeout = Limit

func timedOut(what string) string {
	return fmt.Sprintf("timed out after %v waiting for %s", timeout, what)
}

// Until waits until a condition holds.
func Until(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(timeout); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(timedOut(what))
		}
	}
}

// Receive waits for the next value of a channel. A closed channel yields the zero value.
func Receive[T any](t testing.TB, what string, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(timeout):
		t.Fatal(timedOut(what))
	}
	return value
}

// Send sends a value to a channel, and waits until it is received.
func Send[T any](t testing.TB, what string, to chan<- T, value T) {
	t.Helper()
	select {
	case to <- value:
	case <-time.After(timeout):
		t.Fatal(timedOut("a receiver of " + what))
	}
}

// Context returns a context that expires at the limit.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeoutCause(t.Context(), timeout, fmt.Errorf("%s", timedOut("a response")))
	t.Cleanup(cancel)
	return ctx
}
