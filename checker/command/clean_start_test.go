package command

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const cleanAddition = "bootstrap clean\ncampaign N1 now\ninvoke N1 c1#1 \"add zebra 5\"\nsettle"

func TestCleanStartIsValidatedAndDrawn(t *testing.T) {
	for name, commands := range map[string]string{
		"three voters":       "cluster 3\n" + cleanAddition,
		"one voter":          "cluster 1\n" + cleanAddition,
		"a first state":      "cluster 3\nmachine registers \"zebra=3\"\n" + cleanAddition,
		"a new member":       "cluster 3 founders=2\n" + cleanAddition + "\nstart N3\nsettle",
		"a lost disk":        "cluster 3\n" + cleanAddition + "\nwipe N3\nstart N3\nsettle\nswap N3\nstart N3",
		"faults come before": "cluster 3\nwipe N3\ncut N1 N2\n" + cleanAddition,
	} {
		t.Run(name, func(t *testing.T) {
			inScenario(t, commands)
			for _, args := range []string{"play --out run mine.txt", "trace run", "ladder mine.txt"} {
				code, stdout, stderr := check(t, strings.Fields(args)...)
				assert.Zero(t, code, "%s: %s%s", args, stdout, stderr)
			}
			assert.FileExists(t, "run/page.html")
		})
	}
}

// Each edit keeps the trace well formed, and changes the first or the second node's start.
func TestForgedCleanStartIsRejected(t *testing.T) {
	inScenario(t, "cluster 3\nbootstrap clean")
	check(t, "play", "--out", "run", "mine.txt")
	const unpromised, promised = `"ballot_num":{"n":0,"leader":""}`, `"ballot_num":{"n":1,"leader":"N1"}`
	for name, edit := range map[string]struct {
		line     int
		old, new string
	}{
		"a real cluster":      {0, `"scenario":"true"`, `"cluster":"bank"`},
		"a promise":           {1, unpromised, promised},
		"a promise of N2":     {2, unpromised, promised},
		"another state of N2": {2, `"machine":""`, `"machine":"x=1"`},
	} {
		lines := strings.Split(textOf(t, "run/trace.ndjson"), "\n")
		require.Contains(t, lines[edit.line], edit.old, name)
		lines[edit.line] = strings.ReplaceAll(lines[edit.line], edit.old, edit.new)
		require.NoError(t, os.WriteFile("forged.ndjson", []byte(strings.Join(lines, "\n")), 0o644))

		code, stdout, stderr := check(t, "trace", "forged.ndjson")
		assert.Equal(t, 1, code, "%s: %s%s", name, stdout, stderr)
	}
}

// A node that has lost its disk must not get a vote from a second clean start.
func TestOnlyTheFirstStartCanBeClean(t *testing.T) {
	inScenario(t, "cluster 1\nbootstrap clean\nwipe N1")
	check(t, "play", "--out", "run", "mine.txt")
	lines := strings.SplitAfter(textOf(t, "run/trace.ndjson"), "\n")
	later := strings.NewReplacer(`"seq":1,"time":1000000,`, `"seq":4,"time":4000000,`, `"disk":17`, `"disk":18`)
	again := later.Replace(lines[1])
	end := strings.Replace(lines[4], `"seq":4,`, `"seq":5,`, 1)
	require.NoError(t, os.WriteFile("forged.ndjson", []byte(strings.Join(lines[:4], "")+again+end), 0o644))

	code, stdout, stderr := check(t, "trace", "forged.ndjson")
	assert.Equal(t, 1, code, stderr)
	assert.Contains(t, stdout, "event 4 is no step of the specification")
	assert.Contains(t, stdout, "recovered state differs from what was written")
}
