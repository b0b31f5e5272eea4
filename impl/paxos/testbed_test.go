package paxos

import (
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This file has the cluster on which the rules of elections, routes, trials and gaps are tested.
// Each of those tests builds the situation that needs one rule, and bounds what a caller sees.
// A rule without such a situation has a test of one node, at the end of its file.

const (
	hop          = LeaderTimeout / 200              // the delay of a short link
	promptly     = 8 * hop                          // a call that waits for no timer
	failover     = LeaderTimeout + 2*FollowInterval // a call that waits for one election
	routeTimeout = routeTicks * FollowInterval
	detour       = routeTimeout + InvokeRetransmit + promptly // a call that waits for the next route
	maxTrialTime = maxTrialFactor * LeaderTimeout
)

// A testbed runs nodes in virtual time. Nothing in it is random.
type testbed struct {
	delay time.Duration       // of a message between two nodes
	lose  func(Envelope) bool // picks messages to lose, besides those on cut links; may be nil

	t       *testing.T
	config  *Config
	nodes   map[Address]*Node // those that run
	disks   map[Address]Durable
	cuts    [MaxAddress + 1]Addresses // whom each node does not reach
	now     time.Duration
	events  []testEvent // in the order of their times
	steps   int
	calls   []*testCall // a call's number is its index plus one
	ballots int         // how many have started
	onSend  func(Envelope)
}

type testEvent struct {
	at  time.Duration
	run func()
}

// A testCall is a write or a read.
type testCall struct {
	node         Address
	began, ended time.Duration
	served       bool
	repeats      bool // another write follows it at once
}

// newLeaderless returns a new cluster. Its nodes tick together until they restart.
func newLeaderless(t *testing.T, size int) *testbed {
	c := &testbed{t: t, delay: hop, config: config(size), nodes: map[Address]*Node{}, disks: map[Address]Durable{}}
	for _, a := range c.config.Members {
		c.disks[a] = voter(c.config, a, Durable{}).Durable()
		c.start(a)
	}
	return c
}

// newTestbed returns an idle cluster that N1 leads. That first ballot does not count.
func newTestbed(t *testing.T, size int) *testbed {
	c := newLeaderless(t, size)
	c.campaign(1)
	c.wait(promptly)
	require.True(t, c.nodes[1].Leader.Leads())
	c.ballots = 0
	return c
}

// start starts nodes from their disks. A node without one joins the cluster.
func (c *testbed) start(nodes ...Address) {
	for _, a := range nodes {
		disk := c.disks[a]
		disk.Disk = DiskID(a)
		var out Out
		c.nodes[a] = NewNode(c.config, a, disk, false, &out)
		c.carryOut(c.nodes[a], &out)
	}
}

func (c *testbed) crash(nodes ...Address) {
	for _, a := range nodes {
		c.disks[a] = c.nodes[a].Durable()
		delete(c.nodes, a)
	}
}

func (c *testbed) restart(nodes ...Address) {
	c.crash(nodes...)
	c.start(nodes...)
}

// join adds a member, and waits until it votes.
func (c *testbed) join(a Address) {
	c.start(a)
	require.True(c.t, c.runUntil(maxTrialTime, func() bool { return c.nodes[a].Stage() == StageVoter }))
	c.wait(failover)
}

// remove has N1 remove a member, and waits until that has taken effect.
func (c *testbed) remove(a Address) {
	c.step(1, func(n *Node, out *Out) { n.Remove(a, out) })
	c.wait(2 * promptly)
	r := c.nodes[1].Replica
	require.False(c.t, r.Voters.Members(r.Slot).Has(a))
}

// survivor returns the first member that runs.
func (c *testbed) survivor() Address {
	a := Address(1)
	for c.nodes[a] == nil {
		a++
	}
	return a
}

func (c *testbed) campaign(a Address) { c.step(a, func(n *Node, out *Out) { n.Campaign(out) }) }

// heartbeat has a leader send a heartbeat now.
func (c *testbed) heartbeat(a Address) {
	c.step(a, func(n *Node, out *Out) {
		n.Fire(Timer{n.Leader.ID(), Heartbeat}, out)
		out.Alarms = nil // the periodic timer is still pending
	})
}

// inject sends a message that was delayed, or whose cause does not matter.
func (c *testbed) inject(from, to Address, m Message) { c.send(Envelope{c.config.ID, from, to, m}) }

// cut cuts the links from one node to others. The reverse links stay.
func (c *testbed) cut(from Address, to ...Address) { c.cuts[from] |= AddressesOf(to...) }

// separate cuts the links between a and the others, both ways.
func (c *testbed) separate(a Address, others ...Address) {
	for _, b := range others {
		c.cut(a, b)
		c.cut(b, a)
	}
}

func (c *testbed) isolate(a Address) { c.separate(a, c.config.Members...) }

// deafen cuts all links to a.
func (c *testbed) deafen(a Address) {
	for _, b := range c.config.Members {
		c.cut(b, a)
	}
}

// heal ends all loss of messages.
func (c *testbed) heal() {
	clear(c.cuts[:])
	c.lose = nil
}

// carries reports whether e has a message of type M.
func carries[M Message](e Envelope) bool {
	_, ok := e.Message.(M)
	return ok
}

// write begins a new client's command at a.
func (c *testbed) write(a Address) *testCall {
	return c.begin(a, func(n *Node, out *Out) { n.Invoke(ClientID(len(c.calls)), 1, "x", out) })
}

// read begins a read at a.
func (c *testbed) read(a Address) *testCall {
	return c.begin(a, func(n *Node, out *Out) { n.Read(uint64(len(c.calls)), out) })
}

// keepWriting keeps a write open at each of the nodes.
func (c *testbed) keepWriting(nodes ...Address) {
	for _, a := range nodes {
		c.write(a).repeats = true
	}
}

func (c *testbed) begin(a Address, take func(*Node, *Out)) *testCall {
	call := &testCall{node: a, began: c.now}
	c.calls = append(c.calls, call)
	c.step(a, take)
	return call
}

// serves runs the cluster until the call ends, and fails if its latency exceeds bound.
func (c *testbed) serves(call *testCall, bound time.Duration) {
	c.t.Helper()
	if !c.runUntil(bound+10*maxTrialTime, func() bool { return call.served }) {
		c.t.Fatalf("the call at %v is still open after %v, want at most %v", call.node, c.now-call.began, bound)
	}
	if latency := call.ended - call.began; latency > bound {
		c.t.Fatalf("the call at %v took %v, want at most %v", call.node, latency, bound)
	}
}

// keepsServing writes at a for some time, and fails if any latency exceeds bound.
func (c *testbed) keepsServing(a Address, period, bound time.Duration) {
	c.t.Helper()
	for end := c.now + period; c.now < end; {
		c.serves(c.write(a), bound)
	}
}

// startedBallots fails unless exactly so many ballots have started.
func (c *testbed) startedBallots(want int) {
	c.t.Helper()
	if c.ballots != want {
		c.t.Fatalf("%d ballots have started, want %d", c.ballots, want)
	}
}

// countSent runs the cluster for some time, and counts the matching messages, lost or not.
func (c *testbed) countSent(period time.Duration, matches func(Envelope) bool) (count int) {
	c.onSend = func(e Envelope) {
		if matches(e) {
			count++
		}
	}
	c.wait(period)
	c.onSend = nil
	return count
}

func (c *testbed) wait(d time.Duration) { c.runUntil(d, func() bool { return false }) }

// waitAlmost runs the cluster until just before the given number of ticks have passed.
func (c *testbed) waitAlmost(ticks time.Duration) {
	c.wait(ticks*FollowInterval - c.now%FollowInterval - promptly)
}

// waitFor runs the cluster until a matching message is sent, and returns its sender.
func (c *testbed) waitFor(matches func(Envelope) bool) (sender Address) {
	c.t.Helper()
	c.onSend = func(e Envelope) {
		if matches(e) {
			sender = e.From
		}
	}
	if !c.runUntil(10*maxTrialTime, func() bool { return sender != 0 }) {
		c.t.Fatal("no node sends the awaited message")
	}
	c.onSend = nil
	return sender
}

// runUntil runs the cluster until done, and reports whether that was within limit.
func (c *testbed) runUntil(limit time.Duration, done func() bool) bool {
	for end := c.now + limit; !done(); {
		if len(c.events) == 0 || c.events[0].at > end {
			c.now = end
			return false
		}
		next := c.events[0]
		c.now, c.events = next.at, c.events[1:]
		next.run()
	}
	return true
}

func (c *testbed) after(d time.Duration, run func()) {
	i := sort.Search(len(c.events), func(i int) bool { return c.events[i].at > c.now+d })
	c.events = slices.Insert(c.events, i, testEvent{c.now + d, run})
}

// step takes a step of a, unless it is down.
func (c *testbed) step(a Address, take func(*Node, *Out)) {
	const maxSteps = 500_000 // a storm of messages must not take all memory
	if c.steps++; c.steps+len(c.events) > maxSteps {
		c.t.Fatalf("more than %d steps in %v", maxSteps, c.now)
	}
	if n := c.nodes[a]; n != nil {
		var out Out
		take(n, &out)
		c.carryOut(n, &out)
	}
}

func (c *testbed) carryOut(n *Node, out *Out) {
	for _, w := range out.Writes {
		if _, ok := w.(Scouted); ok {
			c.ballots++
		}
	}
	for _, e := range out.Messages {
		c.send(e)
	}
	for _, alarm := range out.Alarms {
		c.after(alarm.After, func() {
			if c.nodes[n.Self] == n { // a crash voids the timers
				c.step(n.Self, func(n *Node, out *Out) { n.Fire(alarm.Timer, out) })
			}
		})
	}
	for _, answer := range out.Answers {
		number := uint64(answer.ClientID)
		if number == 0 {
			number = answer.Seq // of a read
		}
		call := c.calls[number-1]
		call.served, call.ended = true, c.now
		if call.repeats {
			c.keepWriting(call.node)
		}
	}
}

// send sends e. A node's messages to itself arrive at once, and only a crash loses them.
func (c *testbed) send(e Envelope) {
	if c.onSend != nil {
		c.onSend(e)
	}
	delay := c.delay
	if e.From == e.To {
		delay = 0
	} else if c.cuts[e.From].Has(e.To) || c.lose != nil && c.lose(e) {
		return
	}
	sender := c.nodes[e.From]
	c.after(delay, func() {
		if e.From == e.To && c.nodes[e.To] != sender {
			return
		}
		c.step(e.To, func(n *Node, out *Out) {
			if err := n.Receive(e, out); err != nil {
				c.t.Fatal(err)
			}
		})
	})
}
