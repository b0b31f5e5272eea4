package membership

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestEffectiveVoters(t *testing.T) {
	all := paxos.Voters{{Address: 1}, {Address: 2, Disk: 5}, {Address: 2, Disk: 6, From: 70}, {Address: 3, Disk: 7},
		{Address: 3, From: 80}, {Address: 4, Disk: 8, From: 90}}
	require.Equal(t, all, EffectiveVoters(all, 69))
	require.Equal(t, paxos.Voters{all[0], all[2], all[3], all[4], all[5]}, EffectiveVoters(all, 70))
	require.Equal(t, paxos.Voters{all[0], all[2], all[5]}, EffectiveVoters(all, 80))
}
