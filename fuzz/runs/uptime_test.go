package runs

import (
	"flag"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var commands = flag.Int("life", LongLifeCommands,
	"number of commands in TestLongUptime; make soak-long sets more")

func TestCrashesAfterUptime(t *testing.T) { testUptime(t, 500) }

func TestLongUptime(t *testing.T) { testUptime(t, *commands) }

// testUptime crashes each node after the given number of commands. All must recover.
func testUptime(t *testing.T, commands int) {
	s, scheduler := LongLife(commands, paxos.Constructors{})
	o, err := s.RunWithin(math.MaxInt, scheduler, nil)
	require.NoError(t, err)
	require.Empty(t, o.Failure())
	assert.Equal(t, 3, o.Crashes)
	assert.Equal(t, s.Operations+s.Nodes, o.Answered)
	t.Log(o.Summary())
}
