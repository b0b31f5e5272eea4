package apply

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// A slowMachine calls wait in each Apply and Read, and does nothing else there.
type slowMachine struct {
	paxos.StateMachine
	wait func()
}

func (m slowMachine) Apply(string) string { m.wait(); return "" }
func (m slowMachine) Read(string) string  { m.wait(); return "" }

// Each call takes a whole time slice. Only the Replica's own decisions must all be applied.
func TestJobStopsAfterItsTimeSlice(t *testing.T) {
	now := time.Unix(1000, 0)
	machine := slowMachine{membertest.NewLedger(), func() { now = now.Add(jobTimeSlice) }}
	j := &Job{instance: newInstance(machine, slog.New(slog.DiscardHandler), time.Now), queries: []string{"a", "b"},
		readers: Readers{Queries: []*call.Call{{}, {}}},
		steps:   []applyStep{{applies: true, held: true}, {applies: true}, {applies: true, held: true}}}
	j.Run(func() time.Time { return now })
	require.Len(t, j.steps, 2)
	require.Len(t, j.result.Responses, 1)
	require.Equal(t, 3*jobTimeSlice, j.Result().Duration)
	require.Equal(t, 2*jobTimeSlice, j.Result().ApplyTime, "a restart repeats the batches, but not the query")
}
