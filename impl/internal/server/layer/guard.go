package layer

import (
	"errors"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// A layer, such as fence.Wrap or named.Wrap, wraps a state machine and has a state of its own. Its
// commands and its header line in a snapshot begin with its prefix. A salvage replays a cluster's
// log on a machine that its caller supplies, and that caller may forget a wrapper.

// ErrMissing means that a snapshot or a command belongs to a layer that the state machine lacks.
var ErrMissing = errors.New("a wrapper is missing: use those of the nodes, as in named.Wrap(fence.Wrap(machine))")

// Guard returns m for the replay of a cluster's data. The result halts with [ErrMissing] where the
// application would take a layer's header or command for its own, and compute a wrong state.
func Guard(m paxos.StateMachine) paxos.StateMachine { return guard{&layer[struct{}]{inner: m}} }

// A guard embeds a layer without a state, which forwards the optional methods.
type guard struct{ *layer[struct{}] }

// Apply checks only the commands with which a layer leaves its zero state. All other commands of
// the layer follow such a command or a header. A stray input that merely has a prefix thus passes.
func (g guard) Apply(input string) string {
	if strings.HasPrefix(input, FencePrefix+"begin {") || strings.HasPrefix(input, NamesPrefix+`{"Op":`) {
		input = g.checked(input)
	}
	return g.inner.Apply(input)
}

func (g guard) Restore(snapshot string) error { return g.inner.Restore(g.checked(snapshot)) }

func (g guard) checked(data string) string {
	if !g.hasLayersOf(data) {
		batch.Halt(ErrMissing)
	}
	return data
}

// hasLayersOf reports whether the machine has the layers whose prefixes begin data, with named
// outside fence. A layer answers the query that is its prefix with its state in JSON. A check of
// types would not do, because a program may have its own copies of the layers. So the type serves
// only to detect the wrong order. A panic counts as a missing layer.
func (g guard) hasLayersOf(data string) bool {
	defer func() { _ = recover() }() // The application may have no Read, or panic on the query.
	if strings.HasPrefix(data, NamesPrefix) {
		_, rest, _ := strings.Cut(data, "\n")
		_, fenceIsOutermost := g.inner.(interface{ hasState(FenceState) })
		return !fenceIsOutermost && strings.HasPrefix(g.Read(NamesPrefix), `{"Creator":`) && g.hasLayersOf(rest)
	}
	return !strings.HasPrefix(data, FencePrefix) || strings.HasPrefix(g.Read(FencePrefix), `{"Token":`)
}

// hasState lets a type assertion tell the layers apart.
func (*layer[S]) hasState(S) {}
