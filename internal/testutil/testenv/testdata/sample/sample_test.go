package sample

import (
	"flag"
	"os"
	"strings"
	"testing"

	"multipaxos/internal/testutil/testenv"
)

var _ = flag.Int("seeds", 0, "a flag of the package")

func TestQuick(t *testing.T) { run(t, "quick", testenv.Commit) }
func TestLong(t *testing.T)  { run(t, "long", testenv.CI) }
func TestLast(t *testing.T)  { run(t, "last", testenv.Release) }

func run(t *testing.T, name string, level testenv.Level) {
	testenv.Need(t, level)
	for level < testenv.Release && testenv.AtLeast(level+1) {
		level++
	}
	t.Logf("%s:%v", name, level)
	if strings.Contains(strings.Join(os.Environ(), " "), testenv.LevelVariable+"=") {
		t.Error("a child process would inherit the level")
	}
}
