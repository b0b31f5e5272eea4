package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestResumeKeepsOnlyTheSlotsThatTheLogHasDecided(t *testing.T) {
	for name, test := range map[string]struct {
		log   paxos.Durable
		first paxos.Slot
	}{
		"retained log":          {paxos.Durable{First: 10, Slot: 20, Decided: 30, Retained: true}, 10},
		"votes below the slot":  {paxos.Durable{First: 10, Slot: 20, Decided: 30}, 20},
		"mark ahead of the log": {paxos.Durable{First: 10, Slot: 20, Decided: 29, Retained: true}, 30},
	} {
		c := Resume(&test.log, Mark{Slot: 30})
		require.Equal(t, test.first, c.First, name)
		require.True(t, c.Retained, name)
	}
}
