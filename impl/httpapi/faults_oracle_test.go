package httpapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A ledger is a state machine whose state is the list of executed commands. The second word of each
// command is its unique name. Outputs have the shape of the bank's, so its routes work too.
type ledger struct {
	entries []string // "NAME@VERSION"
	version uint64
}

// poison is the prefix of commands that panic after they have changed the state.
const poison = "poison"

func (l *ledger) Apply(input string) string {
	verb, rest, _ := strings.Cut(input, " ")
	name, _, _ := strings.Cut(rest, " ")
	l.entries = append(l.entries, fmt.Sprintf("%s@%d", name, l.version))
	if strings.HasPrefix(name, poison) {
		panic(name)
	}
	if verb == "transfer" {
		return fmt.Sprintf("ok %d 0", len(l.entries))
	}
	return l.Read(input)
}

// Read returns the number of executed commands and, except for the bank's verbs, the caller's name.
func (l *ledger) Read(query string) string {
	if fields := strings.Fields(query[:min(len(query), 40)]); fields[0] == "echo" {
		return fmt.Sprintf("ok %d %s", len(l.entries), fields[1])
	}
	return fmt.Sprintf("ok %d", len(l.entries))
}

func (l *ledger) Snapshot() string                   { return strings.Join(l.entries, " ") }
func (l *ledger) Restore(state string) error         { l.entries = strings.Fields(state); return nil }
func (l *ledger) Versions() (lowest, highest uint64) { return 1, 2 }
func (l *ledger) Begin(version uint64)               { l.version = version }
func (l *ledger) Fork() paxos.Machine                { return &ledger{slices.Clone(l.entries), l.version} }

// An oracle checks what clients observe against the final ledger. Like the oracle of package fullsim,
// it relies on unique commands: a command's position in the ledger is its linearization point, so
// no search is needed.
type oracle struct {
	t *testing.T

	mu        sync.Mutex
	commands  map[string]*command
	acks      []ack // ascending
	snapshots [][]string
	version   uint64 // the highest that an upgrade has returned
}

// An ack records that a client has seen the first count commands.
type ack struct {
	at    time.Time
	count int
}

type command struct {
	name       string
	after      int    // the commands acknowledged before this one was submitted
	minVersion uint64 // the version acknowledged before this one was submitted
	position   int    // according to a response; 0 without one
	executed   bool   // according to a response
	rejected   error  // the error that promised that it had no effect
}

func newOracle(t *testing.T) *oracle {
	return &oracle{t: t, commands: map[string]*command{}, acks: []ack{{}}, version: 1}
}

// acknowledged returns the number of commands that a read with the given staleness must see.
func (o *oracle) acknowledged(stale time.Duration) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := len(o.acks) - 1
	for stale > 0 && time.Since(o.acks[i].at) <= stale {
		i--
	}
	return o.acks[i].count
}

func (o *oracle) acknowledge(count int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if count > o.acks[len(o.acks)-1].count {
		o.acks = append(o.acks, ack{time.Now(), count})
	}
}

func (o *oracle) newCommand(prefix string) *command {
	after := o.acknowledged(0)
	o.mu.Lock()
	defer o.mu.Unlock()
	c := &command{name: fmt.Sprint(prefix, len(o.commands)), after: after, minVersion: o.version}
	o.commands[c.name] = c
	return c
}

// recordResult records the outcome of a command's first submission.
func (o *oracle) recordResult(c *command, position int, err error) {
	refusal, _ := err.(*Refusal)
	switch {
	case err == nil:
		c.position, c.executed = position, true
		o.acknowledge(position)
	case !errors.Is(err, member.ErrUnknown):
		c.rejected = err
	case refusal != nil && refusal.Code == 422:
		c.executed = true
		assert.True(o.t, strings.HasPrefix(c.name, poison), "%s got the panic of another command", c.name)
	}
}

// recordRead checks that a read saw at least floor commands.
func (o *oracle) recordRead(count, floor int, linearizable bool) {
	assert.GreaterOrEqual(o.t, count, floor, "a read missed an acknowledged command")
	if linearizable {
		o.acknowledge(count)
	}
}

func (o *oracle) recordSnapshot(state string, floor int) {
	entries := strings.Fields(state)
	o.recordRead(len(entries), floor, true)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.snapshots = append(o.snapshots, entries)
}

func (o *oracle) recordUpgrade(version uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.version = max(o.version, version)
}

// verify checks all observations against the final ledger, after all clients have stopped.
func (o *oracle) verify(final []string) {
	assert.LessOrEqual(o.t, o.acknowledged(0), len(final), "acknowledged commands were lost")
	for _, s := range o.snapshots {
		assert.True(o.t, len(s) <= len(final) && slices.Equal(s, final[:len(s)]), "a snapshot is not a prefix of the ledger")
	}
	positions := map[string]int{}
	for i, entry := range final {
		name, version, _ := strings.Cut(entry, "@")
		c := o.commands[name]
		if !assert.NotNil(o.t, c, "no client submitted %s", name) {
			continue
		}
		assert.Zero(o.t, positions[name], "%s was executed twice", name)
		positions[name] = i + 1
		assert.NoError(o.t, c.rejected, "%s was executed although its error promised no effect", name)
		assert.Greater(o.t, i+1, c.after, "%s was ordered before a command that was acknowledged earlier", name)
		assert.GreaterOrEqual(o.t, version, fmt.Sprint(c.minVersion), "%s ran under a version that had been replaced", name)
	}
	for name, c := range o.commands {
		assert.False(o.t, c.executed && positions[name] == 0, "%s was acknowledged and lost", name)
		assert.False(o.t, c.position != 0 && c.position != positions[name], "%s got another command's response", name)
	}
}
