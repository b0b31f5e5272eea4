package httpapi

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// TestLongRecipesInLibraryManual compiles and runs the code blocks of package recipes in
// docs/library/state-machines.md.
func TestLongRecipesInLibraryManual(t *testing.T) {
	testenv.Need(t, testenv.CI)
	page, err := os.ReadFile(testenv.Path("docs/library/state-machines.md"))
	require.NoError(t, err)
	dir, args := t.TempDir(), []string{"test", "-count=1", "-v"}
	for i, part := range regexp.MustCompile("(?s)```go\n(package recipes\n.*?)```").FindAllSubmatch(page, -1) {
		path := filepath.Join(dir, fmt.Sprintf("part%d_test.go", i))
		require.NoError(t, os.WriteFile(path, part[1], 0o600))
		args = append(args, path)
	}
	// The page makes two more claims: a test finds a state machine that uses the clock, and a new
	// program behaves like the old one until the upgrade.
	path := filepath.Join(dir, "more_test.go")
	require.NoError(t, os.WriteFile(path, []byte(more), 0o600))
	output, err := exec.Command("go", append(args, path)...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	for _, name := range []string{"TestClockIsDetected", "TestSecondVersion"} {
		require.Contains(t, string(output), "--- PASS: "+name+" ")
	}
}

const more = `package recipes

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/workload"
)

type clocked struct{ *locks }

func (c clocked) Apply(input string) string { return c.locks.Apply("printer anne 5 " + fmt.Sprint(time.Now().UnixNano())) }

func TestClockIsDetected(t *testing.T) {
	err := fullsim.Check(workload.Workload{
		NewMachine: func() paxos.Machine { return clocked{newLocks()} },
		Next:       func(sim.Chooser, int) string { return "printer" },
	}, 5)
	if _, ok := errors.AsType[*fullsim.Violation](err); !ok {
		t.Fatalf("got %v, want a violation", err)
	}
}

func TestSecondVersion(t *testing.T) {
	first, next := newLocks(), &second{locks: *newLocks()}
	next.Begin(1)
	for _, input := range []string{"printer anne 5 10", "free printer", "printer bob 5 11", "nonsense"} {
		if a, b := first.Apply(input), next.Apply(input); a != b {
			t.Fatalf("%q: the first version says %q, the second %q", input, a, b)
		}
	}
	next.Begin(2)
	next.Apply("free printer")
	if output := next.Apply("printer bob 5 11"); output != "bob until 16" {
		t.Fatal(output)
	}
	var _ batch.Versioned = next
}
`
