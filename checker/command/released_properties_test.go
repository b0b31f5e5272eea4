package command

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tracetlc"
	"multipaxos/internal/testutil/testenv"
)

// A user's module keeps its verdicts on the run that check properties of release 14 saved for it.
func TestLongReleasedProperties(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/cfda13b")))
	t.Chdir(dir)
	t.Setenv(tracetlc.JavaVariable, "") // restores the variable, which the command sets
	expect(t, 1, "verify --properties Mine.tla run.txt", `(?m)^VIOLATED: OneActive, at event 33$`,
		"AcceptedWasAsked holds")
}
