package member

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/member/router"
	"multipaxos/internal/testutil/await"
)

// Other clients open so many sessions that the cluster evicts the member's own.
func TestCommandWaitsForANewSessionAfterEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		var inputs []input
		for range 2 * batch.MaxSessions {
			inputs = append(inputs, input{event: commandRequest{&call.Call{Internal: true}}})
		}
		wait := make(chan call.Response, 1)
		inputs = append(inputs, input{event: commandRequest{
			&call.Call{Command: batch.Command{Input: "ben"}, MemberSession: true, Done: wait}}})
		require.NoError(t, m.inbox.put(0, inputs...))
		r := await.Receive(t, "a response", wait)
		m.wakeups.done()
		output, err := r.Result()
		require.NoError(t, err)
		require.Equal(t, "1", output, "of the only command of its line")
	})
}

// The client has no deadline, so only the member can end its wait.
func TestFailedFsyncFailsPendingCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		m := c.start(1)
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		c.disks[1].set(func() { c.disks[1].full = true })
		ended := make(chan error, 1)
		go func() {
			_, err := m.Invoke(context.Background(), "anne")
			ended <- err
		}()
		err = await.Receive(t, "the call to return", ended)
		require.ErrorIs(t, err, ErrDisk)
		require.ErrorIs(t, err, ErrUnknown)
	})
}

// A routerTest has the router of N1.
type routerTest struct {
	*router.Router
	network   *recordingNetwork
	delivered []call.Response
}

func newRouterTest(leader paxos.NodeID, session uint64) *routerTest {
	o, network := newTestOutbox()
	r := &routerTest{network: network}
	deliver := func(_ *call.Call, response call.Response) { r.delivered = append(r.delivered, response) }
	r.router = &router.Router{env: o.env, outbox: o, peers: newTestMonitor(o),
		responses: &call.ResponseQueue{deliver: deliver}, nextID: 100}
	r.session = session
	r.Redirect(leader)
	return r
}

func (r *routerTest) invoke(input string) *call.Call {
	c := &call.Call{Command: batch.Command{Input: input}, MemberSession: true}
	r.Submit(c)
	return c
}

func (r *routerTest) batch() (commands []batch.Command) {
	for _, c := range r.TakeBatch(nil, base.LargeMessage) {
		commands = append(commands, c.Command)
	}
	return commands
}

func (r *routerTest) forward(t *testing.T) (commands []batch.Command) {
	r.ForwardQueued()
	for _, in := range r.network.drain(t, r.outbox) {
		if e, ok := in.event.(commandRequest); ok {
			commands = append(commands, e.call.Command)
		}
	}
	return commands
}

func TestCommandsKeepTheirKeyWhenSentAgain(t *testing.T) {
	r := newRouterTest(2, 5)
	first, _, canceled := r.invoke("a"), r.invoke("b"), r.invoke("c")
	r.Cancel(canceled)
	require.Equal(t, []batch.Command{{Session: 5, Seq: 100, Low: 100, Input: "a"},
		{Session: 5, Seq: 101, Low: 100, Input: "b"}}, r.forward(t))
	r.HandleResponse(peermsg.Response{id: first.ID})
	r.EnsureSession(func(uint64) bool { return true })
	r.Redirect(3)
	require.Equal(t, []batch.Command{{Session: 5, Seq: 101, Low: 101, Input: "b"}, batch.OpenMemberSession()},
		r.forward(t), "in a new session, b could be executed twice")
}

func TestNewCommandsWaitForASessionThatNoClientHasUsed(t *testing.T) {
	r := newRouterTest(1, 5)
	withdrawn := r.invoke("a")
	r.batch()
	r.Complete(withdrawn, batch.Answer{Status: batch.Withdrawn})
	r.invoke("b")
	for range 2 {
		r.EnsureSession(func(uint64) bool { return false })
	}
	require.Equal(t, []batch.Command{batch.OpenMemberSession()}, r.batch())
	r.Complete(r.openSession, batch.Answer{Output: "6"})
	r.EnsureSession(func(uint64) bool { return false })
	require.Equal(t, []batch.Command{{Session: 6, Seq: 101, Low: 101, Input: "b"}}, r.batch())
	require.Empty(t, r.held)
	require.Nil(t, r.openSession)
}

func TestCanceledCommandsAreReleasedAndSwept(t *testing.T) {
	r := newRouterTest(1, 0)
	var calls []*call.Call
	for range 8 {
		calls = append(calls, r.invoke("a"))
	}
	var held []int
	for _, c := range calls {
		r.Cancel(c)
		require.Empty(t, c.Command.Input)
		held = append(held, len(r.held))
	}
	require.Equal(t, []int{8, 8, 8, 8, 3, 3, 1, 0}, held)
}

func TestPendingCallsAreLimitedInNumberAndSize(t *testing.T) {
	for size, limit := range map[int]int{1: maxCalls, MaxCommand: maxPendingBytes / MaxCommand} {
		r, q, input := newRouterTest(1, 5), newReadQueueTest(t), strings.Repeat("x", size)
		for range limit {
			r.invoke(input)
			q.add(input, 0)
		}
		r.invoke(input)
		r.responses.Flush()
		require.Equal(t, []call.Response{{Err: ErrBusy}}, r.delivered)
		require.Equal(t, ErrBusy, q.AddQuery(&call.Call{Command: batch.Command{Input: input}}))
		r.SubmitInternal(batch.Mark("a"))
		require.Equal(t, limit+1, r.PendingCalls(), "clients do not crowd out the member's own")
	}
}

func TestLargeCommandIsSentAgainToANewLeader(t *testing.T) {
	r := newRouterTest(2, 5)
	r.invoke(strings.Repeat("x", MaxCommand))
	for range 2 {
		require.Len(t, r.forward(t), 1)
		r.Redirect(2)
	}
}

func TestOneWaitingCommandDoesNotMakeTheMemberBusy(t *testing.T) {
	r := newRouterTest(1, 5)
	oldest := r.invoke("a")
	r.batch()
	for range batch.MaxAhead {
		r.Cancel(r.invoke("b"))
	}
	r.invoke("c")
	require.True(t, r.responses.IsEmpty())
	require.Empty(t, r.batch(), "the session would reject it")

	r.Complete(oldest, batch.Answer{})
	r.EnsureSession(func(uint64) bool { return false })
	commands := r.batch()
	require.Len(t, commands, 1)
	require.NoError(t, commands[0].Validate())
}

func TestPendingControlEntryIsNotProposedAgain(t *testing.T) {
	r := newRouterTest(1, 5)
	for _, text := range []string{"a", "b", "a"} {
		r.SubmitInternal(batch.Mark(text))
	}
	require.Equal(t, []batch.Command{batch.Mark("a"), batch.Mark("b")}, r.batch())
}

func TestFailedMemberRespondsOnceAndWithoutUnsyncedResults(t *testing.T) {
	r := newRouterTest(1, 5)
	completed, busy := r.invoke("a"), &call.Call{}
	r.invoke("b")
	r.SubmitInternal(batch.Mark("c"))
	r.Complete(completed, batch.Answer{Output: "1"})
	r.responses.Add(busy, call.Response{Err: ErrBusy})
	r.responses.FailAll(ErrDisk)
	r.FailAll(ErrDisk)
	r.responses.SendNow(busy, call.Response{Err: ErrDisk})
	failed := call.Response{Err: base.OutcomeUnknown(ErrDisk)}
	require.Equal(t, []call.Response{failed, {Err: ErrBusy}, failed}, r.delivered)
}

// A quarantine fails all commands, and may be lifted later.
func TestSessionIsRequestedAgainAfterFailure(t *testing.T) {
	r := newRouterTest(1, 0)
	r.EnsureSession(nil)
	r.FailAll(ErrDiffers)
	require.False(t, r.HasQueued())

	r.EnsureSession(nil)
	require.Len(t, r.queued, 1)
	require.Equal(t, batch.OpenMemberSession(), r.queued[0].Command)
}
