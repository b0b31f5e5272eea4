package runs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseRejectsInvalidChoices(t *testing.T) {
	const header = "choices 2\nmachine kv\nnodes 3\nclients 1\noperations 1\ncheckpoint 0\nwindow 4\n"
	for text, want := range map[string]string{
		header + "faults none\n5 1\n5 1\nend\n":   "f:20: expected a position from 6 to",
		header + "faults none\n5 0\nend\n":        "f:19: expected a position from 0 to 1048575 and a non-zero choice",
		header + "faults none\n9999999999 1\nend": "expected a position from",
		header + "faults lots\nend\n":             "f:18: faults: invalid class",
		header + "faults none\n":                  "f:18: unexpected end of file",
	} {
		_, err := ParseRun("f", strings.TrimSuffix(text, "\n")+"\n", 11)
		assert.ErrorContains(t, err, want)
	}
}

// A saved run that names no limits has failed under the tight ones, and would pass under the others.
func TestDefaultLimitsOfChoices(t *testing.T) {
	const header = "choices 2\nmachine kv\nnodes 3\nclients 1\noperations 1\ncheckpoint 0\nwindow 4\n"
	for line, worstCase := range map[string]struct{ inSavedRun, inFile bool }{
		"": {false, true}, "tight\n": {false, false}, "worst-case\n": {true, true},
	} {
		text := header + line + "faults none\nend\n"
		saved, err := ParseRun("run.txtar", text, 1)
		require.NoError(t, err)
		assert.Equal(t, worstCase.inSavedRun, saved.WorstCase, line)

		path := filepath.Join(t.TempDir(), "run.txt")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		file, err := ReadRun(path)
		require.NoError(t, err)
		assert.Equal(t, worstCase.inFile, file.WorstCase, line)
	}
}
