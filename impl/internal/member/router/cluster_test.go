package router

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/paxos"
)

// A cluster has the router of N1, and plays its event loop and its peers.
type cluster struct {
	*Router
	t         *testing.T
	env       *base.Env
	outbox    *outbox.Outbox
	monitor   *peers.Monitor
	responses *call.ResponseQueue

	members   paxos.Addresses
	peer      [5]fakePeer
	applyTime time.Duration

	inbox              []peermsg.Part // the messages on the links; From is their receiver
	delivered          map[*call.Call]call.Response
	admissions, frames int
	seen
}

// A fakePeer answers pings and holds commands, unless it is told otherwise.
type fakePeer struct {
	isDown, losesCommands, sendsNoList bool

	held []uint64
}

// seen is what has happened during a run.
type seen struct {
	hops                  []paxos.NodeID // the receiver of each copy of a command
	probes, pings, stalls int
}

const turnLength = paxos.LeaderTimeout / 20

func newCluster(t *testing.T, leader paxos.NodeID) *cluster {
	return newClusterIn(t, membertest.Env(), leader)
}

func newClusterIn(t *testing.T, env *base.Env, leader paxos.NodeID) *cluster {
	r := &cluster{t: t, env: env, members: membertest.ThreeMembers, delivered: map[*call.Call]call.Response{}}
	r.outbox = outbox.New(env, outbox.Config{Network: r, MaxFrame: math.MaxInt,
		PingNumber: func() uint64 { return r.monitor.PingNumber() }})
	r.monitor = peers.NewMonitor(env, r.outbox, 1000)
	r.responses = call.NewResponseQueue(func(c *call.Call, response call.Response) { r.delivered[c] = response })
	r.Router = New(env, Config{Outbox: r.outbox, Peers: r.monitor, Responses: r.responses,
		Admitted: func(*call.Call) { r.admissions++ }})
	r.Redirect(leader)
	return r
}

func (r *cluster) Send(to paxos.NodeID, frame []byte, _ bool) bool {
	parts, err := peermsg.Decode(to, slices.Clone(frame))
	if err != nil || to == 0 || to == r.env.Self {
		r.t.Fatalf("bad frame for %v: %v", to, err)
	}
	r.inbox = append(r.inbox, parts...)
	r.frames++
	return true
}

func (r *cluster) flush() (parts []peermsg.Part) {
	r.outbox.Flush()
	r.responses.Flush()
	parts, r.inbox = r.inbox, nil
	return parts
}

// sent empties the links, and returns the messages of one type.
func sent[M peermsg.Message](r *cluster) (messages []M) {
	for _, part := range r.flush() {
		if m, ok := part.Message.(M); ok {
			messages = append(messages, m)
		}
	}
	return messages
}

var filler = strings.Repeat("x", membertest.MaxCommand)

func commandOf(size int) batch.Command {
	return batch.Command{Session: 9, Seq: 1, Low: 1, Input: filler[:size]}
}

// submit adds the command of a client with its own session. A timeout of 0 means none.
func (r *cluster) submit(size int, timeout time.Duration) *call.Call {
	c := &call.Call{Command: commandOf(size)}
	if timeout > 0 {
		c.Deadline = r.env.Now.Add(timeout)
	}
	r.Submit(c)
	return c
}

func (r *cluster) accept(from paxos.NodeID, id uint64, leader paxos.NodeID) {
	r.Accept(from, &peermsg.Command{ID: id, Command: commandOf(1)}, leader)
}

// propose takes all queued commands.
func (r *cluster) propose() (calls []*call.Call) {
	for i := 0; i < 1000 && r.HasQueued(); i++ {
		calls = append(calls, r.TakeBatch(nil, math.MaxInt)...)
	}
	return calls
}

func (r *cluster) wait(d time.Duration) { r.env.Now = r.env.Now.Add(d) }

func (r *cluster) admitAfter(d time.Duration) {
	r.wait(d)
	r.AdmitWaiting()
}

// hear has a peer answer a probe.
func (r *cluster) hear(from paxos.NodeID) {
	number := peermsg.UrgentPing | r.monitor.PingNumber()
	r.monitor.HandleLatency(from, peermsg.PongLatency{Number: number})
	condition := peermsg.Condition{KnowsDeadlines: true}
	r.monitor.HandleCondition(from, peermsg.PongCondition{Number: number, Condition: condition})
}

// serve has a peer respond to the first command that it holds, if any.
func (r *cluster) serve(from paxos.NodeID) {
	if p := &r.peer[from]; len(p.held) > 0 {
		r.HandleResponse(&peermsg.Response{ID: p.held[0]})
		p.held = p.held[1:]
	}
}

// run runs the turns of a follower for some time. Each begins with the given actions.
func (r *cluster) run(d time.Duration, actions ...func()) seen {
	r.seen = seen{}
	for range d / turnLength {
		for _, act := range actions {
			act()
		}
		r.AdmitWaiting()
		if r.WatchForwarded(func() paxos.Addresses { return r.members }, r.applyTime) {
			r.stalls++
		}
		r.ForwardQueued()
		r.monitor.Tick(paxos.AddressesOf(2, 3, 4), false)
		parts, sentAt := r.flush(), r.env.Now
		r.wait(turnLength)
		for _, part := range parts {
			r.receive(part.From, part.Message, sentAt)
		}
	}
	return r.seen
}

func (r *cluster) receive(at paxos.NodeID, message peermsg.Message, sentAt time.Time) {
	p := &r.peer[at]
	switch m := message.(type) {
	case *peermsg.Command:
		arrives := !p.isDown && !p.losesCommands
		r.hops = append(r.hops, at)
		if arrives && !slices.Contains(p.held, m.ID) {
			p.held = append(p.held, m.ID)
		}
	case peermsg.Ping:
		switch {
		case p.isDown:
		case m.Number&peermsg.UrgentPing != 0:
			r.probes++
			r.hear(at)
		case !p.sendsNoList:
			r.pings++
			var held peermsg.IDRanges
			for _, id := range slices.Sorted(slices.Values(p.held)) {
				held = held.With(id)
			}
			r.outbox.MarkDrained(at, sentAt)
			r.RepeatLost(at, sentAt, held)
		}
	}
}
