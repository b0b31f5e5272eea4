package journalmerge

import (
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/impl/fence"
	"multipaxos/impl/journal"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
)

type wrongOutputs struct{ paxos.Machine }

func (m wrongOutputs) Apply(input string) string { return m.Machine.Apply(input) + "?" }

func withMachine(machine func() paxos.Machine) Options {
	return Options{Machine: func(string) (func() paxos.Machine, error) { return refine.Batched(machine), nil }}
}

func TestMissingWrapperIsAnErrorAndNoViolation(t *testing.T) {
	dir, bare := t.TempDir(), func() paxos.Machine { return kv.New() }
	n, err := named.Start(t.Context(), member.Options{Cluster: "test", Dir: t.TempDir(), Bootstrap: true,
		Machine: fence.Wrap(bare), MachineName: "kv", Journal: dir, Log: slog.New(slog.DiscardHandler)},
		named.Config{Name: "a", Address: "127.0.0.1:0"})
	require.NoError(t, err)
	defer n.Close()
	require.NoError(t, n.AwaitVote(t.Context()))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	require.Equal(t, context.Canceled, fence.Lead(ctx, n.Member, func(ctx context.Context, e *fence.Epoch) {
		if _, err := e.Invoke(ctx, kv.Put("k", "v")); err == nil {
			stop()
		}
	}))
	require.NoError(t, n.Close())
	files, err := filepath.Glob(filepath.Join(dir, "*"+journal.Suffix))
	require.NoError(t, err)
	require.Len(t, files, 1)

	for _, test := range []struct {
		machine func() paxos.Machine
		missing string
	}{{bare, "named.Wrap"}, {fence.Wrap(bare), "named.Wrap"}, {named.Wrap(bare), "fence.Wrap"}} {
		_, err := Dir(dir, io.Discard, withMachine(test.machine))
		require.ErrorContains(t, err, "the run needs "+test.missing)
		_, err = Alone(files[0], withMachine(test.machine))
		require.ErrorContains(t, err, "the run needs "+test.missing)
	}

	result, err := Dir(dir, io.Discard, withMachine(named.Wrap(fence.Wrap(bare))))
	require.NoError(t, err)
	require.Nil(t, result.Wrong)

	wrong := func() paxos.Machine { return wrongOutputs{bare()} }
	result, err = Dir(dir, io.Discard, withMachine(named.Wrap(fence.Wrap(wrong))))
	require.NoError(t, err)
	require.NotNil(t, result.Wrong, "a difference below the right wrappers is still a violation")
}

// recordOnePut returns the directory with the journal of one start of a node. If the directory data
// is empty, the node creates a cluster from the snapshot.
func recordOnePut(t *testing.T, machine func() paxos.Machine, data, snapshot string) string {
	dir := t.TempDir()
	m, err := member.Start(member.Options{Cluster: "test", Dir: data, Bootstrap: true, Restore: snapshot,
		Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Machine: machine, MachineName: "kv", Journal: dir, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	defer m.Close()
	_, err = m.Invoke(t.Context(), kv.Put("k", "v"))
	require.NoError(t, err)
	return dir
}

func TestMissingWrapperIsFoundInASnapshot(t *testing.T) {
	bare := func() paxos.Machine { return kv.New() }
	both := named.Wrap(fence.Wrap(bare))
	old := both()
	old.Apply(fencePrefix + "begin {}")
	old.Apply(namesPrefix + "{}")
	data := t.TempDir()
	dir := recordOnePut(t, both, data, old.Snapshot())
	restarts, err := filepath.Glob(filepath.Join(recordOnePut(t, both, data, ""), "*"+journal.Suffix))
	require.NoError(t, err)

	for i, machine := range []func() paxos.Machine{bare, named.Wrap(bare), fence.Wrap(named.Wrap(bare))} {
		_, err := Alone(restarts[0], withMachine(machine))
		require.ErrorContains(t, err, "the run needs ", i)
		_, err = Dir(dir, io.Discard, withMachine(machine))
		require.ErrorContains(t, err, "the run needs ", i)
	}
	result, err := Dir(dir, io.Discard, withMachine(both))
	require.NoError(t, err)
	require.Nil(t, result.Wrong)
}

// onlyOnePut stands for an application that exits, or keeps a lock, on an input that is not its
// own.
type onlyOnePut struct {
	paxos.Machine
	t *testing.T
}

func (m onlyOnePut) Read(query string) string { return m.Apply(query) }

func (m onlyOnePut) Apply(input string) string {
	require.Equal(m.t, kv.Put("k", "v"), input)
	return "wrong"
}

func TestRunWithoutWrappersGetsOnlyItsOwnInputs(t *testing.T) {
	dir := recordOnePut(t, func() paxos.Machine { return kv.New() }, t.TempDir(), "")
	result, err := Dir(dir, io.Discard, withMachine(func() paxos.Machine { return onlyOnePut{kv.New(), t} }))
	require.NoError(t, err)
	require.NotNil(t, result.Wrong)
}
