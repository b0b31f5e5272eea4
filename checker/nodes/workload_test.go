package nodes

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

func serviceModel(s *service) Model {
	return Model{Name: "store", Size: 2, Once: true, Workload: s.workload, Ignore: []string{"service"},
		New: func(id int) Node { return &serviceNode{service: s, id: id} }}
}

func TestWorkloadFailureHasPageOfCalls(t *testing.T) {
	m, dir := serviceModel(&service{workload: KeyValue, local: 1}), t.TempDir()
	m.May = []string{"N1 write <b>x k", "N2 read a k", "N2 read b other"}
	code, out, _ := runMain(t, []Model{m}, "-pages", dir)
	require.Equal(t, 1, code)
	require.Contains(t, out, `after 2 steps: linearizability: no order of the calls explains that "read a k" returns ""`)
	page, err := os.ReadFile(filepath.Join(dir, "store.calls.html"))
	require.NoError(t, err)
	require.Contains(t, string(page), `"invalid" style="grid-row: 2; grid-column: 3 / 5">read a k → &#34;&#34;`)
	require.Contains(t, string(page), "write &lt;b&gt;x")
	require.NotContains(t, string(page), "<b>x")
}

// Updates without a response must not make the search endless.
func TestRandomRunsOfWorkload(t *testing.T) {
	s := &service{workload: KeyValue, silent: 5}
	m := serviceModel(s)
	m.Often = []string{"read * k", "write * k", "cas * k ?", "delete * k", "write * l"}
	out, err := m.Search(t.Context(), io.Discard, Search{Seed: 1, Runs: 5, Steps: 150})
	require.NoError(t, err)
	require.Empty(t, out.Violation)
	require.Contains(t, out.Rules, "linearizability")

	s.forgets = 10
	out, err = m.Search(t.Context(), io.Discard, Search{Seed: 1, Runs: 20, Steps: 150})
	require.NoError(t, err)
	require.Contains(t, out.Violation, "linearizability")
	require.LessOrEqual(t, len(out.Run.Steps), 4)
}

func TestRepeatedAndInvalidResponses(t *testing.T) {
	for want, script := range map[string][]string{
		"":                         {"write x", "read a", "a=", "a=x", "x=ok", "x=ok"},
		`"read a" returns "y"`:     {"write x", "read a", "a=x", "a=y"},
		`both "ok" and "mismatch"`: {"cas x", "x=ok", "x=mismatch"},
		`"write x" has failed`:     {"write x", "x=failed", "read a", "a=x"},
		"has not been called":      {"x=ok"},
		`an update must have`:      {"write x", "x=mismatch"},
	} {
		rs, failure := newRegisters(), ""
		for _, line := range script {
			name, result, responds := strings.Cut(line, "=")
			if r, _ := Register.parse(line); !responds {
				rs.add(clientEvent{request: &r})
			} else if err := cmp.Or(rs.respond(name, result), rs.check(neverStopped)); err != nil {
				failure += err.Error()
			}
		}
		require.Equal(t, want == "", failure == "", failure)
		require.Contains(t, failure, want)
	}
}

// randomCalls returns the calls of a random run of a register, also those after a violation.
func randomCalls(t *testing.T, s *service, seed uint64, steps int) []interval {
	s.workload = Register
	m := serviceModel(s)
	m.Often = []string{"read *", "write *", "cas * ?", "delete *"}
	p, err := m.plan()
	require.NoError(t, err)
	x, err := p.start()
	require.NoError(t, err)
	return intervals(x.runRandomly(t.Context(), seed, steps).history.registers.events[""])
}

// These runs are too long for the oracle that tries every order.
func TestDifferentialAgainstPorcupine(t *testing.T) {
	model := porcupine.Model{
		Init: func() any { return "" },
		Step: func(value, call, _ any) (bool, any) {
			next := applyToStore(Register, object{values: map[string]string{"": value.(string)}}, call.(clientCall))
			if next == nil {
				return false, nil
			}
			return true, next[0].values[""]
		},
	}
	verdicts := map[bool]int{}
	for seed := range uint64(20 + protocolCount()/10) {
		s, _ := generateService(*firstSeed + seed)
		calls := randomCalls(t, s, seed, 16)
		var operations []porcupine.Operation
		for _, c := range calls {
			call := clientCall{order: c.order, response: []string{c.result}}
			if c.end != never {
				call.returned = c.end
			}
			operations = append(operations, porcupine.Operation{Input: call, Call: int64(c.begin), Return: int64(c.end)})
		}
		want := porcupine.CheckOperations(model, operations)
		require.Equal(t, want, linearizable(calls, neverStopped), "%+v", operations)
		verdicts[want]++
	}
	require.Len(t, verdicts, 2)
}

func TestLinearizationNeedsLinearWork(t *testing.T) {
	// In each round, a write is followed by a read that stays open to the end.
	const rounds = 1000
	var calls []interval
	for i := range rounds {
		write := &request{verb: "write", name: strconv.Itoa(i)}
		calls = append(calls, interval{write, OK, 3 * i, 3*i + 1},
			interval{&request{verb: "read"}, write.name, 3*i + 2, 3*rounds + i})
	}
	calls[len(calls)-1].result = "other"
	states := 0
	require.False(t, linearizable(calls, func() bool { states++; return states > 2*rounds }))
	require.Less(t, states, 2*rounds)
}
