package stategraph

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
	"multipaxos/internal/testutil/testenv"
)

// Each state of the model MCInvariants violates one invariant. The Go model must find the same
// violations as the specification.
func TestMutantsOfStatesViolateSameInvariants(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	dump := filepath.Join(t.TempDir(), "states.dump")
	_, err := tlc.Run(t.Context(), tlc.Model{Module: spec + "/MCInvariants.tla",
		Config: spec + "/models/MCInvariants.cfg", Workers: 1, Short: true, DumpFile: dump})
	require.NoError(t, err)
	text, err := os.ReadFile(dump)
	require.NoError(t, err)
	c := &model.Config{Nodes: []model.Address{1, 2}, Clients: []string{"c1", "c2"},
		Commands: []model.Command{{ClientID: 1, Seq: 1}, {ClientID: 1, Seq: 2}}, MaxDisks: 2, Reads: []int{1}}
	var sound model.State // TLC's first state
	said := map[string]bool{}
	for i, part := range regexp.MustCompile(`(?m)^State \d+:`).Split(string(text), -1)[1:] {
		own := regexp.MustCompile(`(?m)^/\\ (step|broken) = (.*(?:\n  .*)*)\n?`)
		broken := []string{}
		for _, m := range own.FindAllStringSubmatch(part, -1) {
			if m[1] == "broken" {
				broken = regexp.MustCompile(`\w+`).FindAllString(m[2], -1)
			}
		}
		s, err := parseState(c, own.ReplaceAllString(part, ""))
		if err != nil { // the state has a negative slot, or a message to an unknown node
			require.Contains(t, broken, "TypeOK", part)
			continue
		}
		if i == 0 {
			sound = s
		}
		require.ElementsMatch(t, broken, violatedInvariants(c, &sound, &s), part)
		// Each must be the only one that some state violates, apart from two that overlap others.
		for _, name := range []string{"ExecutedIsStored", "StagesAdvance"} {
			if at := slices.Index(broken, name); at >= 0 {
				said[name], broken = true, slices.Delete(broken, at, at+1)
			}
		}
		said[strings.Join(broken, " ")] = true
	}
	for _, i := range model.StepInvariants {
		require.True(t, said[i.Name], i.Name)
	}
	for _, i := range model.Invariants {
		if !strings.HasPrefix(i.Name, "No") { // these negate events, and are not invariants of the protocol
			require.True(t, said[i.Name], i.Name)
		}
	}
}

// violatedInvariants returns the invariants that a state, or the step to it, violates.
func violatedInvariants(c *model.Config, before, after *model.State) (names []string) {
	for i, at := range after.Cells {
		at.DeriveFields()
		for _, inv := range model.StepInvariants {
			if !inv.Node(c, before.Cells[i].Node, at.Node, after.Crashes > before.Crashes) {
				names = append(names, inv.Name)
			}
		}
	}
	for _, inv := range model.Invariants {
		holds := inv.State == nil || inv.State(c, after)
		for _, at := range after.Cells {
			holds = holds && (inv.Cell == nil || inv.Cell(c, at))
		}
		if !holds && !strings.HasPrefix(inv.Name, "No") {
			names = append(names, inv.Name)
		}
	}
	return names
}
