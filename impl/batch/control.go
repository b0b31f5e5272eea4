package batch

import (
	"math"
	"strconv"
)

// Members coordinate through control entries: commands in two reserved sessions that are never
// opened. A binary that does not know such a session responds Forgotten and changes nothing.
const (
	marks    = math.MaxUint64
	upgrades = math.MaxUint64 - 1
)

// memberOpen is the input with which a member opens its own session.
const memberOpen = "\x00member"

// Mark returns a control entry that changes no state. It delivers a text to the Watcher of every
// replica at the same position in the log.
func Mark(text string) Command { return Command{Session: marks, Seq: 1, Low: 1, Input: text} }

// Upgrade returns a control entry that starts a version of the inner machine with the next slot. It
// has no effect if that version or a later one has started.
func Upgrade(version uint64) Command { return Command{Session: upgrades, Seq: version, Low: version} }

// OpenMemberSession returns the command with which a member opens a session for its own use.
func OpenMemberSession() Command { return Command{Input: memberOpen} }

// Applies reports whether the command is for the inner machine, and not a control entry or a
// request for a session.
func (c *Command) Applies() bool { return c.Session != 0 && c.Session < upgrades }

// Reserved reports whether only a member may issue the command: it is a control entry, or it opens
// or uses a member's own session. Such a command must never be accepted from a client.
func (c *Command) Reserved() bool {
	return c.Session >= memberBase || c.Session == 0 && c.Input == memberOpen
}

// controls collects the control entries of a batch, which take effect after its last command.
//
// Invariant: it is empty between batches, unless the machine has stopped. Snapshots therefore need
// not include it.
type controls struct {
	version  uint64
	sessions bool // start session protocol 2
	seed     uint64
	marks    []string
}

func (m *Machine) noteControl(c *Command) {
	p := &m.pending
	switch {
	case c.Session == marks:
		p.marks = append(p.marks, c.Input)
	case c.Seq != sessionUpgrade:
		p.version = max(p.version, c.Seq)
	case !p.sessions:
		p.sessions = true
		p.seed, _ = strconv.ParseUint(c.Input, 10, 64) // any seed is safe if all replicas use it
	}
}

func (m *Machine) applyControls() {
	p := m.pending
	m.pending = controls{}

	// Several members may propose the upgrade. A second seed could issue an ID again.
	if p.sessions && m.sessions.protocol == 1 {
		m.sessions.protocol, m.sessions.seed = 2, p.seed
		m.upgrades++
	}
	if p.version > m.version {
		m.upgrade(p.version)
		m.upgrades++
	}

	// The Watcher may take a snapshot, so it comes last, and never sees a stopped machine.
	if len(p.marks) > 0 && m.watcher.Marked != nil && m.err == nil {
		m.watcher.Marked(p.marks)
	}
}

// Upgrades returns how often this instance has changed its version or its session protocol since it
// was created or restored. Each change outdates the last checkpoint.
func (m *Machine) Upgrades() uint64 { return m.upgrades }

// Watcher is notified of marks and panics. Its functions may fork the Machine or take a snapshot,
// and must not use it otherwise.
type Watcher struct {
	// Marked receives the texts of a batch's marks after the whole batch was executed.
	Marked func(texts []string)
	// Failed is called when the inner machine has panicked, while debug.Stack still shows where.
	Failed func(input string, reason any)
}

// Watch replaces the Watcher.
func (m *Machine) Watch(w Watcher) { m.watcher = w }

// Executed returns the number of commands that this instance has executed on the inner machine.
func (m *Machine) Executed() uint64 { return m.executed }
