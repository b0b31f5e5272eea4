package proof

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/docs"
)

const page = "../../spec/proof/README.md"

// TestDocs checks that Core.tla and the tables in spec/proof/README.md are current.
func TestDocs(t *testing.T) {
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	for part, rows := range map[string][]string{"actions": actionRows(s), "goals": goalRows(s),
		"conjuncts": conjunctRows(s), "variants": variantRows(s)} {
		require.NoError(t, docs.Check(page, part, strings.Join(rows, "\n")+"\n", *update))
	}
	s.File = "MultiPaxos.proof"
	golden(t, "../../spec/proof/Core.tla", s.TLA("Core"))
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(text), fmt.Sprintf("%d obligations", (len(s.Actions)+1)*len(s.Conjuncts)+len(s.Goals)))
}

func actionRows(s *Source) []string {
	rows := []string{"| action | what it does |", "|---|---|"}
	for _, a := range s.Actions {
		rows = append(rows, fmt.Sprintf("| `%s` | %s |", a.Name, a.Text))
	}
	return rows
}

func goalRows(s *Source) []string {
	rows := []string{"| theorem | statement |", "|---|---|"}
	for _, g := range s.Goals {
		rows = append(rows, fmt.Sprintf("| `%s` | %s |", g.Name, g.Text))
	}
	return rows
}

func conjunctRows(s *Source) []string {
	rows := []string{"| conjunct | statement | without it |", "|---|---|---|"}
	for _, c := range s.Conjuncts {
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |", c.Name, c.Text, failureText(c.Needs)))
	}
	return rows
}

func variantRows(s *Source) []string {
	rows := []string{"| variant | bug | counterexample |", "|---|---|---|"}
	for _, v := range s.Variants {
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |", v.Name, v.Text, failureText(v.Breaks)))
	}
	return rows
}

func failureText(p Place) string {
	if p.Action == goalStep {
		return fmt.Sprintf("`%s` does not follow", p.Conjunct)
	}
	return fmt.Sprintf("`%s` breaks `%s`", p.Action, p.Conjunct)
}
