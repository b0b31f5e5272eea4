package batch

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// journal is a machine that remembers its inputs, so that a test sees each execution.
type journal struct{ inputs []string }

func (j *journal) Apply(input string) string {
	j.inputs = append(j.inputs, input)
	if strings.HasPrefix(input, "panic") {
		panic(input)
	}
	return strconv.Itoa(len(j.inputs)) + " " + input
}

func (j *journal) Snapshot() string { return strings.Join(j.inputs, "\n") }

func (j *journal) Restore(s string) error {
	if s == "bad" {
		return fmt.Errorf("bad")
	}
	j.inputs = nil
	if s != "" {
		j.inputs = strings.Split(s, "\n")
	}
	return nil
}

func execute(t *testing.T, m paxos.Machine, commands ...Command) []Answer {
	t.Helper()
	answers, err := Answers(m.Apply(Encode(commands)), len(commands))
	require.NoError(t, err)
	return answers
}

func TestRetryReturnsCachedResponse(t *testing.T) {
	inner := &journal{}
	m := New(inner)
	require.Equal(t, []Answer{{Output: "1"}, {Output: "2"}}, execute(t, m, Command{}, Command{}))
	a, b := Command{1, 1, 1, "a"}, Command{1, 2, 1, "b"}
	other := Command{2, 1, 1, "c"}
	require.Equal(t, []Answer{{Output: "1 b"}, {Output: "2 c"}, {Output: "3 a"}, {Output: "1 b"}},
		execute(t, m, b, other, a, b), "in any order")
	require.Equal(t, []Answer{{Output: "3 a"}, {Output: "2 c"}}, execute(t, m, a, other), "in a later batch")

	require.Equal(t, []Answer{{Output: "4 d"}}, execute(t, m, Command{1, 4, 3, "d"}),
		"the client has its answers below 3")
	require.Equal(t, []Answer{{Status: Withdrawn}, {Output: "5 e"}}, execute(t, m, a, Command{1, 3, 3, "e"}))
	require.Equal(t, []string{"b", "c", "a", "d", "e"}, inner.inputs)
}

func TestPanicAffectsOnlyItsCommand(t *testing.T) {
	inner := &journal{}
	m := New(inner)
	got := execute(t, m, Command{}, Command{1, 1, 1, "a"}, Command{1, 2, 1, "panic"}, Command{1, 3, 1, "b"})
	require.Equal(t, []Answer{{Output: "1"}, {Output: "1 a"}, {Output: paxos.MachineFailed}, {Output: "3 b"}}, got)
	require.Equal(t, []Answer{{Output: paxos.MachineFailed}}, execute(t, m, Command{1, 2, 1, "panic"}))
	require.Len(t, inner.inputs, 3, "nor does it panic again")
}

func TestLeastRecentlyUsedSessionIsEvicted(t *testing.T) {
	inner := &journal{}
	m := New(inner)
	first, second := Command{1, 1, 1, "first"}, Command{2, 1, 1, "second"}
	execute(t, m, make([]Command, MaxSessions)...)
	execute(t, m, second, first)
	execute(t, m, make([]Command, MaxSessions-2)...)
	require.Equal(t, []Answer{{Output: "1 second"}, {Output: "2 first"}}, execute(t, m, second, first),
		"both were used after all others")

	execute(t, m, make([]Command, MaxSessions-1)...)
	require.Equal(t, []Answer{{Status: Forgotten}, {Output: "2 first"}}, execute(t, m, second, first))
	unknown := Command{m.Opened() + 1, 1, 1, "unknown"}
	require.Equal(t, []Answer{{Status: Forgotten}}, execute(t, m, unknown), "a number that was never given")
	require.Equal(t, []string{"second", "first"}, inner.inputs)

	replica := New(&journal{})
	require.NoError(t, replica.Restore(m.Snapshot()), "with fewer sessions than were opened")
	require.Equal(t, execute(t, m, Command{}), execute(t, replica, Command{}))
}

// clients generates the commands of some sessions as a network would deliver them: late, duplicated
// and reordered.
type clients struct {
	r    *rand.Rand
	sent []Command
	next [4]uint64
}

func (c *clients) batch() []Command {
	batch := make([]Command, c.r.IntN(6))
	for i := range batch {
		if n := len(c.sent); n > 0 && c.r.IntN(2) == 0 {
			batch[i] = c.sent[max(0, n-1-c.r.IntN(12))]
			continue
		}
		s := c.r.IntN(len(c.next))
		c.next[s] += 1 + c.r.Uint64N(2)
		seq := c.next[s]
		batch[i] = Command{uint64(s + 1), seq, seq - c.r.Uint64N(min(seq, 4)), fmt.Sprint(s+1, "#", seq)}
		c.sent = append(c.sent, batch[i])
	}
	return batch
}

func TestRestoredReplicaMatchesOriginal(t *testing.T) {
	repeated, withdrawn := 0, 0
	for seed := range uint64(200) {
		c := clients{r: rand.New(rand.NewPCG(seed, 1))}
		inner := &journal{}
		m := New(inner)
		execute(t, m, make([]Command, len(c.next))...)
		replica := m
		for range 30 {
			batch := c.batch()
			before := len(inner.inputs)
			got := execute(t, m, batch...)
			repeated += len(batch) - (len(inner.inputs) - before)
			for _, a := range got {
				if a.Status == Withdrawn {
					withdrawn++
				}
			}
			if replica != m {
				require.Equal(t, got, execute(t, replica, batch...), "seed %d", seed)
			}
			require.Equal(t, m.Snapshot(), replica.Snapshot(), "seed %d", seed)
			if c.r.IntN(4) == 0 {
				replica = New(&journal{})
				require.NoError(t, replica.Restore(m.Snapshot()))
			}
		}
		once := map[string]bool{}
		for _, input := range inner.inputs {
			require.False(t, once[input], "seed %d: %s is executed twice", seed, input)
			once[input] = true
		}
	}
	require.NotZero(t, repeated)
	require.NotZero(t, withdrawn)
}

// forker is a journal that forks.
type forker struct{ journal }

func (f *forker) Fork() func() string {
	inputs := slices.Clone(f.inputs)
	return func() string { return (&journal{inputs}).Snapshot() }
}

// TestForkIsUnaffectedByLaterCommands shows that later commands do not change the sessions and the
// inner state of a fork.
func TestForkIsUnaffectedByLaterCommands(t *testing.T) {
	c := clients{r: rand.New(rand.NewPCG(1, 1))}
	m := New(&forker{})
	execute(t, m, make([]Command, len(c.next))...)
	var forks []func() string
	var want []string
	for range 200 {
		forks, want = append(forks, m.Fork()), append(want, m.Snapshot())
		execute(t, m, c.batch()...)
	}
	for i, snapshot := range forks {
		require.Equal(t, want[i], snapshot())
	}
	require.Nil(t, New(&journal{}).Fork(), "the inner machine is no Forker")
	require.Nil(t, New(New(&journal{})).Fork(), "the inner machine's inner machine is none")
}

// streamer is a forker that streams.
type streamer struct{ forker }

func (s *streamer) Stream() func(io.Writer) error {
	snapshot := s.Fork()
	return func(w io.Writer) error { return WriteText(w, snapshot()) }
}

func (s *streamer) RestoreFrom(r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return s.Restore(string(text))
}

// shelf keeps snapshots.
type shelf struct{ texts []string }

func (s *shelf) Keep(write func(io.Writer) error) string {
	var text strings.Builder
	_ = write(&text)
	s.texts = append(s.texts, text.String())
	return fmt.Sprint("kept ", len(s.texts)-1)
}

func (s *shelf) OpenState(machine string) (io.ReadCloser, error) {
	var i int
	if _, err := fmt.Sscanf(machine, "kept %d", &i); err != nil {
		return nil, nil
	}
	return io.NopCloser(iotest.OneByteReader(strings.NewReader(s.texts[i]))), nil
}

// TestStreamMatchesSnapshot shows that a snapshot is the same if it is streamed, or kept elsewhere.
func TestStreamMatchesSnapshot(t *testing.T) {
	for name, inner := range map[string]func() paxos.Machine{
		"streamer": func() paxos.Machine { return &streamer{} }, "forker": func() paxos.Machine { return &forker{} },
	} {
		t.Run(name, func(t *testing.T) {
			c := clients{r: rand.New(rand.NewPCG(1, 1))}
			m, shelf := New(inner()), &shelf{}
			execute(t, m, make([]Command, len(c.next))...)
			for range 100 {
				execute(t, m, c.batch()...)
				want, write := m.Snapshot(), m.Stream()
				kept := New(inner())
				kept.KeepIn(shelf)
				require.NoError(t, kept.Restore(want))
				fork, snapshot := kept.Fork(), kept.Snapshot()
				require.NoError(t, kept.Restore(snapshot), "it is in that state")
				execute(t, kept, Command{})
				require.NoError(t, kept.Restore(snapshot))
				require.Equal(t, m.Opened(), kept.Opened(), "it is so again")
				execute(t, m, c.batch()...)
				for _, reference := range []string{fork(), snapshot} {
					require.Less(t, len(reference), 10)
					again := New(inner())
					again.KeepIn(shelf)
					require.NoError(t, again.Restore(reference))
					again.KeepIn(nil)
					require.Equal(t, want, again.Snapshot())
				}
				for range 2 {
					text, err := Text(write)
					require.NoError(t, err)
					require.Equal(t, want, text)
				}
				for n := range want[:min(len(want), 60)] {
					_ = New(inner()).RestoreFrom(strings.NewReader(want[:n])) // must not panic
				}
				require.ErrorIs(t, New(inner()).RestoreFrom(
					io.MultiReader(strings.NewReader(want), iotest.ErrReader(io.ErrClosedPipe))), io.ErrClosedPipe)
			}
		})
	}
	require.Nil(t, New(&journal{}).Stream(), "the inner machine cannot fork")
	m := New(&journal{})
	m.KeepIn(&shelf{})
	require.Nil(t, m.Fork())
	require.Equal(t, New(&journal{}).Snapshot(), m.Snapshot())
}

func TestRestoreSkipsOnlyTheSnapshotOfTheCurrentState(t *testing.T) {
	m := New(&streamer{})
	m.KeepIn(&shelf{})
	execute(t, m, Command{})
	earlier := m.Snapshot()
	execute(t, m, Command{})
	m.Snapshot()
	require.NoError(t, m.Restore(earlier))
	require.EqualValues(t, 1, m.Opened())
}

func TestBatchRoundTrip(t *testing.T) {
	for seed := range uint64(100) {
		c := clients{r: rand.New(rand.NewPCG(seed, 2))}
		for range 10 {
			want := c.batch()
			got, err := Decode(Encode(want))
			require.NoError(t, err)
			require.Equal(t, append([]Command(nil), want...), got)
		}
	}
}

func TestMalformedInputIsAnErrorAndChangesNothing(t *testing.T) {
	m := New(&journal{})
	execute(t, m, Command{}, Command{1, 1, 1, "a"}, Command{1, 2, 1, "b"})
	state := m.Snapshot()
	batch := Encode([]Command{{1, 3, 1, "c"}, {1, 4, 1, "d"}, {2, 1, 1, "e"}})
	for _, bad := range []string{"", "\x02", batch + "\x01", batch[:len(batch)-1], Encode([]Command{{1, 3, 4, "c"}}),
		Encode([]Command{{1, 3, 0, "c"}}), Encode([]Command{{1, 1 + MaxAhead, 1, "c"}}),
		"\x01\x01\x01\xff\xff\xff\xff\x0f", "\x01" + strings.Repeat("\xff", 11)} {
		output := m.Apply(bad)
		require.Contains(t, output, "error invalid batch ", "%q", bad)
		_, err := Answers(output, 1)
		require.ErrorContains(t, err, "invalid output for a batch of 1 commands")
		require.Equal(t, state, m.Snapshot(), "%q", bad)
	}
	for i := range state {
		New(&journal{}).Restore(state[:i]) // must not panic
		flipped := []byte(state)
		flipped[i] ^= 0x80
		New(&journal{}).Restore(string(flipped))
	}
	for _, bad := range []string{"", "\x02", state[:2], "\x01\x01\x01\x02\x01\x00", "\x01\x01\x01\x00\x01\x00",
		"\x01\x02\x02\x01\x01\x00\x01\x01\x00", "\x01\x01\x01\x01\x01\x02\x02\x00\x01\x00", "\x01\x00\x00bad"} {
		require.Error(t, m.Restore(bad), "%q", bad)
		require.Equal(t, state, m.Snapshot(), "%q", bad)
	}
}

func BenchmarkApply(b *testing.B) {
	m := New(silent{})
	m.Apply(Encode([]Command{{}}))
	commands := make([]Command, 256)
	for i := range commands {
		commands[i] = Command{Session: 1, Input: strings.Repeat("x", 100)}
	}
	for seq := uint64(1); b.Loop(); seq += 256 {
		for i := range commands {
			commands[i].Seq, commands[i].Low = seq+uint64(i), seq
		}
		if output := m.Apply(Encode(commands)); len(output) != 512 {
			b.Fatal(len(output))
		}
	}
}

type silent struct{}

func (silent) Apply(string) string  { return "" }
func (silent) Snapshot() string     { return "" }
func (silent) Restore(string) error { return nil }
