package layer_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/fence"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/memnet"
)

// These tests run on the bare machine too, which shows that they expect only what that does.

type factory = func() paxos.StateMachine

// A stack is some layers, with commands that give each a state.
type stack struct {
	wrap     func(factory) factory
	commands []string
}

func forEachStack(t *testing.T, f func(*testing.T, stack)) {
	begin, create := layer.FencePrefix+"begin {}", layer.NamesPrefix+`{"Op":"create","Name":"a\n","Ticket":"x"}`
	for name, s := range map[string]stack{
		"bare":  {func(f factory) factory { return f }, nil},
		"fence": {fence.Wrap, []string{begin}},
		"named": {named.Wrap, []string{create}},
		"both":  {func(f factory) factory { return named.Wrap(fence.Wrap(f)) }, []string{begin, create}},
	} {
		t.Run(name, func(t *testing.T) { f(t, s) })
	}
}

func (s stack) around(m paxos.StateMachine) factory {
	return s.wrap(func() paxos.StateMachine { return m })
}

// used returns m below layers that have a state.
func (s stack) used(m paxos.StateMachine) paxos.StateMachine {
	m = s.around(m)()
	for _, c := range s.commands {
		m.Apply(c)
	}
	return m
}

// A cell has only the required methods. The types that embed it record the calls of theirs.
type cell struct{ value, calls string }

func (c *cell) Apply(input string) string {
	switch input {
	case "panic":
		panic(input)
	case "halt":
		member.Halt(io.ErrShortWrite)
	}
	c.value = input
	return input
}

func (c *cell) Snapshot() string { return c.value }

func (c *cell) Restore(snapshot string) error {
	if c.value = snapshot; snapshot == "invalid" {
		return strconv.ErrSyntax
	}
	return nil
}

type forker struct{ *cell }

func (f forker) Fork() func() string {
	value := f.value
	return func() string { f.calls += "encode "; return value }
}

type nilForker struct{ *cell }

func (nilForker) Fork() func() string { return nil }

type streamer struct{ forker }

func (s streamer) Stream() func(io.Writer) error { return view{s.cell, s.value}.WriteSnapshot }

func (s streamer) RestoreFrom(r io.Reader) error {
	_, hasSize := r.(interface{ Size() int64 })
	s.calls += fmt.Sprintf("RestoreFrom(%v) ", hasSize)
	text, err := io.ReadAll(r)
	return errors.Join(err, s.Restore(string(text)))
}

type viewer struct {
	streamer
	err error
}

func (v viewer) View() (batch.View, error) { return view{v.cell, v.value}, v.err }

type view struct {
	of    *cell
	value string
}

func (v view) WriteSnapshot(w io.Writer) error {
	v.of.calls += "write "
	return batch.WriteText(w, v.value)
}
func (v view) Close() error { v.of.calls += "release "; return nil }

// extended has the optional methods that do not concern snapshots.
type extended struct{ cell }

func (e *extended) Read(query string) string           { return query + e.value }
func (e *extended) Versions() (lowest, highest uint64) { return 2, 3 }
func (e *extended) Begin(version uint64)               { e.calls += fmt.Sprint("Begin", version) }
func (e *extended) Close() error                       { return nil }

type failsToClose struct{ *cell }

func (failsToClose) Close() error { return io.EOF }

// A member sends no heartbeat during Freeze, so a layer must not offer it by taking a snapshot.
func TestFreezeWorksOnlyIfTheMachineSupportsIt(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		c := new(cell)
		require.Nil(t, batch.Freeze(s.used(c)))
		require.Nil(t, batch.Freeze(s.used(nilForker{c})))
		failing := viewer{streamer{forker{c}}, io.EOF}
		require.ErrorIs(t, batch.Freeze(s.used(failing)).WriteSnapshot(io.Discard), io.EOF)
	})
}

// The state that Freeze captures ignores later commands, and can be restored. Meanwhile the machine
// gets the same calls as without layers.
func TestCapturedStateIgnoresLaterCommands(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		// The calls come from closing an unused capture, writing another twice and closing it, and
		// restoring. A Streamer's function runs even if unused. "true" means that the size is known.
		c := new(cell)
		for inner, calls := range map[paxos.StateMachine]string{
			forker{c}:                        "encode ",
			streamer{forker{c}}:              "write write write RestoreFrom(true) ",
			viewer{streamer{forker{c}}, nil}: "release write write release RestoreFrom(true) ",
		} {
			*c = cell{value: "old"}
			m := s.used(inner)
			_, wasViewer := inner.(batch.Viewer)
			_, isViewer := m.(batch.Viewer)
			require.Equal(t, wasViewer, isViewer, "only a Viewer's Member.Stream ends with its context")
			require.NoError(t, batch.Freeze(m).Close())

			want, captured := m.Snapshot(), batch.Freeze(m)
			for _, command := range append(s.commands, "new") {
				m.Apply(command)
			}
			got, err := batch.Text(captured.WriteSnapshot) // makes two passes
			require.NoError(t, errors.Join(err, captured.Close()))
			require.Equal(t, want, got)
			require.NoError(t, batch.RestoreFrom(m, strings.NewReader(got)))
			require.Equal(t, want, m.Snapshot())
			require.Equal(t, calls, c.calls)
		}
	})
}

func TestRestore(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		for _, inner := range []paxos.StateMachine{&cell{value: "a"}, streamer{forker{&cell{value: "a"}}}} {
			m := s.used(inner)
			restore := func(text string) error { return batch.RestoreFrom(m, bytes.NewBufferString(text)) }
			used := m.Snapshot()
			for _, snapshot := range []string{"", used, "written\nwithout any layer", used} {
				require.NoError(t, restore(snapshot))
				require.Equal(t, snapshot, m.Snapshot())
			}
			require.Equal(t, "a", inner.Snapshot())
			require.ErrorIs(t, restore("invalid"), strconv.ErrSyntax)
			if header, _, ok := strings.Cut(used, "\n"); ok {
				require.Error(t, restore(header))
				require.Error(t, restore(header+"}\n"))
			}
		}
	})
}

func TestLayersForwardVersionsAndClose(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		inner := new(extended)
		require.NoError(t, batch.New(s.used(inner)).Bootstrap(1, 3, strings.NewReader("")))
		require.Equal(t, "Begin2Begin3", inner.calls)
		require.ErrorContains(t, batch.New(s.used(new(cell))).Bootstrap(1, 2, strings.NewReader("")), "1 to 1")
		require.Equal(t, io.EOF, s.used(failsToClose{new(cell)}).(io.Closer).Close())
	})
}

func options(t *testing.T, machine factory, log io.Writer) member.Options {
	o := member.Options{Cluster: "test", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:1"},
		Dir: t.TempDir(), Bootstrap: true, Machine: machine, Log: slog.New(slog.NewTextHandler(log, nil))}
	listener, err := memnet.New().Listen(o.Members[1])
	require.NoError(t, err)
	o.Transport.Listener = listener
	return o
}

// run gives a member the command "a", calls f, and returns the member's log.
func run(t *testing.T, machine factory, f func(*testing.T, *member.Member)) string {
	var log strings.Builder
	synctest.Test(t, func(t *testing.T) {
		m, err := member.Start(options(t, machine, &log))
		require.NoError(t, err)
		defer m.Close()
		_, err = m.Invoke(t.Context(), "a")
		require.NoError(t, err)
		f(t, m)
	})
	return log.String()
}

func TestQueriesReachTheMachineIfItHasRead(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		run(t, s.wrap(func() paxos.StateMachine { return new(extended) }), func(t *testing.T, m *member.Member) {
			output, err := m.Read(t.Context(), "value: ")
			require.NoError(t, err)
			require.Equal(t, "value: a", output)
		})
		run(t, s.around(new(cell)), func(t *testing.T, m *member.Member) {
			_, err := m.Read(t.Context(), "")
			require.ErrorIs(t, err, member.ErrNoReader)
		})
	})
}

func TestPanicFailsTheCommandAndHaltStopsTheMember(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		run(t, s.around(new(cell)), func(t *testing.T, m *member.Member) {
			_, err := m.Invoke(t.Context(), "panic")
			require.ErrorIs(t, err, member.ErrPanicked)
			_, err = m.Invoke(t.Context(), "halt")
			require.Error(t, err)
			<-m.Done()
			require.ErrorIs(t, m.Err(), io.ErrShortWrite)
		})
	})
}

type nearMiss struct{ cell }

func (*nearMiss) Read([]byte) string { return "" }

type varying struct{ cell }

func (v *varying) Snapshot() string { v.value += "."; return v.value }

type merging struct{ cell }

func (m *merging) Restore(snapshot string) error { m.value += snapshot + "."; return nil }

func TestMistakesAreLogged(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		logOf := func(m paxos.StateMachine) string { return run(t, s.around(m), func(*testing.T, *member.Member) {}) }
		require.Regexp(t, "almost implements.*nearMiss", logOf(new(nearMiss)))
		require.Contains(t, logOf(new(varying)), "Snapshot returns different bytes")
		require.NotRegexp(t, "WARN|ERROR", logOf(new(cell)))

		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			dir := t.TempDir()
			for range 2 {
				o := options(t, s.around(new(merging)), &log)
				o.Dir = dir
				m, err := member.Start(o)
				require.NoError(t, err)
				require.NoError(t, errors.Join(m.Barrier(t.Context()), m.Close()))
			}
			require.Contains(t, log.String(), "Snapshot does not return what Restore was just given")
		})
	})
}

func TestStartRefuses(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		_, err := member.Start(options(t, s.around(new(extended)), io.Discard))
		require.ErrorContains(t, err, "an instance that the member has closed")

		o := options(t, s.around(new(cell)), io.Discard)
		o.Restore = "invalid"
		_, err = member.Start(o)
		require.ErrorIs(t, err, strconv.ErrSyntax)

		o = options(t, s.wrap(nil), io.Discard)
		_, err = member.Start(o)
		require.ErrorContains(t, err, "Options.Machine")
		if s.commands != nil {
			o.Store = func(string) (member.Store, error) { return nil, io.EOF }
			_, err = member.Start(o)
			require.ErrorContains(t, err, "do not support Options.Store")
		}
	})
}

// Release 13 let any client send such a command, which must not prevent a salvage.
func TestGuardAcceptsAStrayCommandWithAPrefix(t *testing.T) {
	for _, command := range []string{layer.FencePrefix + "junk", layer.FencePrefix + "1 a", layer.NamesPrefix + "junk"} {
		require.Equal(t, command, layer.Guard(new(cell)).Apply(command))
	}
}

func TestGuardAcceptsDataThatOnlyContainsAPrefix(t *testing.T) {
	forEachStack(t, func(t *testing.T, s stack) {
		m := layer.Guard(s.used(new(cell)))
		value := "a\n" + layer.NamesPrefix + "{}\n" + layer.FencePrefix + "{}\n"
		require.Equal(t, value, m.Apply(value))
		require.NoError(t, m.Restore(m.Snapshot()))
	})
}
