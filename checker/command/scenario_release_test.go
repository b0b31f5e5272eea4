package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/testutil/testenv"
)

func TestScenarioOfEarlierReleaseRunsUnderTodaysRules(t *testing.T) {
	const restart = "\nbootstrap\ncrash N1\nstart N1\nexpect N1 Replica leader="
	for commands, want := range map[string]int{
		"cluster 3 release=10" + restart + "N2": 0,
		"cluster 3 release=10" + restart + "N1": 2,
		"cluster 3 release=15" + restart + "N1": 1,
		"cluster 3" + restart + "N1":            1,
	} {
		inScenario(t, commands)
		code, _, stderr := check(t, "play", "mine.txt")
		assert.Equal(t, want, code, commands)
		if want == 2 {
			assert.Regexp(t, `^check: mine.txt:7: .*check of commit c3de2df7 can play it.*\n$`, stderr)
		}
	}
}

// Without its bug, a run has other events. That does not show that the protocol has changed.
func TestScheduleOfEarlierRunWithBug(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/S4.txtar"))
	require.NoError(t, err)
	f.Trace = strings.Replace(f.Trace, fmt.Sprint(`"version":`, f.TraceVersion), `"version":9`, 1)
	f.TraceVersion = 9
	path := filepath.Join(t.TempDir(), "run.txtar")
	require.NoError(t, os.WriteFile(path, []byte(f.String()), 0o644))

	code, _, stderr := check(t, "dev", "schedule", path)
	assert.Zero(t, code, stderr)
}
