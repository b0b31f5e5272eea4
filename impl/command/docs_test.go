package command

import (
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestManualListsEveryConfigKey(t *testing.T) {
	page := readFile(t, testenv.Path("docs/operate/configuration.md"))
	for _, typ := range []reflect.Type{reflect.TypeFor[config](), reflect.TypeFor[node]()} {
		for field := range typ.Fields() {
			if key := field.Tag.Get("toml"); key != "" && key != "-" {
				assert.True(t, regexp.MustCompile("(?m)^\\| [^|]*`\\[?"+key+"[].`]").MatchString(page), key)
			}
		}
	}
}

// The library's guide offers the package's example as a complete server.
func TestLongServerInLibraryManual(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Parallel()
	asProgram := strings.NewReplacer("package command_test", "package main", "func Example()", "func main()")
	path := filepath.Join(t.TempDir(), "main.go")
	writeFile(t, path, asProgram.Replace(readFile(t, "example_test.go")))
	output, err := exec.Command("go", "run", path, "call", "--machine", "counter", "take", "take").CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Regexp(t, `(?s)take  →  1\n.*take  →  2\n`, string(output))

	output, err = exec.Command("go", "list", "-deps", path).CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.NotRegexp(t, `multipaxos/(checker|fuzz)|porcupine`, string(output), "a server needs no test tooling")
}
