package member_test

//lint:file-ignore SA1019 These tests show that the deprecated names still work.

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

type noNetwork struct{}

func (noNetwork) Send(paxos.Address, []byte, bool) bool { return false }
func (noNetwork) Close() error                          { return nil }

// TestExportedSimulatorHooks drives a cluster of one through the exported simulator hooks, across a
// restart.
func TestExportedSimulatorHooks(t *testing.T) {
	files, now := &disk.Memory{}, time.Unix(1e9, 0)
	for _, want := range []string{"5", "10"} {
		var inputs []member.Input
		var outputs []string
		var errs []error
		core, err := member.Open(member.Options{
			Cluster: "core", Self: 1, Members: map[paxos.Address]string{1: "N1"}, Dir: "memory", Bootstrap: true,
			Machine: func() paxos.Machine { return &counter{} }, Log: slog.New(slog.DiscardHandler),
		}, member.World{
			Files: files, Disk: 7, Network: noNetwork{}, Clock: func() time.Time { return now },
			Beside: func(task func() member.Input) { inputs = append(inputs, task()) },
			Answer: func(_ *member.Call, output string, err error) {
				outputs, errs = append(outputs, output), append(errs, err)
			},
		})
		require.NoError(t, err)
		core.Start(now)
		_, call := member.NewCall(batch.Command{Input: "5"}, true)
		inputs = append(inputs, call)
		for turns := 0; len(outputs) == 0 && turns < 100; turns++ {
			turn := inputs
			inputs = nil
			require.NoError(t, core.Turn(now, turn))
			now = core.Next(now.Add(time.Second))
		}
		require.Equal(t, []string{want}, outputs)
		require.True(t, core.Report().Leads)

		// Calls that no turn has handled fail too.
		_, call = member.NewCall(batch.Command{Input: "5"}, true)
		_, query := member.NewQuery("", 0)
		core.End(member.ErrClosed, []member.Input{call, query})
		require.Equal(t, []error{nil, member.ErrClosed, member.ErrClosed}, errs)
	}
}
