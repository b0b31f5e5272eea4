package sim

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/trace"
)

var (
	update = flag.Bool("update", false, "update the pinned traces")
	keep   = flag.String("keep", "", "write the traces that are compared with pinned ones to this directory")
)

// checkPinned compares a trace with an earlier one, which another machine or build mode may have
// written. testdata has the hash of that trace, and a short hash of each line to locate the first
// difference.
func checkPinned(t *testing.T, name, text string) {
	if *keep != "" {
		require.NoError(t, os.MkdirAll(*keep, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(*keep, name+".ndjson"), []byte(text), 0o644))
	}
	text = strings.Replace(text, fmt.Sprintf(`"version":%d,`, trace.Version), "", 1) // only the events count
	path := filepath.Join("testdata", name)
	hash, lines := fmt.Sprintf("%x", sha256.Sum256([]byte(text))), hashes(text)
	if *update {
		require.NoError(t, os.WriteFile(path+".sha256", []byte(hash+"\n"), 0o644))
		require.NoError(t, os.WriteFile(path+".lines", []byte(hash+"\n"+lines), 0o644))
	}
	want, err := os.ReadFile(path + ".sha256")
	require.NoError(t, err)
	if string(want) == hash+"\n" {
		return
	}
	was, err := os.ReadFile(path + ".lines")
	require.NoError(t, err)
	assert.Fail(t, "the pinned trace of seed 1 (5 nodes, 60 operations, all faults) has changed", `%s
To see the full difference, run this here and in the last commit that passes, and compare the files:
  go test ./impl/sim -run Deterministic -args -keep "$PWD/traces"
If the change is intended: go test ./impl/sim -run Deterministic -args -update`,
		firstChange(string(was), string(want), text))
}

// hashes returns a hash of three digits for each line of a text, with 40 hashes in a row.
func hashes(text string) string {
	var b strings.Builder
	for i, line := range strings.SplitAfter(text, "\n") {
		if i > 0 && i%40 == 0 {
			b.WriteByte('\n')
		}
		sum := sha256.Sum256([]byte(line))
		b.WriteString(fmt.Sprintf("%x", sum[:2])[:3])
	}
	return b.String() + "\n"
}

// firstChange shows the first line that differs from the pinned trace.
func firstChange(was, pinned, text string) string {
	old, found := strings.CutPrefix(was, pinned)
	if !found {
		return "The line hashes belong to another trace, so the first difference is unknown."
	}
	old = strings.ReplaceAll(old, "\n", "")
	is := strings.ReplaceAll(hashes(text), "\n", "")
	for i, line := range strings.Split(text, "\n") {
		if at := 3 * i; at+3 > len(old) || old[at:at+3] != is[at:at+3] {
			return fmt.Sprintf("Line %d is the first that differs. It is now\n  %.1000s", i+1, line)
		}
	}
	return "The trace ends earlier than the pinned one."
}

func TestFirstChangeLocatesDifference(t *testing.T) {
	was := "hash\n" + hashes("a\nb\nc\n")
	assert.Equal(t, "Line 2 is the first that differs. It is now\n  x",
		firstChange(was, "hash\n", "a\nx\nc\n"))
	assert.Equal(t, "Line 4 is the first that differs. It is now\n  d",
		firstChange(was, "hash\n", "a\nb\nc\nd\n"))
	assert.Contains(t, firstChange(was, "hash\n", "a\nb\n"), "Line 3 ")
	assert.Contains(t, firstChange(was, "other\n", "a\n"), "first difference is unknown")
}
