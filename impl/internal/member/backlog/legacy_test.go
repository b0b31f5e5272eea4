package backlog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestRequestForAMissingSlotPassesOncePerInterval(t *testing.T) {
	f := NewProposeFilter(membertest.Env())
	require.True(t, f.AdmitRequest(2, 5))
	require.False(t, f.AdmitRequest(2, 5))
	require.True(t, f.AdmitRequest(3, 5))
	require.True(t, f.AdmitRequest(3, 6))
	f.env.Now = f.env.Now.Add(paxos.CatchupInterval / 2)
	require.True(t, f.AdmitRequest(3, 6))
}
