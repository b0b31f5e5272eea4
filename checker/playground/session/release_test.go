package session

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/scenario"
	"multipaxos/internal/version"
)

// The last move applies with slot=3. With release=7, it applied with slot=2.
const movesWithoutSlot = "bootstrap\ninvoke N2 c1#1 \"add x 1\"\ndeliver N2->N1 Propose slot=2\n" +
	"invoke N1 c2#1 \"add x 10\"\ndeliver N1->N1 Propose slot="

func TestRunThatFitsIsImportedWithoutItsRelease(t *testing.T) {
	const moves = movesWithoutSlot + "3"
	for cluster, release := range map[string]int{
		"cluster 3": 7, "cluster 3 release=8": version.Rules, "cluster 3 release=15": 0, "cluster 3 # three": 12,
	} {
		imported := mustHandle(t, new(Session), Request{Op: "import", Run: cluster + "\n" + moves, Release: release})
		assert.Equal(t, "cluster 3\n"+moves, imported.Scenario)
	}
}

func TestRunThatDoesNotFitIsRefusedAndOfferedWhole(t *testing.T) {
	const moves = movesWithoutSlot + "2"
	for cluster, release := range map[string]int{"cluster 3": 7, "cluster 3 # three": 7, "cluster 3 release=7": 0} {
		refused := new(Session).Handle(Request{Op: "import", Run: cluster + "\n" + moves, Release: release, Bug: "S1"})
		assert.Contains(t, refused.Error, "check of commit c3de2df7 can play it")
		assert.Contains(t, refused.Scenario, "\ncluster 3 release=7\n"+moves+"\n")
		assert.True(t, strings.HasPrefix(refused.Scenario, firstLine("S1")), refused.Scenario)
		_, problems := scenario.Play(refused.Scenario)
		require.Len(t, problems, 1)
		assert.False(t, problems[0].Misread(), "the text is a valid scenario")
	}

	// In today's links, a move may not apply because the reader has switched the bug.
	imported := mustHandle(t, new(Session), Request{Op: "import", Run: "cluster 3\n" + moves, Release: version.Rules})
	assert.Equal(t, 1, mustHandle(t, new(Session), Request{Op: "open", Run: imported.Scenario}).Skipped)
}
