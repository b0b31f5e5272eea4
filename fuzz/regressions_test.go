package fuzz

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"multipaxos/fuzz/triage"
	"multipaxos/internal/testutil/testenv"
)

// TestRegressions replays the runs that once failed. It takes files of any name, so that a run with
// the wrong extension is not ignored.
func TestRegressions(t *testing.T) {
	t.Chdir(testenv.Root()) // the commands in an error are for the module's root

	// go test caches what TestMain says about added properties, unless a test reads their file.
	_, _ = os.Stat("spec/Invariants.tla")
	must(t, filepath.WalkDir(triage.RegressionDir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name := entry.Name()
		if name != "README.md" && name[0] != '.' && !strings.HasSuffix(name, triage.ConfirmedSuffix) {
			t.Run(name, func(t *testing.T) { must(t, triage.CheckRegression(path)) })
		}
		return nil
	}))
}
