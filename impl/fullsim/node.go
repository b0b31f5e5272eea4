package fullsim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/server/simhook"
)

var (
	startMember  = simhook.Start.(func(member.Options, *simhook.Env) (*member.Member, simhook.Probe, error))
	salvageDisks = simhook.Salvage.(func([]disk.Files, func() paxos.Machine, bool) (*member.Salvaged, error))
)

// A node is a host with a data directory and a supervisor that restarts its server.
type node struct {
	w      *world
	id     paxos.Address
	disk   *store
	server *server // nil while the node is down
	starts int
	downAt time.Duration // when its last server ended

	faultyAt   time.Duration // when it was last seen to be down or faulty
	troubledAt time.Duration // likewise, or without a vote, quarantined or behind

	// The operator's settings for the next start.
	mode      startMode
	backup    *recoveryPoint        // the backup from which it bootstraps, or nil
	binary    uint64                // how many versions of the state machine its binary knows
	oldest    uint64                // the lowest of them that it still supports, or 0
	mistake   func(*member.Options) // changes the options, unless it is nil
	held      int                   // reasons to stay down
	mayRefuse bool                  // the operator has made a mistake, so the start may fail; it is not repeated
	refused   bool                  // it has failed

	address         string
	moves           int
	listed          map[paxos.Address]string // its Options.Members, which may be out of date
	fewContacts     bool                     // see listOnly
	mustKnowVoters  bool                     // see checkAddresses
	startsAsLearner bool
	learner         bool // and has not been promoted
	wasLearner      bool // in any cluster
	removed         bool // Remove has succeeded, and it has not started to join again
	foreign         bool // see newStranger

	inMaintenance bool // an operator is replacing or removing it, so Progress does not count on it
	mayBeOutdated bool // Upgrade cannot know that its binary is too old

	lanes                  [paxos.MaxAddress + 1][2]lane
	extraDelay             time.Duration
	cut, deaf, mute, lossy int      // numbers of active faults
	filters                []uint32 // see isFiltered
	severed                [paxos.MaxAddress + 1]int
	paused                 int
	resumedAt              time.Duration // when the last pause ended
	frozen                 []*process    // would have run during the pause
	echoes                 []echo        // for the next server

	restoreTime           time.Duration // how long each of the next slowRestores takes
	slowRestores          int
	restoringUntil        time.Duration
	snapshotsStalledUntil time.Duration

	machineFaults
	responses int  // the number of responses to its clients
	hasLed    bool // at any time
}

// A startMode says what a node does if its data directory is empty.
type startMode int

const (
	joinCluster startMode = iota
	bootstrapCluster
	neither
)

// start starts a server, unless there is one or the node is held down.
func (n *node) start() {
	if n.server != nil || n.held > 0 || n.refused {
		return
	}
	n.starts++
	n.w.unsettledAt, n.troubledAt = n.w.now, n.w.now // it may have joined before the next periodic check
	n.lanes = [paxos.MaxAddress + 1][2]lane{}
	s := &server{w: n.w, node: n, binary: n.binary, oldest: n.oldest, started: n.w.now}
	n.server = s
	s.Go(s.run)
	n.replay(n.echoes)
}

// crash kills the server. With power set, the disk also loses what was not synced.
func (n *node) crash(power bool) {
	if s := n.server; s != nil {
		s.kill()
		n.server, n.downAt, n.echoes, n.disk.inFlight = nil, n.w.now, s.echoes, 0
		n.w.stats.Crashes++
		n.w.disruptions++
		n.w.disturbed, n.w.troubledAt, n.faultyAt, n.troubledAt = n.w.now, n.w.now, n.w.now, n.w.now
	}
	if power {
		n.disk.losePower()
	}
}

// holdDown keeps a node from starting for d.
func (n *node) holdDown(d time.Duration) {
	n.held++
	n.w.at(n.w.now+d, func() {
		n.held--
		n.start()
	})
}

func (n *node) powerCycle() {
	n.crash(true)
	n.holdDown(100 * time.Millisecond)
}

// replaceDisk kills the server, and gives the node an empty data directory.
func (n *node) replaceDisk(mode startMode) {
	n.crash(true)
	n.disk, n.mode, n.refused = n.w.newStore(n), mode, false
}

// unpause ends one Pause fault.
func (n *node) unpause() {
	if n.paused--; n.paused > 0 {
		return
	}
	n.resumedAt = n.w.now
	for _, p := range n.frozen {
		if !p.dead {
			n.w.schedule(&p.event, n.w.now)
		}
	}
	n.frozen = nil
}

// running reports whether the node has a member that has started and is not shutting down.
func (n *node) running() bool { return n.server != nil && n.server.member != nil && !n.server.stopping }

// healthy reports whether the node runs without a fault.
func (n *node) healthy() bool { return n.running() && !n.inMaintenance && !n.faulty() }

// faulty reports whether a fault affects the node's links, process, disk or state machine.
func (n *node) faulty() bool {
	d := n.disk
	return n.cut+n.deaf+n.mute+n.lossy+n.paused+len(n.filters) > 0 || n.extraDelay > 0 ||
		n.severed != [len(n.severed)]int{} ||
		n.w.now < max(d.slowUntil, d.hungUntil, d.fullUntil, n.stalledUntil, n.restoringUntil, n.snapshotsStalledUntil)
}

// replica returns the node's Replica, or nil if it has none.
func (n *node) replica() *paxos.Replica {
	if n.server == nil || n.server.probe == nil || n.server.probe.Node() == nil {
		return nil
	}
	return n.server.probe.Node().Replica
}

// votes reports whether the node knows that its data directory has a vote.
func (n *node) votes() bool {
	r := n.replica()
	return r != nil && r.Voters.Votes(n.id, n.disk.id, r.Slot)
}

// options returns the options of the node's next start.
func (n *node) options() member.Options {
	w := n.w
	o := member.Options{
		Cluster: fmt.Sprint("simulated-", w.cluster), Self: n.id, Dir: "simulated", MachineName: Machine,
		Members: maps.Clone(n.listed), LeaderTimeout: w.LeaderTimeout, CheckpointBytes: w.CheckpointBytes,
		Window: w.Window, CompareEvery: w.CompareEvery, Journal: w.Journal,
		Learner: n.startsAsLearner,
	}
	if n.foreign { // it soon has a snapshot to offer
		o.CheckpointBytes, o.Window = 1, 1
	}
	if w.LowLimits {
		o.Transport.MaxFrame = w.limits().frame
	}
	for _, peer := range w.nodes {
		if int(peer.id) <= w.initialMembers {
			o.InitialMembers = append(o.InitialMembers, peer.id)
		}
	}
	if n.id%2 == 0 { // as in configurations of earlier releases
		o.InitialMembers, o.Founders = nil, o.InitialMembers
	}
	if n.disk.synced.Slot == 0 || n.starts%4 < 2 { // they are ignored once the directory is initialized
		o.Bootstrap, o.Join = n.mode == bootstrapCluster, n.mode == joinCluster
	}
	if w.Seed%2 == 1 {
		o.Bootstrap, o.Found = false, o.Bootstrap
	}
	if b := n.backup; b != nil {
		if o.Restore = b.text; b.text == "" || n.starts%2 == 0 {
			o.Restore, o.RestoreFrom = "", strings.NewReader(b.text)
		}
		if !b.sealed {
			o.RestoreVersion = b.version
		}
	}
	return o
}

// newLogger returns a logger that writes to Options.Log, with virtual times.
func (w *world) newLogger() *slog.Logger {
	if w.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	virtualTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Duration("at", w.now)
		}
		return a
	}
	return slog.New(slog.NewTextHandler(w.Log, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: virtualTime}))
}

// A call is a call of a client or an operator to a method of a member.
type call struct {
	server   *server
	method   string
	invalid  bool // its arguments are, and mustFail checks its error
	expired  bool // its context has ended
	started  time.Duration
	deadline time.Duration
	cancel   context.CancelCauseFunc

	target    paxos.Address   // the member that it is about, or 0
	absent    paxos.Addresses // the argument of Bootstrap
	size      int             // of its input
	mayBeBusy bool            // see noteInput
	turns     int             // iterations of the server's event loop before the call
	takenAt   time.Duration   // when the iteration began that has taken it, or 0

	// See endCall.
	idle        time.Duration
	beganQuiet  bool
	disruptions int
}

// These errors stand for the connection between a caller and a member's process.
var (
	errUnreachable  = errors.New("connection refused")
	errDisconnected = fmt.Errorf("%w: connection reset", member.ErrUnknown)
)

// call runs f, which calls the named methods of the node's member, with a context that ends after
// the timeout.
func (n *node) call(method string, timeout time.Duration, f func(context.Context, *member.Member) error) (err error) {
	w, s := n.w, n.server
	if s == nil || s.member == nil {
		return errUnreachable
	}
	p := w.running
	ctx, cancel := context.WithCancelCause(context.Background())
	p.call = &call{server: s, method: method, started: w.now, deadline: w.now + min(timeout, never-w.now),
		cancel: cancel}
	s.inputs++
	s.totalCalls++
	w.beginCall(p.call)
	w.noteInput(0)
	w.calls++
	w.peakCalls = max(w.peakCalls, w.calls)
	defer func() {
		if reason := recover(); reason == errDisconnected {
			err = errDisconnected
		} else if reason != nil {
			panic(reason)
		}
		if err != nil {
			w.checkRefusal(p.call, err)
		}
		w.endCall(p.call)
		s.pendingBytes -= p.call.size
		cancel(nil)
		p.poll()
		p.call = nil
		w.calls--
		if err == nil {
			w.succeeded[method]++
		}
	}()
	return f(ctx, s.member)
}
