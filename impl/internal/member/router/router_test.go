package router

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

// A routerTest has the router of N1.
type routerTest struct {
	*Router
	outbox    *outbox.Outbox
	network   membertest.Network
	delivered []call.Response
}

func newRouterTest(leader paxos.NodeID, session uint64) *routerTest {
	env, r := membertest.Env(), &routerTest{}
	r.outbox = outbox.New(env, outbox.Config{Network: &r.network, MaxFrame: math.MaxInt,
		PingNumber: membertest.PingNumber})
	responses := call.NewResponseQueue(func(_ *call.Call, response call.Response) {
		r.delivered = append(r.delivered, response)
	})
	r.Router = New(env, Config{Outbox: r.outbox, Peers: peers.NewMonitor(env, r.outbox, 1000), Responses: responses,
		LastID: 99, Admitted: func(*call.Call) {}})
	r.own.session = session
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
	for _, part := range r.network.Drain(t, r.outbox) {
		if m, ok := part.Message.(*peermsg.Command); ok {
			commands = append(commands, m.Command)
		}
	}
	return commands
}

func TestRequeuedCommandsGoFirst(t *testing.T) {
	r := newRouterTest(1, 5)
	r.invoke("refused")
	refused := r.TakeBatch(nil, base.LargeMessage)
	r.invoke("later")

	r.Requeue(refused)
	commands := r.batch()
	require.Len(t, commands, 2)
	require.Equal(t, "refused", commands[0].Input)
}

func TestCommandsKeepTheirKeyWhenSentAgain(t *testing.T) {
	r := newRouterTest(2, 5)
	first, _, canceled := r.invoke("a"), r.invoke("b"), r.invoke("c")
	r.Cancel(canceled)
	require.Equal(t, []batch.Command{{Session: 5, Seq: 100, Low: 100, Input: "a"},
		{Session: 5, Seq: 101, Low: 100, Input: "b"}}, r.forward(t))
	r.HandleResponse(&peermsg.Response{ID: first.ID})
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
	r.Complete(r.own.openSession, batch.Answer{Output: "6"})
	r.EnsureSession(func(uint64) bool { return false })
	require.Equal(t, []batch.Command{{Session: 6, Seq: 101, Low: 101, Input: "b"}}, r.batch())
	require.Empty(t, r.own.held)
	require.Nil(t, r.own.openSession)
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
		held = append(held, len(r.own.held))
	}
	require.Equal(t, []int{8, 8, 8, 8, 3, 3, 1, 0}, held)
}

func TestPendingCallsAreLimitedInNumberAndSize(t *testing.T) {
	queue := membertest.Env().Limits.Queue
	for size, limit := range map[int]int{1: queue.Calls, membertest.MaxCommand: queue.Bytes / membertest.MaxCommand} {
		r, q, input := newRouterTest(1, 5), reads.NewQueue(membertest.Env(), 0), strings.Repeat("x", size)
		for range limit {
			r.invoke(input)
			require.NoError(t, q.AddQuery(&call.Call{Command: batch.Command{Input: input}, Query: true}))
		}
		r.invoke(input)
		r.own.responses.Flush()
		require.Equal(t, []call.Response{{Err: base.ErrBusy}}, r.delivered)
		require.Equal(t, base.ErrBusy, q.AddQuery(&call.Call{Command: batch.Command{Input: input}}))
		r.SubmitInternal(batch.Mark("a"))
		require.Equal(t, limit+1, r.Stats().Pending.Calls, "clients do not crowd out the member's own")
	}
}

func TestLargeCommandIsSentAgainToANewLeader(t *testing.T) {
	r := newRouterTest(2, 5)
	r.invoke(strings.Repeat("x", membertest.MaxCommand))
	for _, next := range []paxos.NodeID{3, 2} {
		require.Len(t, r.forward(t), 1)
		r.Redirect(next)
	}
	leftAt := r.env.Now

	r.env.Now = leftAt.Add(time.Minute)
	r.outbox.MarkDrained(2, leftAt.Add(-1))
	require.Empty(t, r.forward(t), "the first copy may still be on the link")
	r.RepeatLost(2, r.env.Now.Add(1), nil)
	require.False(t, r.route.losesOldest)

	r.Redirect(2)
	r.forward(t)
	r.outbox.MarkDrained(2, leftAt)
	require.Len(t, r.forward(t), 1)
	require.Empty(t, r.forward(t))
}

func TestOneWaitingCommandDoesNotMakeTheMemberBusy(t *testing.T) {
	r := newRouterTest(1, 5)
	oldest := r.invoke("a")
	r.batch()
	for range batch.MaxAhead {
		r.Cancel(r.invoke("b"))
	}
	r.invoke("c")
	require.Zero(t, r.own.responses.Len())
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
	r.own.responses.Add(busy, call.Response{Err: base.ErrBusy})
	r.own.responses.FailAll(base.ErrDisk)
	r.FailAll(base.ErrDisk)
	r.own.responses.SendNow(busy, call.Response{Err: base.ErrDisk})
	failed := call.Response{Err: base.OutcomeUnknown(base.ErrDisk)}
	require.Equal(t, []call.Response{failed, {Err: base.ErrBusy}, failed}, r.delivered)
}

// A quarantine fails all commands, and may be lifted later.
func TestSessionIsRequestedAgainAfterFailure(t *testing.T) {
	r := newRouterTest(1, 0)
	r.EnsureSession(nil)
	r.FailAll(errors.New("quarantined"))
	require.False(t, r.HasQueued())

	r.EnsureSession(nil)
	require.Len(t, r.queued, 1)
	require.Equal(t, batch.OpenMemberSession(), r.queued[0].Command)
}

func TestCanceledCommandKeepsItsCreditUntilItsFateIsKnown(t *testing.T) {
	for name, settle := range map[string]func(r *routerTest, c *call.Call){
		"it has a response":  func(r *routerTest, c *call.Call) { r.HandleResponse(&peermsg.Response{ID: c.ID}) },
		"it is lost":         func(r *routerTest, _ *call.Call) { r.RepeatLost(2, r.env.Now.Add(1), nil) },
		"the leader changes": func(r *routerTest, _ *call.Call) { r.Redirect(3) },
	} {
		r := newRouterTest(2, 5)
		fillsWindow := strings.Repeat("x", r.env.Limits.MinWindow)
		first, second, free := r.invoke(fillsWindow), r.invoke(fillsWindow), r.invoke(fillsWindow)
		last := strings.Repeat("d", 5000) // too large to pass beside a full window
		r.invoke(last)
		require.Len(t, r.forward(t), 2)
		for _, c := range []*call.Call{first, second, free} {
			r.Cancel(c)
		}
		r.AdmitWaiting()
		require.Empty(t, r.forward(t))
		require.Equal(t, base.Usage{Calls: 1, Bytes: len(last)}, r.Stats().Pending)

		settle(r, first)
		r.AdmitWaiting()
		sent := r.forward(t)
		require.Len(t, sent, 1, name)
		require.Equal(t, last, sent[0].Input, name)
		require.Zero(t, r.own.responses.Len(), name)
	}
}

func TestOnlyANewLeaderMayLoseACommandOnce(t *testing.T) {
	for age, allowed := range map[time.Duration]int{0: 1, time.Minute: 0} {
		r := newRouterTest(2, 5)
		r.env.Now = r.env.Now.Add(age)
		r.invoke("a")
		r.route.waitingSince = r.env.Now
		for losses := 1; losses <= allowed+1; losses++ {
			r.forward(t)
			r.env.Now = r.env.Now.Add(r.route.hopTimeout() + 1)
			r.RepeatLost(2, r.env.Now, nil)
			require.Equal(t, losses > allowed, r.route.hopHasFailed(), "loss %d of a leader of age %v", losses, age)
		}
	}
}

// Each new session holds up all commands, and evicts that of a client.
func TestSessionIsReplacedOnlyIfItHasWithdrawnACommandOfTheMember(t *testing.T) {
	r := newCluster(t, 1)
	opens := func(session string) bool {
		r.EnsureSession(func(uint64) bool { return false })
		proposed := r.propose()
		for _, c := range proposed {
			r.Complete(c, batch.Answer{Output: session})
		}
		return len(proposed) > 0
	}
	require.True(t, opens("9"))
	calls := []*call.Call{{MemberSession: true}, {Command: commandOf(1)}, {MemberSession: true}, {MemberSession: true}}
	for _, c := range calls {
		r.Submit(c)
	}
	r.propose()
	withdrawn := batch.Answer{Status: batch.Withdrawn}
	for i, a := range []batch.Answer{{}, withdrawn, withdrawn, withdrawn} {
		r.HandleResponse(&peermsg.Response{ID: calls[i].ID, Answer: a})
		require.Equal(t, i == 2, opens("10"), i)
	}
}

func TestCanceledCommandDoesNotBlockThoseThatAwaitTheSession(t *testing.T) {
	r := newCluster(t, 1)
	r.env.Limits.Queue.Calls = 4
	r.EnsureSession(nil)
	r.Complete(r.propose()[0], batch.Answer{Output: "5"})
	oldest := r.submit(1, 0)
	for range 10 {
		r.Complete(r.submit(1, 0), batch.Answer{})
	}
	r.propose()
	calls := []*call.Call{{MemberSession: true}, {MemberSession: true}, {MemberSession: true}}
	for _, c := range calls {
		r.Submit(c)
	}
	r.Cancel(calls[0])
	r.Complete(oldest, batch.Answer{})
	r.EnsureSession(func(uint64) bool { return false })
	require.Equal(t, calls[1:], r.propose())
}
