package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// asProgram is the environment variable that turns the tests into the program, with only the part
// "test". The other parts need the real project.
const asProgram = "SUITE_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		parts = slices.DeleteFunc(parts, func(p part) bool { return p.name != "test" })
		parts[0].uses = nil
		main()
	}
	os.Exit(m.Run())
}

// This test types make check in a small clone, and reads what a user would.
func TestMakeCheckFromTheOutside(t *testing.T) {
	program, err := os.Executable()
	require.NoError(t, err)
	root, err := filepath.Abs(testenv.Root())
	require.NoError(t, err)
	makeCheck := func() (output string, code int) {
		cmd := exec.Command(testenv.NeedProgram(t, "make"), "-f", root+"/Makefile", "-I", root, "check", "SUITE="+program)
		cmd.Env = append(os.Environ(), asProgram+"=1", "CI=", "ALL=", "PARTS=", "MAKEFLAGS=", "MAKELEVEL=")
		text, _ := cmd.Output()
		return string(text), cmd.ProcessState.ExitCode()
	}
	head := func() string { return strings.TrimSpace(sh(t, "git rev-parse HEAD"))[:8] }
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }

	inClone(t, map[string]string{
		"impl/sim/a_test.go":    `import "testing"; func TestSim(*testing.T) {}`,
		"impl/member/a.go":      "const ok = true",
		"impl/member/a_test.go": `import "testing"; func TestServer(t *testing.T) { if !ok { t.Fail() } }`,
		"checker/nodes/a.go":    "", "checker/nodes/a_test.go": "",
	})
	first := head()

	// The mistake is pushed to a fork, where nobody tests it.
	write(t, "impl/member/a.go", "const ok = false")
	sh(t, "git commit -qam mistake; git update-ref refs/remotes/origin/main HEAD")
	output, code := makeCheck()
	assert.Equal(t, 2, code, "make exits with 2 if a command fails")
	assert.Contains(t, output, "FAIL MULTIPAXOS_LEVEL=commit go test -run '^TestServer$' m/impl/member\n")
	assert.Contains(t, words(output), "1 unchanged package. The base is the commit "+first+", the oldest in the reflog")
	assert.Regexp(t, `\ntests: 1 passed, 1 failed, 0 skipped\n`+
		`check: FAILED after \d+ s; to repeat: make check PARTS='test'\n$`, output)
	assert.NoFileExists(t, passedFile)

	write(t, "impl/member/a.go", "const ok = !false")
	sh(t, "git commit -qam repair")
	output, code = makeCheck()
	assert.Zero(t, code)
	assert.Regexp(t, `\ntests: 2 passed, 0 failed, 0 skipped\n`+
		`check: passed in \d+ s, without the tests that were left out\n$`, output)

	output, code = makeCheck()
	assert.Zero(t, code)
	assert.Contains(t, words(output), "2 unchanged packages. The base is the commit "+head()+", on which make check last")
}
