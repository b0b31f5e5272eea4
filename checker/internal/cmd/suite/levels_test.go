package main

import (
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// A test is omitted because it says so, and never because it shares its name with such a test.
func TestLevelOmitsOnlyTestsOfCoveredGroups(t *testing.T) {
	t.Chdir(testenv.Root())
	const sample = "./checker/internal/cmd/suite/testdata/groups"
	tests := part{name: "t", goTest: true, level: testenv.CI, script: allTests(testenv.CI, sample)}
	run := func(parts ...part) string {
		var out strings.Builder
		(&runner{out: &out, log: io.Discard}).run(t.Context(), parts)
		return out.String()
	}
	assert.Contains(t, run(tests), "tests: 3 passed, 0 failed, 0 skipped\n")
	assert.Contains(t, run(part{name: "progress", covers: true, script: "true"}, tests),
		"tests: 2 passed, 0 failed, 0 skipped\n")
}

// Without a level, go test would skip the slow tests of a module that no other part tests.
func TestOtherModulesRunEveryLevel(t *testing.T) {
	command := regexp.MustCompile(`(\S+ )?go -C \S+ test`)
	for _, p := range parts {
		for _, m := range command.FindAllStringSubmatch(p.script, -1) {
			assert.Equal(t, allLevels, m[1], p.name)
		}
	}
}

// A user who is short of memory may allow only one package at a time.
func TestOverlapYieldsToFlagsOfUser(t *testing.T) {
	t.Setenv("GOFLAGS", "-p=1")
	flags, err := exec.Command("sh", "-ec", overlap+"go env GOFLAGS").Output()
	require.NoError(t, err)
	assert.Regexp(t, `^-p=\d+ -p=1\n$`, string(flags))
}

func TestPrintedCommandKeepsFlagsOfPart(t *testing.T) {
	for name, want := range map[string]string{
		"links":         "p TestA, in: make check PARTS=links",
		"determinism":   "p TestA, in: make check PARTS=determinism",
		"race-real":     "MULTIPAXOS_LEVEL=commit go test -race -run '^TestA$' p",
		"release-tests": "MULTIPAXOS_LEVEL=release go test -run '^TestA$' p",
	} {
		selected, err := selectParts(parts, []string{name})
		require.NoError(t, err)
		assert.Equal(t, want, selected[0].testCommand(testID{Package: "p", Test: "TestA"}))
	}

	t.Setenv("TIER", "full")
	t.Setenv("MODEL", "crash votes")
	t.Setenv("BASE", "abc")
	assert.Equal(t, "make check PARTS='vet spec' TIER=full MODEL='crash votes'", repeatCommand([]string{"vet", "spec"}))
	assert.Equal(t, "make check PARTS='upgrade' BASE=abc", repeatCommand([]string{"upgrade"}))
}
