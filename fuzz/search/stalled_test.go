package search

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/internal/system/stall"
)

// Each method saves the schedule up to a step that does not return.
func TestSearchSavesHangingSchedule(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for _, method := range Methods {
		t.Run(method, func(t *testing.T) {
			roles, watch := faultyroles.Endless(t, 7), stall.Watch{Patience: 50 * time.Millisecond}
			_, err := Search(t.Context(), Options{Method: method, Seed: 1, Roles: roles, Watchdog: watch})
			var stalled, again *runs.Stalled
			require.ErrorAs(t, err, &stalled)
			s, err := runs.ReadRun(strings.TrimPrefix(stalled.Command, "make try REPLAY="))
			require.NoError(t, err)
			s.Roles, s.Watchdog = roles, watch
			_, err = s.Do(nil)
			require.ErrorAs(t, err, &again)
			assert.Equal(t, stalled.Cause.Step, again.Cause.Step)
		})
	}
}
