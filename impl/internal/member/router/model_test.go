package router

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Whatever the order of events, a client gets its own result, no command leaves after its caller
// has given up, and the counts do not drift. Those decide about ErrBusy and readiness.
func TestRouterAgainstTheSetOfWaitingClients(t *testing.T) {
	for seed := range uint64(10) {
		env, random := membertest.Env(), rand.New(rand.NewPCG(seed, 0))
		env.Limits.MinWindow = 200
		leader := paxos.NodeID(1)
		r := newClusterIn(t, env, leader)
		var (
			clients  []*call.Call
			waiting  = map[*call.Call]string{} // their inputs, which the state machine echoes
			results  []func()
			canceled uint64
		)
		send := func() {
			r.AdmitWaiting()
			answer := func(c batch.Command) batch.Answer {
				require.NotEmpty(t, c.Input, "seed %d", seed)
				return batch.Answer{Output: c.Input}
			}
			if leader == env.Self {
				for _, c := range r.propose() {
					a := answer(c.Command)
					results = append(results, func() { r.Complete(c, a) })
				}
			} else if leader != 0 {
				r.ForwardQueued()
				for _, m := range sent[*peermsg.Command](r) {
					response := &peermsg.Response{ID: m.ID, Answer: answer(m.Command)}
					results = append(results, func() { r.HandleResponse(response); r.HandleResponse(response) })
				}
			}
		}

		const faultySteps = 300
		for step := 0; step < faultySteps || len(waiting) > 0; step++ {
			require.Less(t, step, 3*faultySteps, "seed %d: a client gets no response", seed)
			event := random.IntN(40)
			if step >= faultySteps {
				event = 39
				if leader == 0 {
					leader = 2
					r.Redirect(leader)
				}
			}
			switch {
			case event == 0:
				r.FailAll(base.ErrDisk)
				for c := range waiting {
					require.ErrorIs(t, r.delivered[c].Err, base.ErrDisk, "seed %d", seed)
					delete(r.delivered, c)
				}
				clear(waiting)
			case event < 3:
				leader = paxos.NodeID(random.IntN(3))
				r.Redirect(leader)
			case event < 6:
				r.accept(3, uint64(1+step), leader)
			case event < 22 || len(clients) == 0:
				c := &call.Call{Command: batch.Command{Session: 9, Seq: 1, Low: 1, Input: strconv.Itoa(step)}}
				clients, waiting[c] = append(clients, c), c.Command.Input
				r.Submit(c)
			case event < 29:
				i := max(0, len(clients)-1-random.IntN(10))
				c := clients[i]
				clients = slices.Delete(clients, i, i+1)
				if _, ok := waiting[c]; ok {
					canceled++
				}
				delete(waiting, c)
				r.Cancel(c)
			default:
				send()
				if len(results) > 0 {
					i := random.IntN(len(results))
					results[i]()
					results = slices.Delete(results, i, i+1)
				}
			}

			r.flush()
			for c, response := range r.delivered {
				require.Equal(t, call.Response{Answer: batch.Answer{Output: waiting[c]}}, response, "seed %d", seed)
				delete(waiting, c)
			}
			clear(r.delivered)
			var pending base.Usage
			for _, input := range waiting {
				pending.Add(len(input))
			}
			require.Equal(t, pending, r.Stats().Pending, "seed %d, step %d", seed, step)
		}
		require.Equal(t, canceled, r.Stats().Canceled, "seed %d", seed)
	}
}
