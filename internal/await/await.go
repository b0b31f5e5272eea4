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

// patience is Limit, except in this package's tests.
var patience = Limit

func over(what string) string {
	return fmt.Sprintf("want %s within %v, found otherwise", what, patience)
}

// Until waits until a condition holds.
func Until(t testing.TB, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(over(what))
		}
	}
}

// Next waits for the next value of a channel. A closed channel gives zero.
func Next[T any](t testing.TB, what string, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		t.Fatal(over(what))
	}
	return value
}

// Give sends a value to a channel, and waits until it is taken.
func Give[T any](t testing.TB, what string, to chan<- T, value T) {
	t.Helper()
	select {
	case to <- value:
	case <-time.After(patience):
		t.Fatal(over("somebody to take " + what))
	}
}

// Answer returns a context that expires at the limit.
func Answer(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeoutCause(t.Context(), patience, fmt.Errorf("%s", over("an answer")))
	t.Cleanup(cancel)
	return ctx
}
