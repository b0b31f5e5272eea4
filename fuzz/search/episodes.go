package search

import (
	"math/rand/v2"
	"reflect"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// episodes is a Scheduler that aims at what clients can observe. A lost write or a stale read needs
// several operations to complete, each on another quorum that has missed something. Schedulers that
// pick single events at random rarely get that far.
//
// It therefore divides a run into episodes. An episode may restart nodes, picks a group of nodes,
// has a client of the group call, and lets only the group work. Messages to other nodes are lost or
// held back, and held messages may arrive in a later episode. (Twins also varies the partition from
// round to round: Bano et al., Twins: BFT Systems Made Robust, OPODIS 2021.)
type episodes struct {
	r       *rand.Rand
	left    int // episodes still to begin
	current episode
	intents []func(sim.View) (sim.Act, bool) // acts with which the episode begins
}

// An episode is a period in which one group of nodes works.
type episode struct {
	group       paxos.Addresses
	steps       int             // steps until the episode ends
	awaited     int             // the episode ends when this client has its response; -1 for none
	lastHeld    uint64          // pending events up to this ID were left by earlier episodes
	release     float64         // probability in each step that such a message arrives
	reorder     float64         // probability in each step that a random event is chosen, not the earliest
	lossy       bool            // blocked messages are lost instead of held
	noDecisions bool            // Decisions between nodes are blocked, so followers vote without learning
	noWelcomes  bool            // Welcomes are blocked, so a lagging node cannot catch up by snapshot
	impatient   bool            // election timers fire before most other timers
	blockedType reflect.Type    // messages of this type are blocked
	blockedAt   paxos.Addresses // at these receivers
}

// blockable lists the messages that an episode may block at some receivers.
var blockable = []paxos.Message{
	paxos.Prepare{}, paxos.Promise{}, paxos.Accept{}, paxos.Accept{}, paxos.Accepted{}, paxos.Preempted{},
	paxos.Propose{}, paxos.Ask{}, paxos.Told{},
}

const (
	maxEpisodeSteps = 80
	maxPending      = 48 // beyond this, blocked messages are lost: each step scans all pending events
)

func newEpisodes(r *rand.Rand, count int) sim.Scheduler { return &episodes{r: r, left: count} }

func (e *episodes) Next(v sim.View) (sim.Act, bool) {
	for {
		for len(e.intents) > 0 {
			intent := e.intents[0]
			e.intents = e.intents[1:]
			if a, ok := intent(v); ok {
				return a, true
			}
		}
		if c := &e.current; c.steps > 0 && (c.awaited < 0 || slices.Contains(v.Waiting(), c.awaited)) {
			if a, ok := e.step(v); ok {
				return a, true
			}
		}
		if e.left == 0 || v.Idle() {
			return sim.Act{}, false
		}
		e.left--
		e.begin(v)
	}
}

func (e *episodes) oneIn(n int) bool { return e.r.IntN(n) == 0 }

// begin draws the next episode.
func (e *episodes) begin(v sim.View) {
	members := v.Members()
	e.current = episode{
		group: e.drawGroup(v), steps: maxEpisodeSteps, awaited: -1, lossy: e.oneIn(3), noDecisions: !e.oneIn(3),
		release: []float64{0, 0, 0.05, 0.3}[e.r.IntN(4)], reorder: []float64{0, 0, 0.1, 0.5}[e.r.IntN(4)],
	}
	c := &e.current
	c.noWelcomes, c.impatient = c.noDecisions && e.oneIn(2), !e.oneIn(3)
	if v.Slots() == 0 { // let the cluster bootstrap
		c.noDecisions, c.noWelcomes, c.impatient, c.release = e.oneIn(4), false, false, 1
	}
	calls := []int{0, 1, 1, 1, 1, 2}[e.r.IntN(6)]
	if e.oneIn(4) || calls == 0 || c.group.Len() <= len(members)/2 {
		c.steps = 1 + e.r.IntN(2<<e.r.IntN(5))
	}
	if e.oneIn(3) {
		c.blockedType = reflect.TypeOf(blockable[e.r.IntN(len(blockable))])
		c.steps = min(c.steps, 8+e.r.IntN(40)) // the call may never complete
		for _, a := range members {
			if !e.oneIn(3) {
				c.blockedAt = c.blockedAt.With(a)
			}
		}
	}
	for i := range v.Len() {
		c.lastHeld = max(c.lastHeld, v.Pending(i).ID)
	}
	if e.oneIn(3) {
		victim, all := members[e.r.IntN(len(members))], e.oneIn(4)
		for _, a := range members {
			if all || a == victim {
				e.intents = append(e.intents, crashIntent(a, !all && e.oneIn(4)), restartIntent(a))
			}
		}
	}
	if e.oneIn(8) {
		retry := sim.Act{Kind: sim.Retry, Which: uint8(e.r.Uint32()), How: uint8(e.r.IntN(len(members)))}
		e.intents = append(e.intents, func(v sim.View) (sim.Act, bool) { return retry, len(v.Waiting()) > 0 })
	}
	for range calls {
		e.intents = append(e.intents, e.startCall)
	}
}

// drawGroup returns all nodes, a bare majority, or one node.
func (e *episodes) drawGroup(v sim.View) (group paxos.Addresses) {
	members := v.Members()
	size := len(members)/2 + 1
	switch {
	case v.Slots() == 0 && !e.oneIn(4), e.oneIn(6):
		size = len(members)
	case e.oneIn(8):
		size = 1
	}
	for _, i := range e.r.Perm(len(members))[:size] {
		group = group.With(members[i])
	}
	return group
}

// crashIntent returns the intent to crash a node. With wipe, the node also loses its disk if the
// cluster survives that.
func crashIntent(node paxos.Address, wipe bool) func(sim.View) (sim.Act, bool) {
	return func(v sim.View) (sim.Act, bool) {
		a := sim.Act{Kind: sim.Kill}
		if wipe && v.Spared(node) {
			a.Kind = sim.Wipe
		}
		for _, other := range v.Members() {
			if other < node && v.Node(other) != nil && (a.Kind == sim.Kill || v.Spared(other)) {
				a.Which++
			}
		}
		return a, v.Node(node) != nil
	}
}

func restartIntent(node paxos.Address) func(sim.View) (sim.Act, bool) {
	return func(v sim.View) (sim.Act, bool) {
		for i := range v.Len() {
			if p := v.Pending(i); p.Kind == sim.Restarting && p.Node == node {
				return trigger(i), true
			}
		}
		return sim.Act{}, false
	}
}

// startCall makes an idle client of the group call, and the episode wait for the response.
func (e *episodes) startCall(v sim.View) (a sim.Act, ok bool) {
	waiting, seen := v.Waiting(), 0
	for i := range v.Len() {
		p := v.Pending(i)
		if p.Kind != sim.ClientTurn || !e.current.group.Has(p.Node) || slices.Contains(waiting, p.Client) {
			continue
		}
		if seen++; e.oneIn(seen) {
			a, e.current.awaited = trigger(i), p.Client
		}
	}
	return a, seen > 0
}

// step chooses the next event of the group: a message if there is one, or else a timer.
func (e *episodes) step(v sim.View) (sim.Act, bool) {
	c := &e.current
	shuffle := e.r.Float64() < c.reorder
	message, timer, held := choice{random: shuffle}, choice{random: shuffle}, choice{random: true}
	var election, follow choice
	droppable := 0 // rank among the messages that Drop can select
	for i := range min(v.Len(), 256) {
		p := v.Pending(i)
		remote := p.Kind == sim.Message && p.Envelope.From != p.Node
		blocked := !c.group.Has(p.Node) || p.Kind == sim.Message && c.blocks(&p.Envelope)
		switch fresh := p.ID > c.lastHeld; {
		case blocked && remote && (fresh && c.lossy || isPeriodic(p.Envelope.Message) ||
			v.Len() > maxPending && e.oneIn(8)):
			return sim.Act{Kind: sim.Drop, Which: uint8(droppable)}, true
		case blocked, p.Kind == sim.ClientTurn:
		case p.Kind != sim.Message:
			timer.offer(e.r, i)
			if p.Timer.Kind == paxos.ElectionTimeout {
				election.offer(e.r, i)
			} else if p.Timer.Kind == paxos.FollowTimeout {
				follow.offer(e.r, i)
			}
		case fresh:
			message.offer(e.r, i)
		default:
			held.offer(e.r, i)
		}
		if remote {
			droppable++
		}
	}
	c.steps--
	switch {
	case held.seen > 0 && e.r.Float64() < c.release:
		return trigger(held.rank), true
	case message.seen > 0:
		return trigger(message.rank), true
	case c.impatient && election.seen > 0:
		return trigger(election.rank), true
	case c.impatient && follow.seen > 0 && !e.oneIn(3):
		return trigger(follow.rank), true
	}
	return trigger(timer.rank), timer.seen > 0
}

func (c *episode) blocks(e *paxos.Envelope) bool {
	switch e.Message.(type) {
	case paxos.Decision:
		return c.noDecisions && e.From != e.To
	case paxos.Welcome:
		return c.noWelcomes
	}
	return c.blockedAt.Has(e.To) && reflect.TypeOf(e.Message) == c.blockedType
}

// isPeriodic reports whether m is a heartbeat or a report of its absence. Holding those back only
// fills the queue.
func isPeriodic(m paxos.Message) bool {
	switch m.(type) {
	case paxos.Active, paxos.Stalled:
		return true
	}
	return false
}

// trigger returns the act that makes the pending event of this rank happen.
func trigger(rank int) sim.Act { return sim.Act{Kind: sim.Step, Which: uint8(rank)} }

// A choice picks the first of the ranks that it is offered, or a random one.
type choice struct {
	random bool
	seen   int
	rank   int
}

func (c *choice) offer(r *rand.Rand, rank int) {
	if c.seen++; c.seen == 1 || c.random && r.IntN(c.seen) == 0 {
		c.rank = rank
	}
}
