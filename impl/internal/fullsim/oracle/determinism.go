package oracle

import (
	"fmt"
	"hash/crc32"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/internal/text/abbrev"
)

// determinism checks that all instances of the user's state machine return the same outputs and
// snapshots after the same commands.
type determinism struct {
	checker
	outputs   map[innerCall]string
	snapshots map[versionedState]fingerprint
	load      *load
}

// A versionedState includes the version, since Begin may migrate the state.
type versionedState struct {
	*env.State
	version uint64
}

// An innerCall is a call of Apply that led to a state, or one of Read in it.
type innerCall struct {
	versionedState
	method, input string
}

type fingerprint struct {
	sum     uint32
	excerpt string
	after   string // the method that had just been called
}

func newDeterminism(c checker, load *load) {
	o := determinism{c, map[innerCall]string{}, map[versionedState]fingerprint{}, load}
	c.world.On.InnerReturned.Do(o.checkOutput, o.checkSnapshot)
}

func (o determinism) checkOutput(m env.MachineCall) {
	if m.Method == "Restore" {
		return
	}
	key := innerCall{versionedState{m.State, m.Version}, m.Method, m.Input}
	if want, seen := o.outputs[key]; seen && m.Output != want {
		want, got := abbrev.Contrast(want, m.Output, 80)
		o.violate(propertyMachine, "after the same commands, %s(%.80q) returns %q on one replica and %q "+
			"on another: %[1]s %[5]s", m.Method, m.Input, want, got, notDeterministic)
	}
	o.outputs[key] = m.Output
}

func (o determinism) checkSnapshot(m env.MachineCall) {
	snapshot := m.Inner.Snapshot()
	o.load.largestInnerState = max(o.load.largestInnerState, len(snapshot))
	key := versionedState{m.State, m.Version}
	sum := crc32.ChecksumIEEE([]byte(snapshot))
	describe := func() string { return fmt.Sprintf("%.200q (%d bytes, checksum %08x)", snapshot, len(snapshot), sum) }
	if want, seen := o.snapshots[key]; !seen {
		o.snapshots[key] = fingerprint{sum, describe(), m.Method}
	} else if sum != want.sum {
		o.violate(propertyMachine, "after the same %d commands, in version %d, Snapshot returns %s after %s, but %s "+
			"after %s on another replica: %s", m.Count, m.Version, describe(), m.Method, want.excerpt, want.after,
			o.causeOfMismatch(m, snapshot))
	}
}

// causeOfMismatch names the mistake that explains why a snapshot differs from another replica's.
func (o determinism) causeOfMismatch(m env.MachineCall, snapshot string) string {
	for range 100 {
		if m.Inner.Snapshot() != snapshot {
			return "Snapshot returns different bytes for one state; write maps in the order of their keys, " +
				"which encoding/gob does not, and encoding/json/v2 does only with json.Deterministic(true)"
		}
	}

	switch {
	case m.Method == "Read":
		return "Read must not change the state"
	case m.Method == "Restore" && o.world.SharedState:
		return "Restore must discard the old state and read every field, and a fork or a view must not see later commands"
	case m.Method == "Restore":
		return "Restore must read every field, and a fork or a view must not see later commands"
	}
	return "Apply " + notDeterministic
}

const notDeterministic = "must depend only on its input and on what Snapshot writes, " +
	"and not on a clock, random numbers or the order of a map"
