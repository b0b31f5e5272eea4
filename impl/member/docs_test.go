package member_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLongProgramInLibraryManual builds the program in docs/library.md and runs it twice. The
// second run finds what the first one left on disk.
func TestLongProgramInLibraryManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/library.md")
	require.NoError(t, err)
	program := regexp.MustCompile("(?s)```go\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, program)
	dir := t.TempDir()
	source := strings.Replace(string(program[1]), ":7001", ":0", 1) // the port may be taken
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o644))
	text, err := exec.Command("go", "build", "-o", dir, filepath.Join(dir, "main.go")).CombinedOutput()
	require.NoError(t, err, "%s", text)
	for _, want := range []string{"42 <nil>\n", "84 <nil>\n"} {
		run := exec.Command(filepath.Join(dir, "main"))
		run.Dir = dir
		output, err := run.Output()
		require.NoError(t, err)
		require.Equal(t, want, string(output))
	}
}
