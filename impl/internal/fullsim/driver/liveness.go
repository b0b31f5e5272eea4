package driver

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// An activeFault is a fault that has begun at a node, and not ended.
type activeFault struct {
	node *env.Node
	kind plan.Kind
}

// freeze follows the liveness mode of TigerBeetle's simulator. Faults that keep changing can rescue
// a cluster that is stuck, so for d no new fault begins. The faults of a minority with n stay, and
// the others run out. Meanwhile each other node gets calls without a deadline. If d exceeds the
// time that Progress allows those calls, it is as good as forever.
func (w *Workload) freeze(n *env.Node, d time.Duration) {
	w.frozenUntil = w.world.Now + d
	var minority []*env.Node
	for _, f := range append([]*activeFault{{n, pick(w.world, plan.AnyLength.Kinds()...)}}, w.active...) {
		if !plan.AnyLength.Of(f.kind) {
			continue
		}
		hasRoom := 2*(len(minority)+1) < len(w.world.Voters())
		if hasRoom && !slices.Contains(minority, f.node) {
			minority = append(minority, f.node)
		}
		if slices.Contains(minority, f.node) {
			w.world.Logf("%s stays at %v", f.kind, f.node)
			w.beside(func() { w.repeat(f.node, plan.Fault{Kind: f.kind, For: d, Repeat: d}) })
		}
	}

	majority := w.world.Select(func(n *env.Node) bool { return !slices.Contains(minority, n) })
	w.world.InParallel(len(majority), func(i int) {
		w.world.Hold(w.world.UpTo(d / 8))
		w.Load.invoke(majority[i], "c", w.Load.nextSize(), env.Never)
		_ = w.Load.read(majority[i], 0, env.Never)
	})
	w.operator.transfer(pick(w.world, majority...), pick(w.world, majority...).ID, w.world.Patience)
}

// A fault is lasting if a stuck call would be overdue before its end. A pool works for long enough
// that a caller whose attempts time out would be too. Both are in leader timeouts.
const (
	lastingTimeouts = 20
	poolTimeouts    = 50
)

// startPool keeps the workers of Options.Pool busy during a lasting fault. Each stays with one node,
// one timeout and one kind of call, because another could rescue it.
func (w *Workload) startPool(f plan.Fault) {
	lasts, leaderTimeout := max(f.For, f.Repeat), w.world.Timeout()
	breaks := plan.AnyLength.Of(f.Kind) || plan.Link.Of(f.Kind) || f.Kind == plan.Freeze
	if !breaks || lasts < lastingTimeouts*leaderTimeout || w.world.Now < w.poolUntil {
		return
	}

	until := w.world.Now + min(lasts, poolTimeouts*leaderTimeout)
	w.poolUntil = until
	for range w.world.Pool {
		n, reads := cmp.Or(w.world.Node(w.world.ClientsAt), w.randomNode()), w.world.OneIn(2)
		timeout := pick(w.world, env.Never, env.Never, w.world.Patience, w.world.Patience, 4*leaderTimeout)
		w.beside(func() {
			for ; w.world.Now < until; w.world.Wait(w.world.UpTo(leaderTimeout)) {
				if reads {
					_ = w.Load.read(n, 0, timeout)
				} else {
					w.Load.invoke(n, "c", 10, timeout)
				}
			}
		})
	}
}
