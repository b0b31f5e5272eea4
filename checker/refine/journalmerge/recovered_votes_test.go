package journalmerge

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/wire"
)

// A follower that restarts under load takes an Accept from a report, and also gets it from the leader.
func TestMergeJournalsWithRecoveredVotes(t *testing.T) {
	o := fullsim.Options{Clients: 6, Commands: 150, Delay: 10 * time.Millisecond, Faults: []fullsim.Fault{
		{At: time.Second, Kind: fullsim.Kill, Node: 2, For: 10 * time.Millisecond, Repeat: time.Second,
			Between: 100 * time.Millisecond},
	}}
	o.Journal = filepath.Join(t.TempDir(), "journals")
	_, err := fullsim.Run(o)
	require.NoError(t, err)

	result, validated := mergeAndValidate(t, o.Journal)
	requireNoViolation(t, result, validated)
	assert.Empty(t, result.Partial)
	assert.Positive(t, validated.Summary.Duplicated)
}

func TestRecoveredVoteOfARemovedNodeIsNoViolation(t *testing.T) {
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}, {Address: 3, From: 9}}
	for name, test := range map[string]struct {
		slot                 paxos.Slot
		wasReceived, excused bool
	}{
		"after the removal":  {9, true, true},
		"before the removal": {8, true, false},
		"sent to nobody":     {9, false, false},
	} {
		message := wire.AppendMessage(nil, paxos.Accept{Slot: test.slot, BallotNum: paxos.Ballot{N: 1, Leader: 1}})
		m := &merger{nodes: []*node{nil, {path: "N1"}, {}, {}}, result: Result{Header: trace.Header{
			Nodes: []paxos.Address{1, 2, 3},
		}}}
		m.nodes[1].node = &paxos.Node{Replica: &paxos.Replica{Voters: voters}}
		e := event{key: keyOf(1, 3, message)}
		e.From, e.Message = 1, message
		m.nodes[3].next = []event{e}
		if test.wasReceived {
			m.arrived[0] = keyOf(1, 2, message)
		}

		require.NoError(t, m.explainDeadEnd())
		assert.Equal(t, test.excused, strings.Contains(m.result.Partial, "N3 has missed its removal"), name)
		assert.False(t, test.excused && m.result.Wrong != nil, name)
	}
}
