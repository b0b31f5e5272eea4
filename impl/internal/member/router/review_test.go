package router

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/admission"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
)

// A leader that did not know the deadline would serve the command after its caller has given up.
func TestLeaderLearnsTheDeadlineOfACommandThatWaits(t *testing.T) {
	const timeout = 10 * time.Second
	r := newRouterTest(2, 5)
	r.Submit(&call.Call{MemberSession: true, Deadline: r.env.Now.Add(timeout)})
	require.Len(t, r.forward(t), 1)
	reports := func() bool {
		r.AdmitWaiting()
		return slices.ContainsFunc(r.sent(t), func(m peermsg.Message) bool {
			_, ok := m.(peermsg.Deadline)
			return ok
		})
	}
	require.False(t, reports())
	r.env.Now = r.env.Now.Add(timeout / 2)
	require.True(t, reports())
}

// deadlinesAfter forwards the queued commands, lets time pass, and returns the reports.
func (r *cluster) deadlinesAfter(d time.Duration) []peermsg.Deadline {
	r.ForwardQueued()
	r.admitAfter(d)
	return sent[peermsg.Deadline](r)
}

func TestDeadlineIsReportedOnceAndAllowsForTheWayBack(t *testing.T) {
	r := newCluster(t, 2)
	c, canceled := r.submit(1, time.Minute), r.submit(1, time.Minute)
	r.submit(1, 0)
	r.ForwardQueued()
	r.Cancel(canceled)
	r.submit(1, time.Minute) // the leader does not have it yet
	r.wait(40 * time.Second)
	r.Window().ObserveLinks(r.env.Now, time.Second)
	r.AdmitWaiting()

	reports := sent[peermsg.Deadline](r)
	require.Len(t, reports, 1)
	require.Equal(t, c.ID, reports[0].ID)
	require.InDelta(t, 15, reports[0].Remaining.Seconds(), 4.5)
	r.admitAfter(time.Second)
	require.Empty(t, sent[peermsg.Deadline](r))
}

func TestShortDeadlineTravelsWithItsCommandOnlyAfterOthersHaveWaited(t *testing.T) {
	const short = admission.ReviewInterval
	r := newCluster(t, 2)
	isReported := func(timeout time.Duration) bool {
		c := r.submit(1, timeout)
		defer r.Complete(c, batch.Answer{})
		return len(r.deadlinesAfter(0)) > 0
	}
	slow := r.submit(1, 0)
	r.SubmitInternal(batch.Mark("a"))
	require.Empty(t, r.deadlinesAfter(time.Second), "neither has a deadline")
	r.Complete(slow, batch.Answer{})
	r.Complete(r.Calls()[0], batch.Answer{})
	require.Equal(t, []bool{true, false, false}, []bool{isReported(short), isReported(time.Hour), isReported(0)})
	r.admitAfter(time.Hour)
	require.False(t, isReported(short))
}

func TestLeaderLearnsTheTimeoutOfQueriesOnceInAWhile(t *testing.T) {
	r := newCluster(t, 2)
	for range 2 {
		for _, timeout := range []time.Duration{0, time.Second, time.Second} {
			r.ReportQueryTimeout(timeout)
		}
		want := []peermsg.Deadline{{ID: peermsg.QueriesID, Remaining: time.Second}}
		require.Equal(t, want, r.deadlinesAfter(time.Hour))
	}
	r.Redirect(0)
	r.ReportQueryTimeout(time.Second)
	require.Empty(t, r.flush())
}

func TestNothingIsReportedWithoutLoadControl(t *testing.T) {
	r := newCluster(t, 2)
	r.env.NoLoadControl = true
	r.submit(1, time.Minute)
	r.ReportQueryTimeout(time.Second)
	require.Empty(t, r.deadlinesAfter(50*time.Second))
}

func TestUrgentCommandOvertakesTheLeadersQueue(t *testing.T) {
	const backlog, timeout = 50, time.Second
	for name, add := range map[string]func(*cluster){
		"its own": func(r *cluster) { r.submit(1, timeout) },
		"a peer's": func(r *cluster) {
			r.accept(3, 99, 1)
			r.HandleDeadline(3, peermsg.Deadline{ID: 99, Remaining: timeout})
		},
	} {
		r := newCluster(t, 1)
		for id := range uint64(backlog) {
			r.accept(2, 1+id, 1)
		}
		r.wait(time.Millisecond)
		add(r)
		r.admitAfter(timeout - time.Millisecond)
		require.EqualValues(t, 2, r.propose()[backlog].From, name)
	}
}

// Every later call waits for all that is proposed.
func TestLeaderProposesLittleCostlyWorkWhileCallersAreShortOfTime(t *testing.T) {
	const timeout = admission.ReviewInterval * 2
	for name, event := range map[string]func(*cluster){
		"its query waits": func(r *cluster) { r.ReportQueryTimeout(timeout) },
		"a peer's query waits": func(r *cluster) {
			r.HandleDeadline(2, peermsg.Deadline{ID: peermsg.QueriesID, Remaining: timeout})
		},
		"its caller gives up": func(r *cluster) { r.Cancel(r.submit(1, admission.ReviewInterval)) },
		"a peer's caller gives up": func(r *cluster) {
			r.accept(2, 7, 1)
			r.HandleDeadline(2, peermsg.Deadline{ID: 7, Remaining: timeout})
			r.HandleCancel(2, peermsg.Cancel{ID: 7})
		},
	} {
		for cost, mayPropose := range map[time.Duration]bool{time.Microsecond: true, time.Second: false} {
			r, inFlight := newCluster(t, 1), [call.NumTracks]int{call.InOrder: 10}
			r.Window().ObserveApplied(1, time.Microsecond)
			r.submit(1, 0)
			r.admitAfter(time.Second)
			r.Complete(r.propose()[0], batch.Answer{})
			r.EndBatch(cost)
			require.True(t, r.MayPropose(false, 0, inFlight), name)
			event(r)
			require.Equal(t, mayPropose, r.MayPropose(false, 0, inFlight), "%s, at a cost of %v", name, cost)
		}
	}
}
