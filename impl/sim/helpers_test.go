package sim

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

var scale = flag.Int("scale", 1, "factor for the number of seeds in the randomized tests")

// subtest runs a subtest, and prints the command that reproduces it if it fails.
func subtest(t *testing.T, name string, f func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("run it again: go test ./impl/sim -run '^%s$'%s",
					strings.ReplaceAll(t.Name(), "/", "$/^"), ownFlags())
			}
		})
		f(t)
	})
}

// ownFlags returns the flags that decide what a test runs.
func ownFlags() (text string) {
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			text += fmt.Sprintf(" -%s=%v", f.Name, f.Value)
		}
	})
	if text != "" {
		text = " -args" + text
	}
	if testenv.AtLeast(testenv.CI) {
		text = " -short=false" + text
	}
	return text
}

// nopObserver is an Observer that ignores everything. Other observers embed it.
type nopObserver struct{}

func (nopObserver) Call(time.Duration, paxos.NodeID, paxos.ClientID, uint64, string) {}
func (nopObserver) Retry(time.Duration, paxos.NodeID, paxos.ClientID, uint64)        {}
func (nopObserver) Return(time.Duration, paxos.NodeID, paxos.Answer)                 {}
func (nopObserver) Abandon(time.Duration, paxos.ClientID, uint64)                    {}
func (nopObserver) Decided(time.Duration, paxos.Slot, paxos.Proposal)                {}
func (nopObserver) Note(time.Duration, paxos.NodeID, string, string)                 {}
