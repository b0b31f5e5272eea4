package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member/fullsim"
	"multipaxos/internal/mutant/toggle"
	"multipaxos/internal/testutil/testenv"
)

// toggledProgram has each operator and each comparison, and mutants within mutants.
const toggledProgram = `package main

import (
	"fmt"
	"io"
)

type size uint8

func describe(n size, err error) (text string) {
	defer func() { text += "." }()
	if n < 2 {
		text += "a"
	}
	switch {
	case n >= 3 && err != nil:
		text += fmt.Sprint(n <= 3, n > 3)
	case n > 100 || n == 2:
		text += "b"
	}
	return text
}

func main() {
	fmt.Println(describe(1, nil), describe(2, nil), describe(2, io.EOF), describe(3, io.EOF))
}
`

// TestMutantsEqualTheirToggles compares each toggle with the mutant that is printed for it.
func TestMutantsEqualTheirToggles(t *testing.T) {
	testenv.Need(t, testenv.Release)
	root := newModule(t)
	writeFile(t, root, "original/p.go", toggledProgram)

	mutations, err := mutateFile(subject{dir: "original"}, "original/p.go", toggledProgram)
	require.NoError(t, err)
	require.Len(t, mutations, 18)
	for _, m := range mutations {
		edited, err := m.Apply(root)
		require.NoError(t, err)
		writeFile(t, root, m.ID+"/p.go", edited["original/p.go"])
	}
	toggled, err := withToggles(root, mutations)
	require.NoError(t, err)
	writeFile(t, root, "toggled/p.go", toggled["original/p.go"])

	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", "bin/", "./...")
	build.Dir = root
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
	printed := func(program, id string) string {
		cmd := exec.Command(filepath.Join(root, "bin", program))
		cmd.Env = []string{toggle.Variable + "=" + id}
		output, err := cmd.Output()
		require.NoError(t, err)
		return string(output)
	}

	require.Equal(t, printed("original", ""), printed("toggled", ""))
	for _, m := range mutations {
		require.Equal(t, printed(m.ID, ""), printed("toggled", m.ID), m.diff())
	}
}

func TestScoreBySimulator(t *testing.T) {
	mutations, err := mutateFile(subject{dir: "p"}, "p/p.go", "package p\n\nfunc f() {\n\ta()\n\tb()\n\tc()\n\td()\n}\n")
	require.NoError(t, err)
	easy, subtle, harmless := mutations[0].ID, mutations[1].ID, mutations[2].ID

	// Later seeds are shorter, seed 2 fails by itself, and no run reaches the fourth mutant.
	runs := map[string]int{}
	simulate := func(_ context.Context, o fullsim.Options, id string, _ time.Duration) (outcome, error) {
		runs[id]++
		result := outcome{Work: 100 - int(o.Seed), Reached: []string{easy, subtle, harmless},
			Interruptions: []fullsim.Interruption{{Kind: "close", When: "idle"}}}
		if o.Seed == 2 || id == easy || id == subtle && o.Interruption.Kind != "" {
			result.Failure = "Shutdown"
		}
		return result, nil
	}
	score := func(interruptions int) string {
		var out strings.Builder
		s := scorer{config{seeds: 3, interruptions: interruptions, workers: 1}, &out, simulate}
		require.NoError(t, s.score(t.Context(), mutations))
		return out.String()
	}

	out := score(0)
	require.Contains(t, out, "seed 2 is left out")
	require.Contains(t, out, easy+": killed by Shutdown in seed 1 (run 1 of 2)")
	require.Contains(t, out, "1 of 4 mutants were killed (25%), in 0s of CPU; 1 survivors change no run")
	require.Equal(t, map[string]int{"": 3, easy: 1, subtle: 2, harmless: 2}, runs)

	out = score(5)
	require.Contains(t, out, subtle+`: killed by Shutdown in seed 1 with a close in the situation "idle" (run 3 of 3)`)
	require.Contains(t, out, "2 of 4 mutants were killed")
}
