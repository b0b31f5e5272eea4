package fullsim

import (
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
)

// A state is a sequence of executed commands. Every state that any instance of the state machine
// reaches is a node of one tree, whose root is the initial state. Agreement means that all states
// that a replica, a response, a backup or a salvage exposes lie on one path: history.log.
type state struct {
	parent  *state
	name    string // the name of the last command
	count   uint64
	version uint64 // under which the last command was executed
	coupons uint64

	diverged bool // it descends from a Diverge fault
	forged   bool // it descends from a snapshot that no state machine wrote

	inner *innerState // the state of the user's state machine
}

type stateKey struct {
	count uint64
	sum   uint32
}

// skipped replaces the name of the command that a Diverge fault kept from executing.
const skipped = "skipped"

// A command is a unique input for the state machine.
type command struct {
	name         string
	input        string
	session, seq uint64 // 0 for Invoke

	// The command must be executed after what had been acknowledged when it was first submitted.
	cluster    int
	minCount   uint64
	minVersion uint64

	uncertain bool   // an attempt may have executed it
	rejected  error  // why it must never be executed, or nil
	chosen    bool   // a majority has synced its votes for it
	mayPanic  bool   // the state machine has panicked on it
	applied   *state // where a state machine last executed it
	committed bool
}

// A query is a unique input for the state machine's Read.
type query struct {
	saw *state

	server    *server
	cancelled time.Duration // when its caller gave up, or 0
	turns     int           // the server's event-loop iterations by then
}

// A history is the oracle for what clients observe.
type history struct {
	root     *state
	states   map[stateKey]*state
	log      []*state // log[i] has count i
	commands map[string]*command
	queries  map[string]*query
	lastSeq  map[uint64]uint64 // the highest executed sequence number, by session
	acks     []ack             // ascending

	largestInput    int
	largestQuery    int
	commandBytes    int // the total size of all inputs
	verboseCommands int
	minVersion      uint64 // the highest that Upgrade has returned, or a backup has brought
	begunVersion    uint64 // the highest that a member's state machine has had
	allowedVersions uint64 // how many versions an operator may have begun
}

// An ack says that a client has known since a time that count commands are executed.
type ack struct {
	at    time.Duration
	count uint64
}

func newHistory() history {
	root := &state{}
	return history{root: root, log: []*state{root}, states: map[stateKey]*state{{}: root},
		commands: map[string]*command{}, queries: map[string]*query{}, lastSeq: map[uint64]uint64{},
		acks: []ack{{}}, begunVersion: 1, allowedVersions: 1}
}

// acknowledged returns the highest count that a client knows of.
func (h *history) acknowledged() uint64 { return h.acks[len(h.acks)-1].count }

// acknowledgedBefore returns the highest count that a client knew of before a time.
func (h *history) acknowledgedBefore(at time.Duration) uint64 {
	return h.acks[max(0, sort.Search(len(h.acks), func(i int) bool { return h.acks[i].at >= at })-1)].count
}

func (w *world) acknowledge(count uint64) {
	if count > w.acknowledged() {
		w.acks = append(w.acks, ack{w.now, count})
	}
}

// newCommand returns a command with a new name. Its input has size bytes after the name, or is
// drawn from the user's workload.
func (w *world) newCommand(prefix string, client, size int) *command {
	c := &command{name: prefix + strconv.Itoa(len(w.commands)), cluster: w.cluster, minCount: w.acknowledged() + 1,
		minVersion: w.minVersion}
	if w.Workload != nil {
		c.input = c.name + " " + w.Workload.Next(w.chooser, client)
	} else if w.Zeros && size <= len(zeros) && w.random.IntN(2) == 0 {
		c.input = c.name + " " + zeros[:size]
	} else {
		c.input = c.name + " " + padding[:size]
	}
	if w.commandBytes += len(c.input); prefix == verbose {
		w.verboseCommands++
	}
	w.commands[c.name], w.largestInput = c, max(w.largestInput, len(c.input))
	return c
}

// successor returns the state of a machine that has just counted a command.
func (w *world) successor(t *tally, name string) *state {
	w.alive()
	parent, key := t.state, stateKey{t.count, t.sum}
	s := w.states[key]
	if s == nil || s.parent != parent {
		s = &state{parent: parent, name: strings.Clone(name), count: t.count, version: t.version,
			coupons: parent.coupons, diverged: parent.diverged || name == skipped, forged: parent.forged}
		if t.version > 1 {
			s.coupons++
		}
		if !s.forged {
			w.states[key] = s
		}
	}
	if c := w.commands[name]; c != nil && !s.diverged {
		c.applied = s
	}
	return s
}

// restored returns the state of a machine that has just read a snapshot.
func (w *world) restored(t *tally, intact bool) *state {
	if s := w.states[stateKey{t.count, t.sum}]; s != nil && intact && t.size == w.State {
		return s
	}
	return &state{count: t.count, forged: true}
}

// checkMachine checks the state of a machine that the witness exposes.
func (w *world) checkMachine(t *tally, property, witness string) {
	if t.coupons != t.state.coupons {
		w.violate(property, "%s has lost data of version 2: after %d commands it has %d of %d coupons", witness,
			t.count, t.coupons, t.state.coupons)
	}
	w.commit(t.state, property, witness)
}

// commit checks that a state agrees with all states that were exposed before, and extends the log
// to it.
func (w *world) commit(s *state, property, witness string) {
	if s.forged {
		w.violate(property, "%s has a state after %d commands that no sequence of commands led to", witness, s.count)
		return
	}
	var added []*state
	for ; s.count >= uint64(len(w.log)); s = s.parent {
		added = append(added, s)
	}
	if w.log[s.count] != s {
		for w.log[s.count-1] != s.parent {
			s = s.parent
		}
		other := w.log[s.count]
		w.violate(property, "%s has %s (version %d) as command %d, but that was %s (version %d)", witness, s.name,
			s.version, s.count, other.name, other.version)
		return
	}
	for _, s := range slices.Backward(added) {
		w.checkExecution(s)
		w.log = append(w.log, s)
	}
}

// checkExecution checks the command that led to the next state of the log.
func (w *world) checkExecution(s *state) {
	c := w.commands[s.name]
	switch {
	case c == nil:
		w.violate(propertyExactlyOnce, "command %d is %.40q, which no client submitted", s.count, s.name)
		return
	case c.committed:
		w.violate(propertyExactlyOnce, "%s was executed again, as command %d", c.name, s.count)
	case c.rejected != nil:
		w.violate(propertyNoEffect, "%s was executed as command %d, after its client was told: %v", c.name, s.count,
			c.rejected)
	case c.session != 0 && c.seq < w.lastSeq[c.session]:
		w.violate(propertySessions, "%s, number %d of its session, was executed after number %d had withdrawn it",
			c.name, c.seq, w.lastSeq[c.session])
	case c.cluster == w.cluster && s.count < c.minCount:
		w.violate(propertyLinearizable, "%s is command %d, but command %d was acknowledged before it was submitted",
			c.name, s.count, c.minCount-1)
	case s.version < s.parent.version || c.cluster == w.cluster && s.version < c.minVersion:
		w.violate(propertyVersions, "%s was executed under version %d after version %d had begun", c.name, s.version,
			max(s.parent.version, c.minVersion))
	case s.version >= w.firstVersion+w.allowedVersions:
		w.violate(propertyVersions, "%s was executed under version %d, which no operator began", c.name, s.version)
	}
	c.committed = true
	if c.session != 0 {
		w.lastSeq[c.session] = max(w.lastSeq[c.session], c.seq)
	}
}

// rewind makes s the last state of the log, for a cluster that is restored from it.
func (h *history) rewind(s *state, version uint64) {
	for _, lost := range h.log[s.count+1:] {
		h.commands[lost.name].committed = false
	}
	h.log, h.acks, h.minVersion = h.log[:s.count+1], []ack{{0, s.count}}, version
	clear(h.lastSeq)
}

// parseOutput parses the output of a command or a query, and checks that it belongs to the caller.
// It returns false if the output has no place in the log.
func (w *world) parseOutput(n *node, name, output string, called time.Duration) (count uint64, ok bool) {
	if strings.HasPrefix(name, verbose) {
		output = strings.TrimPrefix(output, padding[:verboseOutput])
	}
	output, diverged := strings.CutSuffix(output, divergedSuffix)
	number, got, _ := strings.Cut(output, " ")
	count, err := strconv.ParseUint(number, 10, 64)
	if err != nil || got != name {
		w.violate(propertyLinearizable, "a client of %v submitted %s, and got the response %.40q", n.id, name, output)
		return 0, false
	}
	if diverged {
		w.checkContained(called, "a response to "+name)
	}
	return count, !diverged
}

// checkResponse checks the output of a command.
func (w *world) checkResponse(n *node, c *command, output string, called time.Duration) {
	count, ok := w.parseOutput(n, c.name, output, called)
	if !ok {
		return
	}
	if count >= uint64(len(w.log)) && c.applied != nil {
		w.commit(c.applied, propertyLinearizable, "the response to "+c.name)
	}
	if count >= uint64(len(w.log)) || w.log[count].name != c.name {
		w.violate(propertyLinearizable, "a client of %v was told that %s is command %d, but it is not", n.id, c.name,
			count)
	}
	w.acknowledge(count)
}

// reject notes that a command must never be executed.
func (w *world) reject(c *command, why error) {
	if c.rejected = why; c.committed {
		w.violate(propertyNoEffect, "%s was executed, but its client was told: %v", c.name, why)
	}
}

// noteQuery is called when a state machine starts to execute a query.
func (w *world) noteQuery(t *tally, name string) {
	w.alive()
	q := w.queries[name]
	if q == nil {
		return
	}
	q.saw = t.state
	if q.cancelled != 0 && w.now > q.cancelled+time.Second && q.server.turns > q.turns+10 &&
		w.now > q.server.node.stalledUntil+time.Second {
		w.violate(propertyBounded, "%v executes a query that was cancelled %v ago", q.server.node.id, w.now-q.cancelled)
	}
}
