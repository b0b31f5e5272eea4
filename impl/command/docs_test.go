package command

import (
	"flag"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"multipaxos/checker/docs"
)

var update = flag.Bool("update", false, "rewrite the generated parts of docs/")

func TestDocs(t *testing.T) {
	var b strings.Builder
	escape := strings.NewReplacer("|", `\|`, "<", "&lt;", "[", `\[`).Replace
	for _, c := range program(io.Discard).Commands {
		fmt.Fprintf(&b, "\n## cluster %s\n\n`%s`: %s.\n", c.Name,
			strings.TrimSpace("cluster "+c.Name+" "+c.ArgsUsage), escape(c.Usage))
		if c.Description != "" {
			fmt.Fprintf(&b, "\n%s\n", escape(c.Description))
		}
		if len(c.Flags) > 0 {
			b.WriteString("\n| flag | default | meaning |\n|---|---|---|\n")
		}
		for _, f := range c.Flags {
			doc, value := f.(cli.DocGenerationFlag), ""
			require.NotEmpty(t, doc.GetUsage(), "%s --%s has no description", c.Name, f.Names()[0])
			if v := strings.Trim(doc.GetValue(), `"`); doc.TakesValue() && v != "" {
				value = "`" + v + "`"
			}
			fmt.Fprintf(&b, "| `--%s` | %s | %s |\n", strings.Join(f.Names(), "`, `--"), value, escape(doc.GetUsage()))
		}
	}
	require.NoError(t, docs.Check("../../docs/cli.md", "commands", b.String()+"\n", *update))
}

func TestManualListsEveryConfigKey(t *testing.T) {
	page := readFile(t, "../../docs/running-a-cluster.md")
	for _, typ := range []reflect.Type{reflect.TypeFor[config](), reflect.TypeFor[node]()} {
		for field := range typ.Fields() {
			if key := field.Tag.Get("toml"); key != "" && key != "-" {
				assert.True(t, regexp.MustCompile("(?m)^\\| [^|]*`\\[?"+key+"[].`]").MatchString(page), key)
			}
		}
	}
}

func TestLongServerInLibraryManual(t *testing.T) {
	t.Parallel()
	source := regexp.MustCompile("(?s)```go\n([^`]*command\\.Main\\(\\)[^`]*)```").FindStringSubmatch(
		readFile(t, "../../docs/library.md"))
	require.NotNil(t, source)
	path := filepath.Join(t.TempDir(), "main.go")
	writeFile(t, path, source[1])
	output, err := exec.Command("go", "run", path, "call", "--machine", "tickets", "take", "take").CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Regexp(t, `(?s)take  →  1\n.*take  →  2\n`, string(output))

	output, err = exec.Command("go", "list", "-deps", path).CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.NotRegexp(t, `multipaxos/(checker|fuzz)|porcupine`, string(output), "a server needs no test tooling")
}
