package sim

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// A prober is the state of a probe, which checks that one call ends although the faults do not; see
// package probe. A probe follows a plan of stages. The prober knows the current stage, says which
// nodes and links that stage breaks, and manages the probe's clients: a few steady writers that
// keep the log moving, and the caller, whose call must end. probe.go runs the nodes accordingly.
type prober struct {
	*timeline
	nodes   nodeList
	network *network
	clients *clients

	seed     uint16 // draws the times of the first events, and the links' delays
	maxSteps int    // the value of Stats.Steps above which the probe fails
	result   *probe.Result

	stage   probe.Stage
	began   time.Duration // when the stage began
	flaps   flapState     // the faults that come and go
	writers []*client     // the steady writers, or nil
	caller  *client       // the client of the stage's last call, or nil

	leaders       []leaderWatch // by node
	lastWork      time.Duration // when a node last wrote a vote or a ballot
	deadlines     uint64        // the generation of the deadlineEvent; earlier ones are ignored
	clusterBuffer probe.Cluster // reused by the method cluster
}

// maxProbeSteps ends a probe whose messages or timers multiply.
const maxProbeSteps = 500_000

// cluster returns the nodes as they are now. The next call overwrites the result.
func (p *prober) cluster() probe.Cluster {
	p.clusterBuffer = p.nodes.cluster(p.clusterBuffer)
	return p.clusterBuffer
}

// A timedEvent is an event that has been taken from the queue.
type timedEvent struct {
	event
	due time.Duration
}

// requeue fills the queue with the given events, at random times within a period of each timer.
// Under a Scheduler, most events are overdue, and would otherwise all happen at once.
func (p *prober) requeue(pending []timedEvent) {
	p.queue.resetAsHeap()
	random := Seeded(uint64(p.seed))
	for _, e := range pending {
		period := paxos.FollowInterval
		switch e.timer.Kind {
		case paxos.CatchupTimeout, paxos.CheckpointTimeout:
			period = paxos.CatchupInterval
		case paxos.Heartbeat:
			period = heartbeatInterval
		}
		if p.seed != 0 { // the seed 0 keeps the due times
			e.due = p.now + period*time.Duration(random.Choose(1000))/1000
		}
		if e.kind == messageEvent {
			p.network.expectArrival(e.due)
		}
		*p.queue.push(e.due) = e.event
	}
}

// enterStage makes s the current stage. The clients of earlier calls give up.
func (p *prober) enterStage(s probe.Stage) {
	p.dismissClients(s.Writer)
	if !slices.Equal(s.Flaps, p.stage.Flaps) {
		p.replaceFlaps(s.Flaps)
	}
	p.stage, p.began = s, p.now
	p.network.fixDelays(p.seed, s.Delay)
}

// deferVoteOf keeps the given learner from asking for a vote, and lets all others ask. learner may
// be 0 for none.
func (p *prober) deferVoteOf(learner paxos.NodeID) {
	for _, n := range p.nodes[1:] {
		if n.up {
			n.paxos.DeferVote = n.address == learner
		}
	}
}

// dismissClients makes all clients give up, except the steady writers if they are at the given node
// and that node is up. With 0, no client is spared.
func (p *prober) dismissClients(writer paxos.NodeID) {
	if writer != p.stage.Writer || p.stage.Down.Has(writer) {
		p.writers = nil
	}
	for _, c := range p.clients.list {
		if !slices.Contains(p.writers, c) {
			p.clients.giveUp(c)
		}
	}
	p.caller = nil
}

// startWriters adds the steady writers, if the stage wants some and has none from the stage before.
func (p *prober) startWriters() {
	if p.stage.Writer == 0 || p.writers != nil {
		return
	}
	for range probe.Writers {
		p.writers = append(p.writers, p.clients.add(p.nodes[p.stage.Writer]))
	}
	*p.queue.push(p.now) = event{kind: clientEvent, owner: p.writers[0].index}
}

// nextWriter handles the event of the steady writers, and schedules the next one. It returns a
// writer that can call now, or nil.
func (p *prober) nextWriter(e *event) *client {
	if p.writers == nil || p.writers[0].index != e.owner {
		return nil // the event belongs to earlier writers
	}
	*p.queue.push(p.now + p.stage.Pace()) = *e
	if a := p.stage.Writer; p.isFlappedDown(a) || p.now < p.flaps.resumeAt[a] {
		return nil
	}
	if i := slices.IndexFunc(p.writers, func(c *client) bool { return !c.open }); i >= 0 {
		return p.writers[i]
	}
	return nil
}

// isSettled reports whether all nodes follow one leader and are idle, after a leader timeout
// without faults or work.
func (p *prober) isSettled() bool {
	s := &p.stage
	wasCalm := s.For >= paxos.LeaderTimeout && s.Delay <= probe.BoundedDelay && len(s.Cut)+len(s.Flaps) == 0
	isQuiet := p.now-p.lastWork >= paxos.LeaderTimeout && p.network.lastArrival <= p.now+s.Delay
	return wasCalm && isQuiet && p.cluster().IsSettled()
}

const (
	heartbeatInterval = paxos.LeaderTimeout / 2

	// maxUnannounced is how long a leader may serve without a heartbeat: for an interval until its
	// timer fires, and then until idle nodes would give up on it.
	maxUnannounced = heartbeatInterval + paxos.LeaderTimeout
)

// A leaderWatch tracks how long a node has served as leader without a heartbeat. It serves while it
// executes a slot in every heartbeat interval.
type leaderWatch struct {
	slot     paxos.Slot    // its first unexecuted slot
	executed time.Duration // when that last changed
	since    time.Duration // when it began to serve, or last sent a heartbeat
}

// watchStep notes the writes and heartbeats of a step that n has taken. If n leads and the step has
// executed a slot, watchStep returns how long n has served without a heartbeat, and otherwise 0.
func (p *prober) watchStep(n *node, out *paxos.Out) (unannounced time.Duration) {
	watch := &p.leaders[n.address]
	for _, write := range out.Writes {
		if _, ok := write.(paxos.Checkpointed); !ok {
			p.lastWork = p.now
		}
		if _, ok := write.(paxos.Scouted); ok && p.flaps.isElecting { // a flapping node starts a ballot
			p.flaps.campaignedAt = p.now
		}
	}
	for i := range out.Messages {
		if _, ok := out.Messages[i].Message.(paxos.Active); ok { // a heartbeat
			watch.since = p.now
		}
	}

	if n.paxos.Leader == nil || n.paxos.Replica.Slot == watch.slot {
		return 0
	}
	// Leader.Leads decides whether the node sends heartbeats, so the check must not ask it.
	l := n.paxos.Leader
	leads := l.Active && !l.BallotNum.Less(n.paxos.Acceptor.BallotNum)
	if !leads || p.now-watch.executed > heartbeatInterval {
		watch.since = p.now
	}
	watch.slot, watch.executed = n.paxos.Replica.Slot, p.now
	return p.now - watch.since
}
