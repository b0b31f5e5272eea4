package workload

import (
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

// freeze is the liveness mode. Faults that keep changing can rescue a cluster that is stuck, so for
// d no new one begins. Those of a minority with n stay, and the others run out. Meanwhile each
// other node gets calls without a deadline. If d exceeds the time that Progress allows them, it is
// as good as forever.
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
