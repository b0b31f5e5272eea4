package member

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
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
			inputs = append(inputs, input{event: commandRequest{&call{internal: true}}})
		}
		wait := make(chan response, 1)
		inputs = append(inputs, input{event: commandRequest{
			&call{command: batch.Command{Input: "ben"}, memberSession: true, done: wait}}})
		require.NoError(t, m.inbox.put(0, inputs...))
		r := await.Receive(t, "a response", wait)
		m.wakeups.done()
		output, err := r.result()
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
	*router
	network   *recordingNetwork
	delivered []response
}

func newRouterTest(leader paxos.Address, session uint64) *routerTest {
	o, network := newTestOutbox()
	r := &routerTest{network: network}
	deliver := func(_ *call, response response) { r.delivered = append(r.delivered, response) }
	r.router = &router{nodeContext: o.nodeContext, outbox: o, peers: newTestMonitor(o),
		responses: &responseQueue{deliver: deliver}, nextID: 100}
	r.session = session
	r.redirect(leader)
	return r
}

func (r *routerTest) invoke(input string) *call {
	c := &call{command: batch.Command{Input: input}, memberSession: true}
	r.submit(c)
	return c
}

func (r *routerTest) batch() (commands []batch.Command) {
	for _, c := range r.takeBatch(nil, largeMessage) {
		commands = append(commands, c.command)
	}
	return commands
}

func (r *routerTest) forward(t *testing.T) (commands []batch.Command) {
	r.forwardQueued()
	for _, in := range r.network.drain(t, r.outbox) {
		if e, ok := in.event.(commandRequest); ok {
			commands = append(commands, e.call.command)
		}
	}
	return commands
}

func TestCommandsKeepTheirKeyWhenSentAgain(t *testing.T) {
	r := newRouterTest(2, 5)
	first, _, canceled := r.invoke("a"), r.invoke("b"), r.invoke("c")
	r.cancel(canceled)
	require.Equal(t, []batch.Command{{Session: 5, Seq: 100, Low: 100, Input: "a"},
		{Session: 5, Seq: 101, Low: 100, Input: "b"}}, r.forward(t))
	r.handleResponse(commandResponse{id: first.id})
	r.ensureSession(func(uint64) bool { return true })
	r.redirect(3)
	require.Equal(t, []batch.Command{{Session: 5, Seq: 101, Low: 101, Input: "b"}, batch.OpenMemberSession()},
		r.forward(t), "in a new session, b could be executed twice")
}

func TestNewCommandsWaitForASessionThatNoClientHasUsed(t *testing.T) {
	r := newRouterTest(1, 5)
	withdrawn := r.invoke("a")
	r.batch()
	r.complete(withdrawn, batch.Answer{Status: batch.Withdrawn})
	r.invoke("b")
	for range 2 {
		r.ensureSession(func(uint64) bool { return false })
	}
	require.Equal(t, []batch.Command{batch.OpenMemberSession()}, r.batch())
	r.complete(r.openSession, batch.Answer{Output: "6"})
	r.ensureSession(func(uint64) bool { return false })
	require.Equal(t, []batch.Command{{Session: 6, Seq: 101, Low: 101, Input: "b"}}, r.batch())
	require.Empty(t, r.held)
	require.Nil(t, r.openSession)
}

func TestCanceledCommandsAreReleasedAndSwept(t *testing.T) {
	r := newRouterTest(1, 0)
	var calls []*call
	for range 8 {
		calls = append(calls, r.invoke("a"))
	}
	var held []int
	for _, c := range calls {
		r.cancel(c)
		require.Empty(t, c.command.Input)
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
		r.responses.flush()
		require.Equal(t, []response{{err: ErrBusy}}, r.delivered)
		require.Equal(t, ErrBusy, q.addQuery(&call{command: batch.Command{Input: input}}))
		r.submitInternal(batch.Mark("a"))
		require.Equal(t, limit+1, r.pendingCalls(), "clients do not crowd out the member's own")
	}
}

func TestLargeCommandIsSentAgainToANewLeader(t *testing.T) {
	r := newRouterTest(2, 5)
	r.invoke(strings.Repeat("x", MaxCommand))
	for range 2 {
		require.Len(t, r.forward(t), 1)
		r.redirect(2)
	}
}

func TestOneWaitingCommandDoesNotMakeTheMemberBusy(t *testing.T) {
	r := newRouterTest(1, 5)
	oldest := r.invoke("a")
	r.batch()
	for range batch.MaxAhead {
		r.cancel(r.invoke("b"))
	}
	r.invoke("c")
	require.True(t, r.responses.isEmpty())
	require.Empty(t, r.batch(), "the session would reject it")

	r.complete(oldest, batch.Answer{})
	r.ensureSession(func(uint64) bool { return false })
	commands := r.batch()
	require.Len(t, commands, 1)
	require.NoError(t, commands[0].Validate())
}

func TestPendingControlEntryIsNotProposedAgain(t *testing.T) {
	r := newRouterTest(1, 5)
	for _, text := range []string{"a", "b", "a"} {
		r.submitInternal(batch.Mark(text))
	}
	require.Equal(t, []batch.Command{batch.Mark("a"), batch.Mark("b")}, r.batch())
}

func TestFailedMemberRespondsOnceAndWithoutUnsyncedResults(t *testing.T) {
	r := newRouterTest(1, 5)
	completed, busy := r.invoke("a"), &call{}
	r.invoke("b")
	r.submitInternal(batch.Mark("c"))
	r.complete(completed, batch.Answer{Output: "1"})
	r.responses.add(busy, response{err: ErrBusy})
	r.responses.failAll(ErrDisk)
	r.failAll(ErrDisk)
	r.responses.sendNow(busy, response{err: ErrDisk})
	failed := response{err: outcomeUnknown(ErrDisk)}
	require.Equal(t, []response{failed, {err: ErrBusy}, failed}, r.delivered)
}

// A quarantine fails all commands, and may be lifted later.
func TestSessionIsRequestedAgainAfterFailure(t *testing.T) {
	r := newRouterTest(1, 0)
	r.ensureSession(nil)
	r.failAll(ErrDiffers)
	require.False(t, r.hasQueued())

	r.ensureSession(nil)
	require.Len(t, r.queued, 1)
	require.Equal(t, batch.OpenMemberSession(), r.queued[0].command)
}
