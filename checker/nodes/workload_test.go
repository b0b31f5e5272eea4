package nodes

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func serviceModel(s *service) Model {
	return Model{Name: "store", Size: 2, Once: true, Workload: s.workload, Ignore: []string{"service"},
		New: func(id int) Node { return &serviceNode{service: s, id: id} }}
}

func TestWorkloadFailureHasPorcupinesPage(t *testing.T) {
	m, dir := serviceModel(&service{workload: KeyValue, local: 1}), t.TempDir()
	m.May = []string{"N1 write <b>x k", "N2 read a k", "N2 read b other"}
	code, out, _ := runMain(t, []Model{m}, "-pages", dir)
	require.Equal(t, 1, code)
	require.Contains(t, out, `after 2 steps: linearizability: no order of the calls explains that "read a k" returns ""`)
	page, err := os.ReadFile(filepath.Join(dir, "store.calls.html"))
	require.NoError(t, err)
	require.Contains(t, string(page), `read a k → \"\"`)
	require.Contains(t, string(page), `\u0026lt;b\u0026gt;x`, "the page shows a state as HTML")
	require.NotContains(t, string(page), "<b>x")
}

// Updates without a response must not make Porcupine's search endless.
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
		"has not been called":      {"x=ok"},
		`an update must have`:      {"write x", "x=mismatch"},
	} {
		rs, failure := registers{}, ""
		for _, line := range script {
			name, result, responds := strings.Cut(line, "=")
			if r, _ := Register.parse(line); !responds {
				rs.add(clientEvent{request: r})
			} else if err := rs.respond(name, result); err != nil {
				failure += err.Error()
			}
		}
		require.Equal(t, want == "", failure == "", failure)
		require.Contains(t, failure, want)
	}
}
