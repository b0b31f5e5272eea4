package backlog

import (
	"runtime"
	"testing"
	"time"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func drops(f *ProposeFilter, p paxos.Proposal) bool {
	f.Observe(p)
	return f.Withholds(p)
}

// Each copy fetches decisions again, but a proposal that never passed again could be lost for good.
func TestEachProposalPassesOnceInAWhile(t *testing.T) {
	env := membertest.Env()
	f := NewProposeFilter(env)
	for range 2 {
		for _, passes := range []bool{true, false} {
			require.Equal(t, passes, !drops(f, paxos.Proposal{Caller: 1, ClientID: 7, Seq: 2, Input: "anne"}))
			require.Equal(t, passes, !drops(f, paxos.Proposal{Caller: 1, ClientID: 8, Seq: 2, Input: "bob"}))
			require.True(t, drops(f, paxos.NoopProposal))
		}
		env.Now = env.Now.Add(time.Minute)
	}
}

// Batches that the filter kept would count against no limit, and would stay until the filter is
// needed again.
func TestFilterDoesNotKeepBatches(t *testing.T) {
	f, p := NewProposeFilter(membertest.Env()), membertest.AcceptOfSize(1, 1000).Proposal
	input := weak.Make(unsafe.StringData(p.Input))
	require.False(t, drops(f, p))
	runtime.GC()
	require.Nil(t, input.Value())
	runtime.KeepAlive(f)
}
