package refine

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/corrupt"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

var traces = flag.Int("traces", 20, "number of traces that TestCorruptTracesAreRejected corrupts")

// spareTraces limits the further traces for corruptions that need a rare event, such as a removal.
const spareTraces = 100

// Recorded traces are corrupted in every way that package corrupt knows, each at a random place.
// The validator must reject a corruption at the right event, unless the result is a possible run.
func TestCorruptTracesAreRejected(t *testing.T) {
	type count struct{ rejected, later, equivalent, impossible int }
	counts := map[string]*count{}
	isUntested := func(c corrupt.Corruption) bool { return counts[c.Name].rejected == 0 }
	for seed := range uint64(*traces) + spareTraces {
		isSpare := seed >= uint64(*traces)
		if isSpare && !slices.ContainsFunc(corrupt.All, isUntested) {
			break
		}
		h, events := recordTrace(t, seed, 40)
		require.Nil(t, validate(t, h, events), "seed %d", seed)
		tells := sync.OnceValue(func() map[string][]*trace.Event { return behaviorOf(events) })
		for i, c := range corrupt.All {
			if counts[c.Name] == nil {
				counts[c.Name] = &count{}
			}
			if isSpare && !isUntested(c) {
				continue
			}
			n := counts[c.Name]
			made := corrupt.Apply(c, h, events, rand.New(rand.NewPCG(seed, uint64(i))))
			if made == nil {
				n.impossible++
				continue
			}
			verdict := validate(t, made.Header, made.Events)
			where := fmt.Sprintf("seed %d, %s: %s, at %d to %d", seed, c.Name, made.What, made.At, made.By)
			switch {
			case made.Equivalent != "":
				n.equivalent++
				assert.Nil(t, verdict, "%s: %s", where, made.Equivalent)
				if made.Equivalent != corrupt.Forgotten {
					assertSameBehavior(t, tells(), behaviorOf(made.Events), where+": "+made.Equivalent)
				}
			case assert.NotNil(t, verdict, where):
				assert.LessOrEqual(t, made.At, verdict.Seq, "%s: %v", where, verdict)
				assert.GreaterOrEqual(t, made.By, verdict.Seq, "%s: %v", where, verdict)
				n.rejected++
				if verdict.Seq != made.At {
					n.later++
				}
			}
		}
	}
	for _, c := range corrupt.All {
		n := counts[c.Name]
		t.Logf("%-36s rejected %4d (%d later), equivalent %3d, no such place %3d", c.Name, n.rejected, n.later,
			n.equivalent, n.impossible)
		assert.Positive(t, n.rejected, c.Name)
	}
}

// behaviorOf returns the steps of each node, without those that have no effect, and the events of
// each message. It omits the order of independent events.
func behaviorOf(events []trace.Event) map[string][]*trace.Event {
	tells := map[string][]*trace.Event{}
	states := map[paxos.Address]trace.State{}
	for i := range events {
		e := &events[i]
		idle := (e.Timer != nil || e.Member != 0) && len(e.Sent)+len(e.Writes)+len(e.Answers) == 0 &&
			trace.Equal(states[e.Node], e.State)
		switch {
		case e.Action == trace.Fault || idle:
			continue
		case e.ID != 0:
			name := fmt.Sprint("message ", e.ID)
			tells[name] = append(tells[name], &trace.Event{Action: e.Action})
			continue
		case e.Message != nil:
			name := fmt.Sprint("message ", e.Message.ID)
			tells[name] = append(tells[name], &trace.Event{Action: e.Action})
		}
		states[e.Node] = e.State
		tells[e.Node.String()] = append(tells[e.Node.String()], e)
	}
	return tells
}

// assertSameBehavior compares two behaviors. Formatting is slow, so it is done only for events that
// are not deeply equal.
func assertSameBehavior(t *testing.T, want, got map[string][]*trace.Event, where string) {
	assert.Equal(t, len(want), len(got), where)
	for name, events := range want {
		if !assert.Equal(t, len(events), len(got[name]), "%s: %s", where, name) {
			continue
		}
		for i := range events {
			a, b := *events[i], *got[name][i]
			b.Seq, b.Time = a.Seq, a.Time
			if !reflect.DeepEqual(a, b) {
				assert.Equal(t, formatStep(&a), formatStep(&b), "%s: %s", where, name)
			}
		}
	}
}

// formatStep formats a step: its cause, its effects, and the state after it.
func formatStep(e *trace.Event) string {
	text := fmt.Sprint(e.Action, e.Text, e.Writes, e.Sent, e.Left, e.Answers, e.InFlight,
		trace.Diff(trace.State{}, e.State))
	if e.Message != nil {
		text += fmt.Sprint(*e.Message)
	}
	if e.Timer != nil {
		text += fmt.Sprint(*e.Timer)
	}
	if e.Command != nil {
		text += fmt.Sprint(*e.Command)
	}
	if e.Durable != nil {
		text += fmt.Sprint(*e.Durable)
	}
	return text
}
