package vectors

import (
	"fmt"
	"io"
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

// releasedDir has a sample of the files that release 13 wrote, with a vector for each operator and
// type of message. Only the counts in the headers were edited. Never write these files again.
const releasedDir = "testdata/e0d972f"

// A runner that was written for the released files depends on their names, their headers, and the
// name and type of each field. The values may follow the protocol.
func TestFilesKeepTheReleasedFormat(t *testing.T) {
	read := func(path string) []string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return slices.Collect(strings.Lines(string(text)))
	}
	dir := t.TempDir()
	require.NoError(t, new(Set).Write(dir, io.Discard))

	missing := map[string]bool{}
	for _, name := range stageNames {
		released := read(filepath.Join(releasedDir, name+".ndjson"))
		header := decode(t, released[0])
		header["vectors"] = 0.0
		assert.Equal(t, header, decode(t, read(filepath.Join(dir, name+".ndjson"))[0]))
		for _, line := range released[1:] {
			visitFields("", decode(t, line), func(field string) { missing[field] = true })
		}
	}
	require.NotEmpty(t, missing)
	for _, v := range slices.Concat(generated(t)[:]...) {
		if strings.HasSuffix(v.name, "+large") { // These are few, and have every kind of step.
			visitFields("", decode(t, v.line), func(field string) { delete(missing, field) })
		}
	}
	if !testenv.AtLeast(testenv.CI) {
		delete(missing, ".operator=ReplicaAskAhead") // Only the simulated runs have it.
	}
	assert.Empty(t, missing, "no vector has these released fields")
}

// visitFields describes each value within v by its path and its type. For an operator or a type of
// message, it also gives the text.
func visitFields(path string, v any, visit func(field string)) {
	visit(fmt.Sprintf("%s %T", path, v))
	switch v := v.(type) {
	case string:
		if path != ".name" {
			visit(path + "=" + v)
		}
	case []any:
		for _, item := range v {
			visitFields(path+"[]", item, visit)
		}
	case object:
		if messageType, ok := v["type"].(string); ok {
			path += "." + messageType
		}
		for key, item := range v {
			if isNumber(key) {
				key = "*"
			}
			visitFields(path+"."+key, item, visit)
		}
	}
}

func TestExampleEqualsReleasedVectors(t *testing.T) {
	output, err := exec.CommandContext(t.Context(), testenv.NeedPython(t), "-B",
		testenv.Path("checker/examples/port/run.py"), filepath.Join(releasedDir, "1-acceptor.ndjson")).CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Contains(t, string(output), "vectors are equal")
}
