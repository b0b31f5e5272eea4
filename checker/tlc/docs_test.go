package tlc

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/docs"
	"multipaxos/internal/text/markdown"
)

// The tables in spec/README.md must match models.json and the configurations.
func TestDocs(t *testing.T) {
	entries, err := ReadModels("../../spec/models.json")
	require.NoError(t, err)
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Tier == Flaws }) // spec/flaws/README.md has them
	for part, table := range map[string]string{"models": modelTable(entries), "bounds": boundTable(t, entries)} {
		require.NoError(t, docs.Check("../../spec/README.md", part, table, *update))
	}
}

var (
	assigned   = regexp.MustCompile(`(?m)^ *(\w+) *(?:=|<-) *(.*?) *$`)
	ballotList = regexp.MustCompile(`(?m)^(\w+) == <<([0-9, ]+)>>`)
)

// boundTable returns the table of the bounds of the models that pass.
func boundTable(t *testing.T, entries []Entry) string {
	table := markdown.Header("model", []markdown.Right{"nodes", "commands"}, "ballots",
		[]markdown.Right{"slots", "crashes", "disks"}, "messages")
	for _, e := range entries {
		cfg, err := os.ReadFile("../../spec/" + e.Cfg)
		require.NoError(t, err)
		constants := map[string]string{}
		for _, m := range assigned.FindAllStringSubmatch(string(cfg), -1) {
			constants[m[1]] = m[2]
		}
		if e.Expect != ExpectPass || constants["MaxBallot"] == "" {
			continue
		}
		size := func(set string) int { return strings.Count(constants[set], ",") + 1 }
		seqs, err := strconv.Atoi(constants["MaxSeq"])
		require.NoError(t, err)
		kept := cmp.Or(map[string]string{"": "all", "KeepDelayed": "some prompt"}[constants["Kept"]], "useful")
		table += markdown.Row(markdown.Code(e.Name), size("Nodes"), size("Clients")*seqs,
			ballots(t, constants["MaxBallot"]), constants["MaxSlot"], constants["MaxCrashes"], constants["MaxDisks"], kept)
	}
	return table
}

// ballots returns the number of ballots of each node, as in "2 + 1".
func ballots(t *testing.T, name string) string {
	modules, err := filepath.Glob("../../spec/*.tla")
	require.NoError(t, err)
	for _, module := range modules {
		text, err := os.ReadFile(module)
		require.NoError(t, err)
		for _, m := range ballotList.FindAllStringSubmatch(string(text), -1) {
			if m[1] == name {
				numbers := strings.Split(strings.ReplaceAll(m[2], " ", ""), ",")
				return strings.Join(slices.DeleteFunc(numbers, func(n string) bool { return n == "0" }), " + ")
			}
		}
	}
	require.Fail(t, "no list of ballots", name)
	return ""
}

func modelTable(entries []Entry) string {
	table := markdown.Header("model", "tier", "what it is for", "expected", []markdown.Right{"states", "depth", "CPU s"})
	for _, e := range entries {
		tier := e.Tier
		if e.Smoke {
			tier = Smoke
		}
		table += markdown.Row(markdown.Code(e.Name), tier, e.Purpose, expected(e), e.Seconds)
	}
	return table
}

// expected returns the cells for the pinned result. A violation pins only its trace length.
func expected(e Entry) []string {
	if e.Unverified {
		return []string{"**unverified**", "", ""}
	}
	if e.Expect == ExpectViolates {
		return []string{markdown.Code(e.Property) + " violated", "", fmt.Sprint(e.Trace)}
	}
	return []string{"pass", fmt.Sprint(e.Distinct), fmt.Sprint(e.Depth)}
}
