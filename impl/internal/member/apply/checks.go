package apply

import (
	"fmt"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Two mistakes in a state machine do no harm until members compare or exchange their states, which
// may first happen in production: a Snapshot whose bytes vary, and a Restore that does not
// reproduce its snapshot. This file looks for both while the state is small, so that the first test
// of an application reports them.
//
// Invariants:
//   - A check only logs. It changes no state, and stops no member.
//   - Commands wait for the checks, so those of an instance take maxCheckTime and one more Snapshot
//     at most.

const (
	// maxCheckedBytes is the size of the largest snapshot that is checked.
	maxCheckedBytes = 16 << 10
	// maxCheckedBatches is the last batch after which a snapshot is checked.
	maxCheckedBatches = 256
	// checkedSnapshots is how often a snapshot is repeated. Go visits the two keys of a map in the
	// same order seven times out of eight.
	checkedSnapshots = 32
	// maxCheckTime is the time after which the checks call Snapshot no more.
	maxCheckTime = 20 * time.Millisecond
)

// snapshotChecker is the state of these checks for one instance.
type snapshotChecker struct {
	clock   func() time.Time
	spent   time.Duration
	batches int  // applied so far
	done    bool // the state is too large, or a mistake has been reported
}

func (c *snapshotChecker) timeSnapshot(machine paxos.StateMachine) string {
	start := c.clock()
	snapshot := machine.Snapshot()
	c.spent += c.clock().Sub(start)
	return snapshot
}

// isCheckable reports whether taking a snapshot is cheap, and the member would call Snapshot in any
// case. A state machine that can be frozen need not have a useful one.
func (i *instance) isCheckable() bool {
	switch i.Inner().(type) {
	case paxos.Forker, batch.Streamer, batch.Viewer:
		return false
	}
	return !i.checker.done && i.checker.spent < maxCheckTime && i.err() == nil
}

// checkFirstBatches checks the snapshot after the batches 1, 2, 4, 8 and so on.
func (i *instance) checkFirstBatches() {
	i.checker.batches++
	if n := i.checker.batches; n <= maxCheckedBatches && n&(n-1) == 0 && i.isCheckable() {
		i.checkRepeatable()
	}
}

// checkRepeatable returns the snapshot of the current state, unless it is too large to be checked
// or its bytes vary.
func (i *instance) checkRepeatable() (snapshot string, ok bool) {
	defer func() {
		if recover() != nil { // the next checkpoint reports that
			ok = false
		}
		i.checker.done = !ok
	}()

	machine := i.Inner()
	snapshot = i.checker.timeSnapshot(machine)
	if len(snapshot) > maxCheckedBytes {
		return "", false
	}
	for range checkedSnapshots {
		if i.checker.spent >= maxCheckTime {
			break
		}
		if again := i.checker.timeSnapshot(machine); again != snapshot {
			i.log.Error("Snapshot returns different bytes for the same state, so members will seem to differ: "+
				"write maps in the order of their keys, which encoding/gob does not, and encoding/json/v2 does only "+
				"with json.Deterministic(true)",
				"first", excerpt(snapshot), "second", excerpt(again))
			return "", false
		}
	}
	return snapshot, true
}

// checkRestored checks that the state machine has the state that it was just given.
func (i *instance) checkRestored(restored string) {
	if base.SnapshotSize(restored) > maxCheckedBytes {
		i.checker.done = true
	}
	if !i.isCheckable() {
		return
	}

	// The restored snapshot begins with the sessions.
	if snapshot, ok := i.checkRepeatable(); ok && !strings.HasSuffix(restored, snapshot) {
		i.checker.done = true
		i.log.Error("Snapshot does not return what Restore was just given: Restore must discard the old state and "+
			"read every field, and a new encoding needs a new version", "snapshot", excerpt(snapshot))
	}
}

func excerpt(snapshot string) string { return fmt.Sprintf("%.200q", snapshot) }
