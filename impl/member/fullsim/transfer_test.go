package fullsim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// The sender of a snapshot stops hearing the receiver, but is still heard. The receiver must turn to
// another member in time. Random faults seldom begin in one particular step of a transfer.
func TestReceiverLeavesASenderThatCannotHearIt(t *testing.T) {
	for _, step := range []struct {
		kind   peermsg.Kind
		count  int
		isLost bool
	}{{"SnapshotOffer", 1, true}, {"SnapshotOffer", 1, false}, {"Chunk", 1, true}, {"Chunk", 3, false}} {
		for _, stores := range [][]paxos.Address{nil, {1, 2, 3}} {
			t.Run(fmt.Sprint(step, stores), func(t *testing.T) {
				o := Options{Commands: 20, Sustain: 500 * ms, Patient: true, Pool: 4, State: 1_100_000, Stores: stores,
					CheckpointBytes: 1, Window: 1, Faults: []Fault{
						{At: 2 * time.Second, Kind: plan.Kill, Node: 3, For: 2 * time.Second},
						{At: 9 * time.Second, Kind: plan.Backup, Node: 2}, // keeps the clients calling
					}}
				var seen int
				isStep := func(p peermsg.Part) bool { return p.Message != nil && p.Message.Kind() == step.kind }
				_, err := run(o, func(w *env.World) {
					w.On.Sent.Do(func(f env.Frame) {
						if w.Now < 4*time.Second || f.To != 3 || !slices.ContainsFunc(f.Parts, isStep) {
							return
						}
						if seen++; seen == step.count {
							stopHearing(w, f.From.Node, f.To, step.isLost)
						}
					})
				})
				require.NoError(t, err)
				require.GreaterOrEqual(t, seen, step.count)
			})
		}
	}
}

// stopHearing cuts the link from a peer for longer than any call may take. If losesFrame is true, the
// frame that n is sending is lost too, without its knowledge.
func stopHearing(w *env.World, n *env.Node, peer paxos.Address, losesFrame bool) {
	n.CutFrom[peer]++
	if losesFrame {
		n.HoldUpFrames()
	}
	w.Go(func() {
		n.HoldUpFrames()() // replaces the held frames by none
		w.Disturb(15 * time.Second)
		n.CutFrom[peer]--
	})
}
