package oracle

import (
	"fmt"
	"hash/crc32"

	"multipaxos/internal/fullsim/env"
)

// determinism checks that all instances of the user's state machine return the same outputs and
// snapshots after the same commands.
type determinism struct {
	checker
	outputs   map[*env.State]string
	snapshots map[versionedState]fingerprint
}

// A versionedState includes the version, since Begin may migrate the state.
type versionedState struct {
	*env.State
	version uint64
}

type fingerprint struct {
	sum     uint32
	excerpt string
	after   string // the method that had just been called
}

func newDeterminism(c checker) {
	o := determinism{c, map[*env.State]string{}, map[versionedState]fingerprint{}}
	c.On.InnerReturned.Do(o.checkOutput, o.checkSnapshot)
}

func (o determinism) checkOutput(m env.MachineCall) {
	if m.Method != "Apply" {
		return
	}
	if want, seen := o.outputs[m.State]; seen && m.Output != want {
		o.violate(propertyMachine, "after the same %d commands, Apply(%.80q) returns %.80q on one replica and %.80q "+
			"on another", m.Count-1, m.Input, want, m.Output)
	}
	o.outputs[m.State] = m.Output
}

func (o determinism) checkSnapshot(m env.MachineCall) {
	snapshot := m.Inner.Snapshot()
	key := versionedState{m.State, m.Version}
	got := fingerprint{crc32.ChecksumIEEE([]byte(snapshot)), fmt.Sprintf("%.200q", snapshot), m.Method}
	if want, seen := o.snapshots[key]; !seen {
		o.snapshots[key] = got
	} else if got.sum != want.sum {
		o.violate(propertyMachine, "after the same %d commands, in version %d, Snapshot returns %s after %s, but %s "+
			"after %s on another replica", m.Count, m.Version, got.excerpt, got.after, want.excerpt, want.after)
	}
}
