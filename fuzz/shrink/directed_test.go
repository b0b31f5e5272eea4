package shrink

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The handwritten scripts parse, and invalid lines are rejected. The gallery's tests check that the
// scripts expose their bugs.
func TestDirectedSchedules(t *testing.T) {
	paths, err := filepath.Glob(testenv.Path("fuzz/testdata/scripts/[^.]*.txt"))
	require.NoError(t, err)
	acts := 0
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		s, err := DirectedSchedule(path, string(text))
		require.NoError(t, err)
		acts += s.Size()
	}
	assert.Greater(t, acts, 50)
	head := "cluster kv 3 nodes 3 clients 3 operations 0 checkpoint 0 window\n"
	for text, want := range map[string]string{
		"":                                "f: nodes must be between 1 and 7, not 0",
		"deliver Accept N1->N2\n":         "f:1: expected cluster MACHINE",
		"cluster kv 9 nodes\n":            "f:1: expected cluster MACHINE",
		"cluster kv 9 nodes reads x seed": "f:1: expected reads n seed",
		head +
			"# fine\njump N1\n": `f:3: expected deliver, drop, duplicate, fire, turn, kill, wipe, ` +
			`restart, cut or run, ` +
			`with its arguments, got "jump N1"`,
		head + "deliver Acceptor N1->N2":   "f:2: expected deliver",
		head + "deliver Accept N1->N9":     "f:2: expected deliver",
		head + "cut x deliver Join N1->N2": "f:2: expected cut and a number",
		head + "turn x":                    "f:2: expected a number",
	} {
		_, err := DirectedSchedule("f", text)
		require.Error(t, err, text)
		assert.Contains(t, err.Error(), want)
	}
}
