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
)

// The tables in spec/README.md must match models.json and the configurations.
func TestDocs(t *testing.T) {
	entries, err := ReadModels("../../spec/models.json")
	require.NoError(t, err)
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Tier == Flaws }) // spec/flaws/README.md has them
	for part, rows := range map[string][]string{"models": modelRows(entries), "bounds": boundRows(t, entries)} {
		require.NoError(t, docs.Check("../../spec/README.md", part, strings.Join(rows, "\n")+"\n", *update))
	}
}

var (
	assigned   = regexp.MustCompile(`(?m)^ *(\w+) *(?:=|<-) *(.*?) *$`)
	ballotList = regexp.MustCompile(`(?m)^(\w+) == <<([0-9, ]+)>>`)
)

// boundRows returns the table of the bounds of the models that pass.
func boundRows(t *testing.T, entries []Entry) []string {
	rows := []string{"| model | nodes | commands | ballots | slots | crashes | disks | messages |",
		"|---|--:|--:|---|--:|--:|--:|---|"}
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
		rows = append(rows, fmt.Sprintf("| `%s` | %d | %d | %s | %s | %s | %s | %s |", e.Name, size("Nodes"),
			size("Clients")*seqs, ballots(t, constants["MaxBallot"]), constants["MaxSlot"], constants["MaxCrashes"],
			constants["MaxDisks"], kept))
	}
	return rows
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

func modelRows(entries []Entry) []string {
	rows := []string{"| model | tier | what it is for | expected | states | depth | CPU s |",
		"|---|---|---|---|--:|--:|--:|"}
	for _, e := range entries {
		tier := e.Tier
		if e.Smoke {
			tier = Smoke
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s | %d |", e.Name, tier,
			strings.ReplaceAll(e.Purpose, "|", `\|`), expected(e), e.Seconds))
	}
	return rows
}

// expected returns the columns for the pinned result. A violation pins only its trace length.
func expected(e Entry) string {
	if e.Unverified {
		return "**unverified** | |"
	}
	if e.Expect == ExpectViolates {
		return fmt.Sprintf("`%s` violated | | %d", e.Property, e.Trace)
	}
	return fmt.Sprintf("pass | %d | %d", e.Distinct, e.Depth)
}
