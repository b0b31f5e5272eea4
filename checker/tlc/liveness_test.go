package tlc

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestLivenessProperty(t *testing.T) {
	dir := t.TempDir()
	module, config := filepath.Join(dir, "M.tla"), filepath.Join(dir, "M.cfg")
	require.NoError(t, os.WriteFile(module, []byte(`---- MODULE M ----
\* not <>, which is a comment
Safe == Init /\ [][x < 3 /\ y' > x]_<<x, y>>
Often == []<>(x = 1)
Leads == x = 1 ~> x = 2
Fair == WF_x(Next)
Uses(n) == n = 1 /\ Fair
Hidden == Uses(1)
Box == ([](x < 3)) /\ [](CASE x = 1 -> y = 1 [] x = 2 -> TRUE)
Nested == [](x = 1 => [](x # 0))
====
`), 0o644))
	for property, found := range map[string]string{"Safe": "", "Often": "Often", "Leads": "Leads", "Fair": "Fair",
		"Hidden": "Hidden", "Safe Leads": "Leads", "Box": "", "Nested": "Nested"} {
		require.NoError(t, os.WriteFile(config, []byte("INIT Init\nNEXT Next\nPROPERTY "+property+"\n"), 0o644))
		require.Equal(t, found, livenessProperty(module, config))
		_, err := RunDistributed(t.Context(), Model{Module: module, Config: config,
			Toolbox: &Toolbox{Java: "false"}}, 1)
		require.ErrorContains(t, err, map[bool]string{true: "TLC was cut off",
			false: "is a liveness property"}[found == ""])
	}
	entries, err := ReadModels(testenv.Path("spec/models.json"))
	require.NoError(t, err)
	for _, e := range entries { // The protocol's models with INIT and NEXT have no liveness property.
		require.Equal(t, e.Expect == ExpectPass && !hasFairness(testenv.Path("spec/"+e.Cfg)),
			Distributable(testenv.Path("spec"), e), e.Name)
	}
}
