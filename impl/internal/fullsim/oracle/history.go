package oracle

import (
	"slices"
	"sort"
	"strconv"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/member/fullsim/tally"
)

// History checks that there is one order of execution: all states that a replica, a response, a
// backup or a salvage exposes lie on one path of the tree of states. Each command on that path was
// submitted, appears once, and comes after those that were acknowledged before it.
type History struct {
	checker
	log      []*env.State // log[i] has count i
	commands map[string]*Command
	lows     map[uint64]uint64 // the highest Low of an executed command, by session
	acks     []ack             // ascending
	load     load
	recorder *responseRecorder

	MinVersion      uint64 // the highest that Upgrade has returned, or a backup has brought
	allowedVersions uint64 // how many versions an operator may have begun
}

// A Command is a unique input for the state machine.
type Command struct {
	Name              string
	Payload           string
	Session, Seq, Low uint64 // 0 for Invoke

	// The command must be executed after what had been acknowledged when it was first submitted.
	cluster    int
	minCount   uint64
	minVersion uint64
	begin      tally.Moment

	sessions      int        // load.sessions then
	sessionUsedAt int        // see Commands.memberSessions
	uncertain     bool       // an attempt may have executed it
	rejected      error      // why it must never be executed, or nil
	panicked      bool       // a state machine has panicked on it
	applied       *env.State // where a state machine last executed it
	committed     bool
}

// Input returns the input for the state machine.
func (c *Command) Input() string { return env.Input(c.Name, c.Payload) }

// A load describes what clients have submitted so far.
type load struct {
	largestInput int
	verboseBytes int // the total size of the large outputs
	sessions     int // requests to open one

	largestInnerState int // the largest snapshot of the user's state machine
}

// An ack says that a client has known since a time that count commands are executed.
type ack struct {
	at    time.Duration
	count uint64
}

func newHistory(c checker) *History {
	h := &History{
		checker: c, log: []*env.State{c.world.Root}, commands: map[string]*Command{}, lows: map[uint64]uint64{},
		acks: []ack{{}}, allowedVersions: 1, recorder: newResponseRecorder(c.world),
	}
	c.world.On.Executed.Do(func(s *env.State) {
		if cmd := h.commands[s.Name]; cmd != nil && !s.Diverged {
			cmd.applied = s
		}
	})
	c.world.On.MachinePanicked.Do(func(m env.MachineCall) {
		if cmd := h.commands[m.Input]; cmd != nil {
			cmd.panicked = true
		}
	})
	return h
}

// NewCommand returns a command with a new name, which is about to be submitted. The first one with
// the prefix env.Empty has no name and no payload.
func (h *History) NewCommand(prefix, payload string) *Command {
	name := prefix + strconv.Itoa(len(h.commands))
	if prefix == env.Empty && h.commands[""] == nil {
		name, payload = "", ""
	}
	c := &Command{
		Name: name, Payload: payload, begin: h.recorder.now(0),
		cluster: h.world.Cluster, minCount: h.acknowledged() + 1, minVersion: h.MinVersion, sessions: h.load.sessions,
	}
	h.commands[c.Name] = c

	size := len(c.Name) + 1 + len(payload)
	h.load.largestInput = max(h.load.largestInput, size)
	if prefix == env.Verbose {
		h.load.verboseBytes += env.VerboseOutput
	}
	return c
}

// Reject notes that a command must never be executed.
func (h *History) Reject(c *Command, why error) {
	c.rejected = why
	if c.committed {
		h.violate(propertyNoEffect, "%s was executed, but its client was told: %v", c.Name, why)
	}
}

// Rewind ends the log at a backup, for a cluster that is restored from it.
func (h *History) Rewind(b *env.Backup) {
	count := b.State.Count
	if h.isBeyond(count) { // only now do the unsynced commands of a salvage become final
		if h.commit(b.State, propertySalvage, certainState); h.isBeyond(count) {
			return
		}
	}
	for _, lost := range h.log[count+1:] {
		h.commands[lost.Name].committed = false
	}
	h.log = h.log[:count+1]
	h.acks = []ack{{0, count}}
	h.MinVersion = b.Version
	clear(h.lows)
	h.recorder.beginCluster(count)
}

// acknowledged returns the highest count that a client knows of.
func (h *History) acknowledged() uint64 { return h.acks[len(h.acks)-1].count }

// acknowledgedBefore returns the highest count that a client knew of before a time.
func (h *History) acknowledgedBefore(at time.Duration) uint64 {
	return h.acks[max(0, sort.Search(len(h.acks), func(i int) bool { return h.acks[i].at >= at })-1)].count
}

func (h *History) acknowledge(count uint64) {
	if count > h.acknowledged() {
		h.acks = append(h.acks, ack{h.world.Now, count})
	}
}

// hasAcknowledged reports whether a state includes all acknowledged commands.
func (h *History) hasAcknowledged(s *env.State) bool {
	for s.Count > h.acknowledged() && s.Parent != nil {
		s = s.Parent
	}
	return s == h.log[h.acknowledged()]
}

// isBeyond reports whether the log is too short to have a state with so many commands.
func (h *History) isBeyond(count uint64) bool { return count >= uint64(len(h.log)) }

// commit checks that a state agrees with all states that were exposed before, and extends the log
// to it.
func (h *History) commit(s *env.State, property, witness string) {
	if s.Forged {
		h.violate(property, "%s has a state after %d commands that no sequence of commands led to", witness, s.Count)
		return
	}

	var added []*env.State
	for ; h.isBeyond(s.Count); s = s.Parent {
		added = append(added, s)
	}
	if h.log[s.Count] != s {
		for h.log[s.Count-1] != s.Parent { // find the fork
			s = s.Parent
		}
		other := h.log[s.Count]
		h.violate(property, "%s has %s (version %d) as command %d, but that was %s (version %d)", witness, s.Name,
			s.Version, s.Count, other.Name, other.Version)
		return
	}

	for _, s := range slices.Backward(added) {
		h.checkExecution(s)
		h.log = append(h.log, s)
	}
}

// checkExecution checks the command that led to the next state of the log.
func (h *History) checkExecution(s *env.State) {
	c := h.commands[s.Name]
	switch {
	case c == nil:
		h.violate(propertyExactlyOnce, "command %d is %.40q, which no client submitted", s.Count, s.Name)
		return
	case c.committed:
		h.violate(propertyExactlyOnce, "%s was executed again, as command %d", c.Name, s.Count)
	case c.rejected != nil:
		h.violate(propertyNoEffect, "%s was executed as command %d, after its client was told: %v", c.Name, s.Count,
			c.rejected)
	case c.Session != 0 && c.Seq < h.lows[c.Session]:
		h.violate(propertySessions, "%s, number %d of its session, was executed after number %d had withdrawn it",
			c.Name, c.Seq, h.lows[c.Session])
	case c.cluster == h.world.Cluster && s.Count < c.minCount:
		h.violate(propertyLinearizable, "%s is command %d, but command %d was acknowledged before it was submitted",
			c.Name, s.Count, c.minCount-1)
	case s.Version < s.Parent.Version || c.cluster == h.world.Cluster && s.Version < c.minVersion:
		h.violate(propertyVersions, "%s was executed under version %d after version %d had begun", c.Name, s.Version,
			max(s.Parent.Version, c.minVersion))
	case s.Version >= h.world.FirstVersion+h.allowedVersions:
		h.violate(propertyVersions, "%s was executed under version %d, which no operator began", c.Name, s.Version)
	}
	c.committed = true
	h.recorder.executed(c)
	if c.Session != 0 {
		h.lows[c.Session] = max(h.lows[c.Session], c.Low)
	}
}
