package docs

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the generated part of README.md")

// TestDocs checks that the README quotes the current handler and TLA+ operator.
func TestDocs(t *testing.T) {
	handler := regexp.MustCompile(`(?ms)^func \(a \*Acceptor\) HandlePrepare\(.*?^}\n`).
		FindString(read(t, root+"/impl/paxos/acceptor.go"))
	operator := regexp.MustCompile(`(?m)^AcceptorHandlePrepare\(.*\n(?: .*\n)+`).
		FindString(read(t, root+"/spec/MultiPaxos.tla"))
	require.NotEmpty(t, handler)
	require.NotEmpty(t, operator)
	quote := "```go\n" + handler + "```\n\n```tla\n" + operator + "```\n"
	require.NoError(t, Check(root+"/README.md", "handler", quote, *update))
}

func TestReadmeProgram(t *testing.T) {
	program := regexp.MustCompile("(?s)```go\n(package main.*?)```").FindStringSubmatch(read(t, root+"/README.md"))
	require.NotNil(t, program)
	dir := t.TempDir()
	source := filepath.Join(dir, "main.go")
	text := strings.Replace(program[1], ":7001", ":0", 1) // The port may be taken.
	require.NoError(t, os.WriteFile(source, []byte(text), 0o644))
	output, err := exec.Command("go", "build", "-o", dir, source).CombinedOutput()
	require.NoError(t, err, "%s", output)

	run := exec.Command(filepath.Join(dir, "main"))
	run.Dir = dir
	output, err = run.Output()
	require.NoError(t, err)
	require.Equal(t, "ok hello <nil>\n", string(output))
}
