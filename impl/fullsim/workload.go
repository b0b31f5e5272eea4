package fullsim

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"multipaxos/impl/batch"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// Check runs a state machine in simulated clusters, once for each seed from 0 to seeds-1, and
// returns the first violation, shrunk. The workload needs NewMachine and Next; if the machine is a
// paxos.Reader, Read is its query.
//
// The machine runs on the production path, with whichever of Fork, Stream and Versions it has. Each
// run restarts nodes, replaces a data directory, upgrades to the machine's highest version, takes
// backups and restores one, besides the faults that the seed draws. Replicas must return the same
// outputs and have the same Snapshot after the same commands, however they got their state.
//
// To repeat a failure, pass the Options of the [Violation] to [Run].
func Check(w workload.Workload, seeds int) error {
	if w.NewMachine == nil || w.Next == nil || seeds < 1 {
		return errors.New("whole: Check needs a workload with NewMachine and Next, and at least one seed")
	}
	for seed := range uint64(seeds) {
		_, err := Run(drawFor(&w, sim.Seeded(seed), seed))
		if v := new(Violation); errors.As(err, &v) {
			err = Shrink(v, 12)
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

// versionsOf returns the lowest version of the workload's machine, and how many it has.
func versionsOf(w *workload.Workload) (first uint64, count int) {
	m := w.NewMachine()
	if c, ok := m.(io.Closer); ok {
		defer c.Close()
	}
	lowest, highest := batch.VersionsOf(m)
	return lowest, int(highest - lowest + 1)
}

// innerState is what the first instance of the user's machine that reached a state had there.
type innerState struct {
	output    *string
	snapshots map[uint64]fingerprint // by version, since Begin may migrate the state
}

type fingerprint struct {
	sum     uint32
	excerpt string
	after   string // the method that had just been called
}

func (s *state) innerState() *innerState {
	if s.inner == nil {
		s.inner = &innerState{snapshots: map[uint64]fingerprint{}}
	}
	return s.inner
}

// applyInner executes a command on the user's machine, and compares it with other instances.
func (t *tally) applyInner(name, input string) {
	returned := false
	defer func() {
		if c := t.w.commands[name]; c != nil && !returned {
			c.mayPanic = true
		}
	}()
	output := t.inner.Apply(input)
	returned = true
	if s := t.state.innerState(); s.output == nil {
		s.output = &output
	} else if *s.output != output {
		t.w.violate(propertyMachine, "after the same %d commands, Apply(%.80q) returns %.80q on one replica and %.80q "+
			"on another", t.count-1, input, *s.output, output)
	}
	t.checkInner("Apply")
}

// checkInner compares the snapshot of the user's machine with that of other instances.
func (t *tally) checkInner(after string) {
	if t.inner == nil || t.state.diverged {
		return
	}
	snapshot := t.inner.Snapshot()
	got := fingerprint{crc32.Checksum([]byte(snapshot), castagnoli), fmt.Sprintf("%.200q", snapshot), after}
	known := t.state.innerState().snapshots
	if want, ok := known[t.version]; !ok {
		known[t.version] = got
	} else if got.sum != want.sum {
		t.w.violate(propertyMachine, "after the same %d commands, in version %d, Snapshot returns %s after %s, but %s "+
			"after %s on another replica", t.count, t.version, got.excerpt, after, want.excerpt, want.after)
	}
}
