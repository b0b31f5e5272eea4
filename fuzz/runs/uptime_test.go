package runs

import (
	"flag"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/digits"
)

var commands = flag.Int("life", LongLifeCommands,
	"number of commands in TestLongUptime; make soak-long sets more")

func TestCrashesAfterUptime(t *testing.T) { testUptime(t, 500) }

func TestLongUptime(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testUptime(t, *commands)
}

// testUptime crashes each node after the given number of commands. All must recover.
func testUptime(t *testing.T, commands int) {
	s, scheduler := LongLife(commands, paxos.Constructors{})
	watcher := &crashWatcher{Scheduler: scheduler, t: t}
	o, err := s.Trial(watcher, math.MaxInt).Do(nil)
	require.NoError(t, err)
	require.Empty(t, o.Failure())
	require.Equal(t, 3, o.Crashes)
	assert.GreaterOrEqual(t, watcher.responses[0], commands, "responses before the first crash")
	assert.Less(t, watcher.responses[2], s.Operations, "responses before the last crash")
	assert.Equal(t, s.Operations+s.Nodes, o.Answered)
	t.Log(o.Summary())
}

// A crashWatcher records the number of responses before each crash, and logs progress.
type crashWatcher struct {
	sim.Scheduler
	t         *testing.T
	logged    int
	responses []int
}

func (w *crashWatcher) Next(v sim.View) (sim.Act, bool) {
	if v.Responses() >= w.logged+100_000 {
		w.logged = v.Responses()
		w.t.Logf("%s commands so far", digits.Thousands(w.logged))
	}
	act, more := w.Scheduler.Next(v)
	if act.Kind == sim.Kill {
		w.responses = append(w.responses, v.Responses())
	}
	return act, more
}

func TestUntilEndsASchedule(t *testing.T) {
	s, scheduler := LongLife(10, paxos.Constructors{})
	events := 0
	s.Until = func() bool { events++; return events == 100 }
	o, err := s.Trial(scheduler, math.MaxInt).Do(nil)
	require.NoError(t, err)
	require.Empty(t, o.Failure())
	require.Equal(t, 100, events)
}
