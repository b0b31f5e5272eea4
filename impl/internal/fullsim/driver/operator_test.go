package driver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/oracle"
	"multipaxos/impl/internal/fullsim/plan"
)

// The workload must not block its own run, because that would be blamed on the server.

// play runs a script in a new cluster, and requires it to end. It ignores the oracles, which know
// nothing of the script's faults.
func play(t *testing.T, options plan.Options, script func(*env.World, *operator)) {
	w := env.New(plan.WithDefaults(options))
	defer w.End()
	w.On.Panicked.Do(func(reason string) { t.Error(reason) })
	o := Start(w, oracle.New(w)).operator
	p := w.Go(func() {
		w.WaitFor(w.Stable)
		w.Wait(5 * time.Second) // until the states are confirmed
		script(w, o)
	})
	for !p.Dead && w.Now < time.Minute {
		w.Step()
	}
	require.True(t, p.Dead, "the script hangs: %s", w.Describe())
}

// The operator repeats a removal that has timed out, so it must begin none that needs the
// quarantined member.
func TestRotationEndsBesideAQuarantinedMember(t *testing.T) {
	var rotations int
	play(t, plan.Options{CompareEvery: time.Second}, func(w *env.World, o *operator) {
		n := w.Node(3)
		n.MachineFaults, w.DivergedDisk = env.MachineFaults{Diverge: true}, n.Disk
		_ = w.Node(1).Call("Invoke", env.Never, invoking(o.check.History.NewCommand("c", "").Input()))
		w.WaitFor(n.Disk.StoresQuarantine)
		w.On.CallBegan.Do(func(c *env.Call) {
			if c.Method == "Remove" && w.Node(1).Held > 0 {
				t.Error("the operator begins a removal that cannot succeed")
			}
		})
		o.rotate(w.Node(1))
		rotations = w.Stats.Did[plan.Rotate]
	})
	require.Equal(t, 1, rotations)
}
