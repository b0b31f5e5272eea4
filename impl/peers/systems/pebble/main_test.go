package main

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"multipaxos/impl/storetest"
)

// A store that skipped a duty would be faster than it should be.
func TestStore(t *testing.T) {
	storetest.Check(t, storetest.Options{
		Open:    open,
		Command: func(r *rand.Rand) string { return fmt.Sprintf("%03d%d", r.IntN(1000), r.Int()) },
		Steps:   50,
	})
}
