package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
)

// A member that was idle for long must not seem stalled as soon as it has a command.
func TestWaitBeginsWithTheFirstCommand(t *testing.T) {
	for name, submit := range map[string]func(*cluster){
		"a client's": func(r *cluster) { r.submit(1, 0) },
		"its own":    func(r *cluster) { r.SubmitInternal(batch.Mark("a")) },
		"a session":  func(r *cluster) { r.EnsureSession(nil) },
	} {
		r := newCluster(t, 1)
		submit(r)
		require.Equal(t, r.env.Now, r.Stats().WaitingSince, name)
		c := r.propose()[0]
		r.Complete(c, batch.Answer{})
		completedAt := r.env.Now
		r.wait(time.Second)
		r.Complete(c, batch.Answer{})
		s := r.Stats()
		require.Equal(t, []any{uint64(1), completedAt, completedAt}, []any{s.Completed, s.CompletedAt, s.InLineAt})
	}
}

func TestFollowerThatServesNoneOfItsClientsDoesNotSeemReady(t *testing.T) {
	r := newCluster(t, 2)
	since, late := r.env.Now, r.submit(1, 0)
	r.accept(3, 7, 2)
	r.submit(1, 0)
	r.run(turnLength)
	r.Cancel(late)
	r.serve(2)
	r.serve(2)
	require.Equal(t, since, r.Stats().WaitingSince)
	require.EqualValues(t, 1, r.Stats().Completed)
	require.Zero(t, r.Stats().InLineAt)
}

func TestEachWaitForCapacityIsCounted(t *testing.T) {
	r := newCluster(t, 1)
	arrivedAt := r.env.Now
	r.accept(2, 7, 1)
	first, waiting := r.submit(membertest.MaxCommand, 0), r.fillWindow()
	r.submit(membertest.MaxCommand, 0)
	r.wait(time.Second)
	require.Equal(t, time.Second, r.ProposalDelay())
	for i, end := range []func(){
		func() { r.HandleCancel(2, peermsg.Cancel{ID: 7}) },
		func() { r.Cancel(waiting) },
		func() { r.Cancel(first) },
		r.AdmitWaiting,
		func() { r.TakeBatch(nil, 1) },
	} {
		require.Equal(t, arrivedAt, r.Stats().QueuedSince, i)
		end()
		require.EqualValues(t, i+1, r.Stats().Holds)
		require.Equal(t, time.Duration(i+1)*time.Second, r.Stats().HeldFor)
	}

	r.Redirect(0)
	require.Zero(t, r.ProposalDelay(), "they wait for a leader, not for capacity")
}

func TestCanceledCommandDoesNotLengthenTheReportedWait(t *testing.T) {
	r := newCluster(t, 1)
	canceled := r.submit(1, 0)
	r.wait(time.Minute)
	r.submit(1, 0)
	r.Cancel(canceled)
	r.admitAfter(time.Second)
	require.Equal(t, time.Second, r.ProposalDelay())
}
