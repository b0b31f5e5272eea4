package journalmerge

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member/fullsim"
)

func TestMergeJournalsOfSimulatedLearners(t *testing.T) {
	o := fullsim.Options{Commands: 20, Sustain: time.Second, CheckpointBytes: 1000, Faults: []fullsim.Fault{
		{Kind: fullsim.Learn, Node: 1},
		{At: time.Second, Kind: fullsim.Power, Node: 1, For: time.Second / 4, When: fullsim.Learning, Follow: true},
		{At: 2 * time.Second, Kind: fullsim.Promote, Node: 1},
	}}
	o.Journal = filepath.Join(t.TempDir(), "journals")
	run, err := fullsim.Run(o)
	require.NoError(t, err)
	require.Equal(t, 1, run.Did[fullsim.Promote])

	result, validated := mergeAndValidate(t, o.Journal)
	requireNoViolation(t, result, validated)
	require.Empty(t, result.Partial)
}
