package servicetest

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// bubble runs f on a fake clock. It does not use the user's test, which may be a testing.F, or may
// have ended: see worker.
func bubble(f func()) {
	returned := false
	defer func() {
		if returned {
			_ = recover() // synctest objects to a goroutine that a machine leaves behind, but no rule does
		}
	}()
	synctest.Test(new(testing.T), func(*testing.T) {
		f()
		returned = true
	})
}

var (
	createdBy = regexp.MustCompile(`(?m)^created by (\S+)`)

	// No state machine hands work to a goroutine of these packages.
	knownCreators = []string{"testing.", "testing/", "runtime.", "runtime/", "internal/", "iter.", "os/signal.",
		"multipaxos/"}
)

// backgroundGoroutine returns the creator of a goroutine to which a state machine might hand work, as
// to a pool, or "". Go would end the process if that goroutine used a channel from within a bubble.
func backgroundGoroutine() string {
	stacks := make([]byte, 64<<10)
	for runtime.Stack(stacks, true) == len(stacks) {
		stacks = make([]byte, 2*len(stacks))
	}
	_, others, _ := strings.Cut(string(stacks), "\n\n")
	for _, match := range createdBy.FindAllStringSubmatch(others, -1) {
		if !slices.ContainsFunc(knownCreators, func(known string) bool { return strings.HasPrefix(match[1], known) }) {
			return match[1]
		}
	}
	return ""
}
