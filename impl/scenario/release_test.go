package scenario

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/version"
)

func TestOnlyAScenarioOfAnEarlierReleaseIsAMisfit(t *testing.T) {
	// After this, N1 proposes for slot 3. With release=7, it proposed for slot 2.
	const setup = "\nquietly bootstrap\ninvoke N2 c1#1 \"add x 1\"\ndeliver Propose\n----\n\n" +
		"invoke N1 c2#1 \"add x 2\"\n"
	const recorded = "----\nN1 invokes c2#1 \"add x 2\"\n  N1->N1 Propose slot=%d c2#1@N1 \"add x 2\"\n\n" +
		"leave all\n----\n"
	today := fmt.Sprint(" release=", version.Rules)
	for name, c := range map[string]struct {
		option, rest string
		line         int // of the misfit, or 0
	}{
		"other output":       {" release=7", fmt.Sprintf(recorded, 2), 9},
		"a move fails":       {" release=14", "deliver Propose slot=2\nleave all\n----\n", 10},
		"messages remain":    {" release=7", "----\n", 9},
		"the same output":    {" release=7", fmt.Sprintf(recorded, 3), 0},
		"no output":          {" release=7", "leave all\n----\n", 0},
		"a syntax error":     {" release=7", "explode\n----\n", 0},
		"a violation":        {" release=7", "inject N3->N2 Decision slot=1 noop\nleave all\n----\n", 0},
		"no release":         {"", fmt.Sprintf(recorded, 2), 0},
		"today's rules":      {today, fmt.Sprintf(recorded, 2), 0},
		"only in a comment":  {" # release=7", fmt.Sprintf(recorded, 2), 0},
		"an unknown release": {" release=1000", fmt.Sprintf(recorded, 2), 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := Misfit("# Mine.\n\ncluster 3" + c.option + setup + c.rest)
			if c.line == 0 {
				assert.Nil(t, p)
				return
			}
			require.NotNil(t, p)
			assert.Equal(t, c.line, p.Line)
			assert.True(t, p.Misread())
			assert.Contains(t, p.Text(), "check of commit c3de2df7 can play it")
		})
	}
}
