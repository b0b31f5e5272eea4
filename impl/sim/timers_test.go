package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// The right code never waits without a timer, and each kind of timer is missed once it is gone.
func TestLostTimers(t *testing.T) {
	missed := map[string]bool{}
	for seed := range uint64(2) {
		o := options(3, 60, AllFaults())
		o.Alpha = 2 // so that some Commanders wait for their voters
		o.Reads = func(input string) bool { return input == "a" }
		o.NewMachine = func() paxos.Machine { return stateless{} }
		w := newWorld(o, Seeded(seed))
		for w.begin(); !w.verdict.halted && !w.finished(); w.iterate() {
			require.Empty(t, w.lostTimers(), "seed %d, step %d", seed, w.stats.Steps)

			events := w.queue.events
			w.queue.events = nil
			for _, lost := range w.lostTimers() {
				missed[lost.Role+" "+lost.Kind] = true
			}
			w.queue.events = events
		}
		require.Nil(t, w.verdict.violation)
	}
	for _, timer := range []string{
		"Requester Retransmit", "Bootstrap Retransmit", "Scout Retransmit", "Commander Retransmit", "Leader Heartbeat",
		"Replica FollowTimeout", "Replica CatchupTimeout", "Replica CheckpointTimeout", "Replica Retransmit",
		"Replica ElectionTimeout", "Replica GapTimeout", "Replica EarlyRetransmit",
	} {
		assert.Contains(t, missed, timer)
	}
}

// stateless is a state machine for which any input is a read.
type stateless struct{}

func (stateless) Apply(string) string  { return "" }
func (stateless) Snapshot() string     { return "" }
func (stateless) Restore(string) error { return nil }
