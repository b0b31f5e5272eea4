package proof

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/docs"
	"multipaxos/internal/text/markdown"
)

const page = "../../spec/proof/README.md"

// TestDocs checks that the tables in spec/proof/README.md are current.
func TestDocs(t *testing.T) {
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	for part, table := range map[string]string{"actions": actionTable(s), "goals": goalTable(s),
		"conjuncts": conjunctTable(s), "variants": variantTable(s)} {
		require.NoError(t, docs.Check(page, part, table, *update))
	}
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(text), fmt.Sprintf("%d obligations", (len(s.Actions)+1)*len(s.Conjuncts)+len(s.Goals)))
}

func actionTable(s *Source) string {
	table := markdown.Header("action", "what it does")
	for _, a := range s.Actions {
		table += markdown.Row(markdown.Code(a.Name), a.Text)
	}
	return table
}

func goalTable(s *Source) string {
	table := markdown.Header("theorem", "statement")
	for _, g := range s.Goals {
		table += markdown.Row(markdown.Code(g.Name), g.Text)
	}
	return table
}

func conjunctTable(s *Source) string {
	table := markdown.Header("conjunct", "statement", "without it")
	for _, c := range s.Conjuncts {
		table += markdown.Row(markdown.Code(c.Name), c.Text, failureText(c.Needs))
	}
	return table
}

func variantTable(s *Source) string {
	table := markdown.Header("variant", "bug", "counterexample")
	for _, v := range s.Variants {
		table += markdown.Row(markdown.Code(v.Name), v.Text, failureText(v.Breaks))
	}
	return table
}

func failureText(p Place) string {
	if p.Action == goalStep {
		return fmt.Sprintf("`%s` does not follow", p.Conjunct)
	}
	return fmt.Sprintf("`%s` breaks `%s`", p.Action, p.Conjunct)
}
