package episode

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/sim"
)

// A queueAuditor compares a walker's queue with the pending events, whenever it triggers one.
type queueAuditor struct {
	*walker
	last          sim.Act
	audits, wrong int
}

func (a *queueAuditor) Next(v sim.View) (sim.Act, bool) {
	act, ok := a.walker.Next(v)
	if ok && act.Kind == sim.Step && a.last.Kind != sim.Duplicate { // The next update adds the copy.
		a.audits++
		if !a.matches(v) {
			a.wrong++
		}
	}
	a.last = act
	return act, ok
}

func (a *queueAuditor) matches(v sim.View) bool {
	for rank := range min(len(a.events), v.Len()) {
		p := v.Pending(rank)
		want := class(p.Kind)
		if v.Counts(sim.Drop, rank) &&
			(p.ID <= a.phase.lastLateID || a.copies[p.Message] ||
				a.phase.blocked[steer.KindOf(p.Envelope.Message)].Has(p.Node)) {
			want = skipped
		}
		if a.events[rank].id != p.ID || a.classes[rank] != want || a.events[rank].traceID != p.Message {
			return false
		}
	}
	return len(a.events) == min(v.Len(), 256)
}

// With a stale entry, a walk would still pass, but a saved input would give another run.
func TestQueueOfWalkerMirrorsPendingEvents(t *testing.T) {
	for seed := range uint64(5) {
		cluster := Walk{Seed: seed}.AsRun()
		auditor := &queueAuditor{walker: cluster.NewScheduler().(*walker)}
		_, err := cluster.By(auditor).Do(nil)
		require.NoError(t, err)
		assert.Greater(t, auditor.audits, 1000, "seed %d", seed)
		assert.Zero(t, auditor.wrong, "seed %d", seed)
	}
}

// A flooder duplicates messages and then drops them, and audits a walker's queue before each act.
type flooder struct {
	queueAuditor
	longest int
}

func (f *flooder) Next(v sim.View) (sim.Act, bool) {
	const copies = 400
	f.update(v)
	if f.audits++; !f.matches(v) {
		f.wrong++
	}
	f.longest = max(f.longest, v.Len())

	act := sim.Act{Kind: sim.Duplicate, Which: uint8(f.Random.Uint32()), How: uint8(f.Random.Uint32())}
	if f.audits > copies {
		act.Kind = sim.Drop
	}
	return act, f.audits < 2*copies
}

// An act can select only the first 256 events, so others leave the queue and enter it again.
func TestQueueOfWalkerKeepsTheFirstOfManyEvents(t *testing.T) {
	cluster := Walk{}.AsRun()
	f := &flooder{walker: cluster.NewScheduler().(*walker)}
	_, err := cluster.By(f).Do(nil)
	require.NoError(t, err)
	assert.Greater(t, f.longest, 300)
	assert.Zero(t, f.wrong)
}
