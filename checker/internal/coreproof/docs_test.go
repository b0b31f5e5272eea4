package coreproof

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/manual"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/markdown"
)

var page = testenv.Path("spec/proof/README.md")

// TestDocs checks that the table and the figure in spec/proof/README.md are current.
func TestDocs(t *testing.T) {
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	require.NoError(t, manual.Check(page, "goals", goalTable(s), *update))
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(text), fmt.Sprintf("%d obligations", (len(s.Actions)+1)*len(s.Conjuncts)+len(s.Goals)))
}

func goalTable(s *Source) string {
	table := markdown.Header("theorem", "statement")
	for _, g := range s.Goals {
		table += markdown.Row(markdown.Code(g.Name), g.Text)
	}
	return table
}
