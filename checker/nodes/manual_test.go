package nodes_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/nodes"
	"multipaxos/internal/testutil/testenv"
)

const (
	guidePage    = "other-systems/nodes.md"
	protocolPage = "reference/node-protocol.md"
)

func readManual(t *testing.T, page string) string {
	text, err := os.ReadFile(testenv.Path("docs/" + page))
	require.NoError(t, err)
	return string(text)
}

// codeBlocks returns the code blocks in a section of a page of the manual.
func codeBlocks(t *testing.T, page, section string) (blocks []string) {
	_, text, _ := strings.Cut(readManual(t, page), "\n## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for i, part := range strings.Split(text, "```") {
		if i%2 == 1 {
			_, code, _ := strings.Cut(part, "\n")
			blocks = append(blocks, code)
		}
	}
	require.NotEmpty(t, blocks, section)
	return blocks
}

// TestLongManualInGo follows the manual in a new module, and compares the output that it shows.
func TestLongManualInGo(t *testing.T) {
	testenv.Need(t, testenv.CI)
	root, err := filepath.Abs(testenv.Root())
	require.NoError(t, err)
	dir := t.TempDir()
	run := func(args ...string) string {
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=mod")
		output, _ := cmd.CombinedOutput()
		return string(output)
	}
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	replace := func(text, old, new string) string {
		require.Equal(t, 1, strings.Count(text, old), old)
		return strings.Replace(text, old, new, 1)
	}
	first := codeBlocks(t, guidePage, "A first counterexample")
	require.Len(t, first, 5, "the commands, two excerpts of the program, and two outputs")
	for line := range strings.Lines(replace(first[0], "=../multipaxos", "="+root)) {
		if words := strings.Fields(line); words[0] == "go" {
			run(words[1:]...)
		}
	}

	requireExcerpt := func(output, excerpt string) {
		for part := range strings.SplitSeq(excerpt, "…\n") {
			require.Contains(t, output, part)
		}
	}
	require.Contains(t, first[0], "cp ../multipaxos/checker/nodes/tutorial/main.go .\n")
	source, err := os.ReadFile("tutorial/main.go")
	require.NoError(t, err)
	program := string(source)
	write("main.go", program)
	requireExcerpt(run("run", ".", "-pages", dir), first[3])

	program = replace(program, "id: n.id, voted:", "id: n.id, promised: n.promised, voted:")
	program += codeBlocks(t, guidePage, "Your own properties")[0]
	program = replace(program, "nodes.Main(paxos)", "nodes.Main(paxos, progress)")
	write("main.go", program)
	output := run("run", ".", "paxos", "progress")
	requireExcerpt(output, first[4])
	require.Contains(t, output, `eventually "a value is decided"`)
	require.Equal(t, 2, strings.Count(output, "Complete: no run"), output)
	require.NotContains(t, output, "exit status")
	require.Contains(t, run("run", ".", "-help"), "-checkpoint")

	references := regexp.MustCompile("`go (doc [^`]+)`").FindAllStringSubmatch(readManual(t, guidePage), -1)
	require.NotEmpty(t, references)
	for _, reference := range references {
		require.Regexp(t, `^package \w+ // import`, run(strings.Fields(reference[1])...))
	}

	write("main.go", replace(program, "newNode, Once: true,", "newNode, Once: true, Crashes: 1,"))
	require.Contains(t, run("run", ".", "-pages", dir, "progress"), `progress: "a value is decided"`)
}

func TestManualShowsPythonExample(t *testing.T) {
	text, err := os.ReadFile("examples/python/models.json")
	require.NoError(t, err)
	require.Equal(t, string(text), codeBlocks(t, protocolPage, "The model file")[0])
}

func TestLongManualInPython(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedPython(t)
	var stdout, stderr strings.Builder
	dir := t.TempDir()
	code := nodes.CheckFile(t.Context(), &stdout, &stderr, "check nodes",
		[]string{"examples/python/models.json", "-pages", dir})
	require.Zero(t, code, stderr.String())
	require.Contains(t, stdout.String(), "VIOLATION of model mistaken after 18 steps: state machine safety")
	require.Contains(t, stdout.String(), "correct: 31329 states, depth 22; complete")
	require.FileExists(t, filepath.Join(dir, "mistaken.html"))
}
