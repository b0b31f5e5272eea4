package router

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// fillWindow submits large commands, and returns the first that has to wait.
func (r *cluster) fillWindow() *call.Call {
	for {
		before := r.admissions
		if c := r.submit(membertest.MaxCommand, 0); r.admissions == before {
			return c
		}
		require.Less(r.t, r.admissions, 1000)
	}
}

func TestOnlySmallCommandsOvertakeThoseThatAwaitTheWindow(t *testing.T) {
	r := newCluster(t, 1)
	waiting := r.fillWindow()
	r.AdmitWaiting()
	r.monitor.Tick(r.members, false)
	require.NotEmpty(t, sent[peermsg.Ping](r), "the window may be full because the path has grown")

	small := r.submit(1, 0)
	proposed := r.propose()
	require.True(t, slices.Contains(proposed, small))
	for _, c := range proposed {
		r.Complete(c, batch.Answer{})
	}
	r.submit(membertest.MaxCommand, 0)
	r.AdmitWaiting()
	require.True(t, r.propose()[0] == waiting)
}

func TestCommandThatCannotFinishInTimeYieldsTheWindow(t *testing.T) {
	const latency = time.Minute
	r := newCluster(t, 1)
	r.Cancel(r.fillWindow())
	r.submit(membertest.MaxCommand, latency+latency/4)
	patient, proposed := r.submit(membertest.MaxCommand, 0), r.propose()
	r.wait(latency)
	r.Complete(proposed[0], batch.Answer{})
	r.AdmitWaiting()
	require.True(t, r.propose()[0] == patient)
}

// congest serves some commands as late as a full link would.
func (r *cluster) congest(output string) {
	for range 8 {
		c := r.submit(1000, 0)
		r.wait(10 * time.Second)
		r.Complete(c, batch.Answer{Output: output})
	}
	require.True(r.t, r.Window().IsNarrow())
}

func TestOutputsNarrowTheWindowOnlyIfTheyCrossALink(t *testing.T) {
	admitted := func(leader paxos.NodeID, output string) int {
		r := newCluster(t, leader)
		r.congest(output)
		for range 100 {
			r.submit(10_000, 0)
		}
		return r.admissions
	}
	require.Equal(t, admitted(1, ""), admitted(1, filler))
	require.Greater(t, admitted(2, ""), admitted(2, filler))
}

// While one large frame crossed a slow link, the leader's links would be idle.
func TestCommandsShareAFrameUnlessTheLinkIsSlow(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(*cluster)
		frames  int
	}{
		"late responses":   {func(r *cluster) { r.congest("") }, 2},
		"a late list":      {func(r *cluster) { r.RepeatLost(2, r.env.Now.Add(-time.Second), nil) }, 2},
		"the load is over": {func(r *cluster) { r.congest(""); r.admitAfter(time.Minute) }, 1},
	} {
		r := newCluster(t, 2)
		test.prepare(r)
		r.submit(100_000, 0)
		r.submit(100_000, 0)
		r.ForwardQueued()
		r.flush()
		require.Equal(t, test.frames, r.frames, name)
	}
}

func TestOwnCommandsAreBoundedWithoutALeader(t *testing.T) {
	r := newCluster(t, 0)
	r.env.Limits.Queue.Calls = 4
	for i := range 100 {
		r.SubmitInternal(batch.Mark(strconv.Itoa(i)))
	}
	require.Less(t, r.Stats().Pending.Calls, 50)
}

// A relayed command is dropped at the next change of route.
func TestRelayedCommandDoesNotStandInForTheMembersOwn(t *testing.T) {
	r := newCluster(t, 2)
	r.Accept(3, &peermsg.Command{ID: 7, Command: batch.Mark("a")}, 2)
	r.SubmitInternal(batch.Mark("a"))
	r.Redirect(1)
	require.Len(t, r.propose(), 1)
}
