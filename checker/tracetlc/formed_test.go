package tracetlc

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// cleanRun begins in Init without a founder. It has a new member, a restart and a lost disk.
func cleanRun(t *testing.T) Source {
	return recordScenario(t, "clean", []string{growingCluster, "bootstrap clean",
		"campaign N1 now", `invoke N2 c1#1 "add x 1"`, "settle", "start N3", "settle", "crash N2", "start N2",
		"wipe N2", "start N2"})
}

func TestLongBothValidatorsJudgeACleanStart(t *testing.T) {
	testenv.Need(t, testenv.CI)
	needsTLC(t)
	refine.Register("registers", func() paxos.Machine { return registers.Registers{} })

	clean := cleanRun(t)
	unmarked := clean.Header
	unmarked.Run = nil
	promised := eventsOf(t, cleanRun(t))
	promised[1].Durable.BallotNum = paxos.Ballot{N: 1, Leader: 1}
	lateSeed := recordScenario(t, "late seed", []string{growingCluster, "bootstrap clean", "start N3 seed"})
	afterFault := append([]trace.Event{{Action: trace.Fault}}, eventsOf(t, clean)...)
	for i := range afterFault {
		afterFault[i].Seq = uint64(i + 1)
	}
	sources := []Source{clean, Events("after a fault", clean.Header, afterFault),
		Events("unmarked", unmarked, eventsOf(t, clean)), Events("promised", clean.Header, promised), lateSeed}

	// With one event in a segment, some segments begin before all voters have started.
	verdicts, err := Compare(t.Context(), sources, Options{Dir: testOptions.Dir, Segment: 1})
	require.NoError(t, err)
	for i, wrongEvent := range []uint64{0, 0, 1, 2, 3} {
		assert.Equal(t, wrongEvent == 0, verdicts[i].Passed(), verdicts[i])
		assert.Equal(t, wrongEvent, verdicts[i].Seq, verdicts[i])
	}
}
