package apply

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

type slowSnapshots struct {
	paxos.StateMachine
	each, total time.Duration
}

func (s *slowSnapshots) Snapshot() string {
	s.total += s.each
	return ""
}

func TestChecksAreBoundedInTime(t *testing.T) {
	for _, each := range []time.Duration{100 * time.Microsecond, 3 * time.Millisecond, time.Second} {
		m := &slowSnapshots{each: each}
		i := newInstance(m, slog.New(slog.DiscardHandler), func() time.Time { return time.Time{}.Add(m.total) })
		i.checkRestored("")
		for range maxCheckedBatches {
			i.checkFirstBatches()
		}
		require.GreaterOrEqual(t, m.total, maxCheckTime)
		require.Less(t, m.total, maxCheckTime+each)
	}
}
