package docs

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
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

// The README's exercise names a line by its number, because the statement occurs twice in its file.
func TestReadmeExerciseNamesItsLine(t *testing.T) {
	exercise := regexp.MustCompile("delete line (\\d+) of `(\\S+)`, which is\\s`(.*?)` in `(\\w+)`").
		FindStringSubmatch(read(t, root+"/README.md"))
	require.NotNil(t, exercise)
	line, source, statement, function := exercise[1], read(t, root+"/"+exercise[2]), exercise[3], exercise[4]
	before := regexp.MustCompile(`(?s)^.*?\) ` + function + `\(.*?` + regexp.QuoteMeta(statement)).FindString(source)
	require.NotEmpty(t, before)
	require.Equal(t, strconv.Itoa(1+strings.Count(before, "\n")), line, "correct the line number in README.md")
}

// The README's sizes are rounded, so they may be off by a fifth.
func TestReadmeStatesSizes(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "./impl/httpapi", "./impl/bank", "./impl/kv")
	list.Dir = root
	imported, err := list.Output()
	require.NoError(t, err)
	server := append(strings.Fields(strings.ReplaceAll(string(imported), "multipaxos/", "")), "impl/command")

	lines := map[string]int{}
	for _, path := range files(t, ".go", ".tla") {
		part, dir := "tools", strings.TrimPrefix(filepath.Dir(path), root+"/")
		switch {
		case strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/testdata/"):
			continue
		case dir == "impl/paxos":
			part = "protocol"
		case strings.HasSuffix(path, ".tla"):
			part = "specification"
		case slices.Contains(server, dir):
			part = "server"
		}
		lines[part] += strings.Count(read(t, path), "\n")
	}

	require.Len(t, lines, 4)
	for part, actual := range lines {
		row := regexp.MustCompile(`\| ` + part + ` \| ([\d,]+) \|`).FindStringSubmatch(read(t, root+"/README.md"))
		require.NotNil(t, row, part)
		stated, err := strconv.Atoi(strings.ReplaceAll(row[1], ",", ""))
		require.NoError(t, err)
		require.InEpsilon(t, actual, stated, 0.2, "README.md: the part %q has %d lines", part, actual)
	}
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
