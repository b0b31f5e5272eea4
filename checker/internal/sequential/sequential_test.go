package sequential

import (
	"crypto/ed25519"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/kv"
	"multipaxos/impl/workload/edgecase"
	"multipaxos/internal/testutil/testenv"
)

var seeds = flag.Uint64("seeds", 30, "how many sequences of 200 commands each model and its machine get")

type machine interface {
	Apply(string) string
	Read(string) string
	Snapshot() string
	Restore(string) error
}

const teller = 1

func tellersBank(options ...bank.Option) *bank.Bank {
	return bank.New(bank.TellerKey(teller).Public().(ed25519.PublicKey), options...)
}

func serial(n int) string { return fmt.Sprintf("%024x", n) }

var pairs = map[string]struct {
	machine   func() machine
	restore   func(string) (State, error)
	snapshots []string
}{
	"bank": {func() machine { return new(bank.Bank) }, RestoreBank, []string{
		tellersBank().Snapshot() + " alice=100 bob=0",
		tellersBank().Snapshot(),
		new(bank.Bank).Snapshot() + " alice=9223372036854775807 bob=1",
		tellersBank().Snapshot() + " #.." + serial(5) + " #" + serial(7) + " #" + serial(10) + " alice=100",
		tellersBank(bank.WithoutSerials()).Snapshot() + " alice=100 bob=0",
	}},
	"kv": {func() machine { return kv.New() }, RestoreKV, []string{"kv 1", "kv 1 alice=a=b bob=0"}},
}

func TestModelsAgreeWithMachines(t *testing.T) {
	for name, pair := range pairs {
		seen := map[string]bool{}
		for seed := range *seeds {
			initial, m := pair.snapshots[int(seed)%len(pair.snapshots)], pair.machine()
			require.NoError(t, m.Restore(initial))
			state, err := pair.restore(initial)
			require.NoError(t, err)
			commands, err := edgecase.New(seed, initial, teller)
			require.NoError(t, err)

			for range 200 {
				command, before := commands.Next(), state.Snapshot()
				for _, call := range []Call{{command, true}, {command, false}} {
					execute := m.Apply
					if call.IsQuery {
						execute = m.Read
					}
					want, next := state.Apply(call)
					require.Equal(t, want, execute(command), "%#v in %s", call, before)
					require.Equal(t, next.Snapshot(), m.Snapshot(), "%#v in %s", call, before)
					require.Equal(t, before, state.Snapshot(), "%#v has changed an earlier state", call)
					state, seen[edgecase.Outcome(command, want)] = next, true
				}
			}
		}
		outcomes := edgecase.Outcomes[name]
		if name == "bank" {
			outcomes = slices.Concat(outcomes, edgecase.SerialOutcomes)
		}
		require.ElementsMatch(t, outcomes, slices.Collect(maps.Keys(seen)))
	}
}

func TestSerialsExpireAlike(t *testing.T) {
	snapshot := tellersBank().Snapshot()
	for i := range maxSerials - 2 {
		snapshot += " #" + serial(10+2*i)
	}
	b := new(bank.Bank)
	require.NoError(t, b.Restore(snapshot))
	state, err := RestoreBank(snapshot)
	require.NoError(t, err)

	random, seen := rand.New(rand.NewPCG(1, 1)), map[string]bool{}
	for i := range uint64(150) {
		command := bank.DepositWithSerial(bank.TellerKey(teller), "a", 1, i/2+random.Uint64N(30))
		var want string
		want, state = state.Apply(Call{Command: command})
		require.Equal(t, want, b.Apply(command))
		require.True(t, state.Snapshot() == b.Snapshot(), "the states differ after %s", command)
		seen[edgecase.Outcome(command, want)] = true
	}
	require.Len(t, seen, 3, "paid, already paid and expired")

	tooLong := b.Snapshot()
	tooLong = tooLong[:strings.LastIndex(tooLong, " ")] + " #" + serial(1<<20)
	require.Error(t, b.Restore(tooLong))
	_, err = RestoreBank(tooLong)
	require.Error(t, err)
}

// A search must not take two states for one if they differ only in their serials.
func TestStatesDifferByTheirSerials(t *testing.T) {
	var states []State
	for _, serials := range []string{"", " #" + serial(1), " #" + serial(2), " #.." + serial(1)} {
		state, err := RestoreBank(tellersBank().Snapshot() + serials + " a=1")
		require.NoError(t, err)
		states = append(states, state)
	}
	for i, x := range states {
		for j, y := range states {
			require.Equal(t, i == j, x.Model().Equal(x, y))
		}
	}
}

// An operation that package edgecase never draws would be compared with nothing.
func TestEveryVerbIsDrawn(t *testing.T) {
	constant := regexp.MustCompile(`\b[Vv]erb\w+ += "(.+?)"`)
	for name := range pairs {
		paths, err := filepath.Glob(testenv.Path("impl/" + name + "/[^.]*.go"))
		require.NoError(t, err)
		var verbs [][]string
		for _, path := range paths {
			source, err := os.ReadFile(path)
			require.NoError(t, err)
			verbs = append(verbs, constant.FindAllStringSubmatch(string(source), -1)...)
		}
		require.NotEmpty(t, verbs)
		for _, verb := range verbs {
			require.Contains(t, edgecase.Outcomes[name], verb[1]+" ok",
				"draw the operation in impl/workload/edgecase, and list its outcomes there")
		}
	}
}

func TestModelsReadTheSnapshotsOfMachines(t *testing.T) {
	for _, pair := range pairs {
		for _, valid := range pair.snapshots {
			g, err := edgecase.New(1, valid, teller)
			require.NoError(t, err)
			snapshots := []string{" alice=1", valid + " z=-1", valid + " #" + serial(20), valid + " #.." + serial(20),
				valid + " #" + serial(2) + " #" + serial(2), valid + " #" + serial(2) + " #.." + serial(3)}
			for range 20 * *seeds {
				snapshots = append(snapshots, g.Damage(valid))
			}
			for _, snapshot := range snapshots {
				_, err := pair.restore(snapshot)
				require.Equal(t, err == nil, pair.machine().Restore(snapshot) == nil, "%q: %v", snapshot, err)
			}
		}
	}
}

func TestPorcupineTakesTheModels(t *testing.T) {
	for name, test := range map[string]struct{ initial, write, written, read string }{
		"bank": {pairs["bank"].snapshots[0], "transfer alice bob 5", "ok 95 5", "get-balance bob"},
		"kv":   {"kv 1 bob=0", "put bob 5", "ok 5", "get bob"},
	} {
		initial, err := pairs[name].restore(test.initial)
		require.NoError(t, err)
		model := initial.Model()
		accepts := func(written any, readAt int64, read string) bool {
			return porcupine.CheckOperations(model, []porcupine.Operation{
				{Input: Call{Command: test.write}, Output: written, Call: 0, Return: 2},
				{Input: Call{Command: test.read}, Output: read, Call: readAt, Return: 4},
			})
		}
		require.True(t, accepts(test.written, 3, "ok 5"))
		require.True(t, accepts(test.written, 1, "ok 0"), "a concurrent read")
		require.True(t, accepts(nil, 3, "ok 5"), "a write without a response")
		require.False(t, accepts(test.written, 3, "ok 0"), "a stale read")
		require.False(t, accepts("", 3, "ok 5"), "an empty response")

		_, after := initial.Apply(Call{Command: test.write})
		_, again := initial.Apply(Call{Command: test.write})
		require.True(t, model.Equal(after, again))
		require.False(t, model.Equal(after, initial))
	}
}

func TestOnlyKeepsOneKey(t *testing.T) {
	s, err := RestoreKV("kv 1 a=1 b=2")
	require.NoError(t, err)
	require.Equal(t, "kv 1 b=2", s.(*KV).Only("b").Snapshot())
	require.Equal(t, "kv 1", s.(*KV).Only("c").Snapshot())
}

func TestTableIsAMapWithOneShape(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	got, want := table[int]{}, map[string]int{}
	for range 2000 {
		name, before, old := fmt.Sprint(random.IntN(40)), got, maps.Clone(want)
		value, exists := got.get(name)
		require.Equal(t, want[name], value)
		if exists && random.IntN(2) == 0 {
			got = got.without(name)
			delete(want, name)
		} else {
			want[name] = 1 + random.IntN(2)
			got = got.with(name, want[name])
		}

		var sorted []node[int]
		for _, name := range slices.Sorted(maps.Keys(want)) {
			sorted = append(sorted, node[int]{name: name, value: want[name]})
		}
		fresh := newTable(sorted)
		require.True(t, got.equal(fresh))
		require.Equal(t, fresh.hash, got.hash)
		require.Equal(t, maps.Equal(old, want), got.equal(before))
	}
	require.False(t, table[int]{}.with("a", 1).equal(table[int]{}.with("b", 1)))
}
