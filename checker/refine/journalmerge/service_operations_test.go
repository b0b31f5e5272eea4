package journalmerge

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/member/fullsim"
	"multipaxos/internal/testutil/testenv"
)

// TestLongOperationsRefineService validates runs with an upgrade, a returning data directory and a
// restore, during which clients go on.
func TestLongOperationsRefineService(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, kind := range []fullsim.Kind{fullsim.Upgrade, fullsim.Unmount, fullsim.Restore} {
		t.Run(string(kind), func(t *testing.T) {
			o := fullsim.Options{Clients: 2, Commands: 100, Pause: 200 * time.Millisecond, Versions: 2,
				Faults: []fullsim.Fault{{At: time.Second, Kind: kind, Node: 2, For: time.Second}}}
			for ; ; o.Seed++ { // the operator may forget to upgrade a node
				require.Less(t, o.Seed, uint64(20), "the fault never has an effect")
				o.Journal = t.TempDir()
				run, err := fullsim.Run(o)
				require.NoError(t, err)
				if run.Did[kind] > 0 {
					break
				}
			}
			result, err := Dir(o.Journal, io.Discard, Options{})
			require.NoError(t, err)
			require.Nil(t, result.Wrong)
			require.Empty(t, result.Partial)
			countFromBootstrap(t, result.recorded)
			events, responses := serviceEvents(t, result.recorded)
			require.Greater(t, responses, 20)
			if n := acceptedEvents(t, events); n < len(events) {
				t.Fatalf("event %d is not a step of spec/service/Service.tla: %s", n+1, events[n])
			}
		})
	}
}

// countFromBootstrap subtracts the commands in the cluster's initial state from the positions in
// responses, since the specification starts with none.
func countFromBootstrap(t *testing.T, r *recorded) {
	initial, _, _ := strings.Cut(r.newMachine().(*batch.Machine).Inner().Snapshot(), " ")
	restored, err := strconv.Atoi(initial)
	require.NoError(t, err)
	for _, c := range r.calls {
		if c.Query || c.response == nil {
			continue
		}
		if text, name, ok := strings.Cut(c.response.Output, " "); ok {
			position, err := strconv.Atoi(text)
			require.NoError(t, err)
			c.response.Output = fmt.Sprint(position-restored, " ", name)
		}
	}
}
