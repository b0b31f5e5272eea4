package main

import (
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"
)

// Pebble does not return the error of a commit. It passes it to Logger.Fatalf, which must not
// return, and which by default ends the process. This file gives that error back to the caller, so
// that only the member stops, with ErrDisk.

// A commitError carries the error from the logger to commit, which is further up the same stack.
type commitError struct{ error }

type logger struct{ pebble.Logger }

// Fatalf leaves all other failures to end the process, because Pebble meets those in goroutines of
// its own, or while it holds locks.
func (l logger) Fatalf(format string, args ...any) {
	if strings.HasPrefix(format, "pebble: fatal commit error") {
		panic(commitError{fmt.Errorf(strings.Replace(format, "%v", "%w", 1), args...)})
	}
	l.Logger.Fatalf(format, args...)
}

// commit makes a batch durable. After an error, the database may only be closed.
func commit(tx *pebble.Batch) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case commitError:
			err = reason.error
		default:
			panic(reason)
		}
	}()
	return tx.Commit(pebble.Sync)
}
