package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A pruneAuditor counts the obsolete events that a Scheduler can see.
type pruneAuditor struct {
	Scheduler
	obsolete int
}

func (a *pruneAuditor) Next(v View) (Act, bool) {
	for _, k := range v.w.queue.list[:v.Len()] {
		if v.w.schedule.obsolete(&v.w.queue.events[k.index]) {
			a.obsolete++
		}
	}
	return a.Scheduler.Next(v)
}

// An obsolete event that stayed would shift the ranks, and saved schedules would take other steps.
func TestSchedulerSeesNoObsoleteEvent(t *testing.T) {
	for seed := range uint64(40) {
		o, script := scheduledOptions(3, 10, randomActs(Seeded(seed), 600))
		auditor := &pruneAuditor{Scheduler: script}
		o.Scheduler = auditor
		_, err := Run(o, Seeded(seed))
		require.NoError(t, err)
		assert.Zero(t, auditor.obsolete, "seed %d", seed)
	}
}
