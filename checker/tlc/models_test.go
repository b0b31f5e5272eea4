package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestModelsRoundTrip(t *testing.T) {
	path := filepath.Join(specs, ModelsFile)
	entries, err := ReadModels(path)
	require.NoError(t, err)
	written := filepath.Join(t.TempDir(), ModelsFile)
	require.NoError(t, WriteModels(written, entries))
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	got, err := os.ReadFile(written)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))
}

func TestReadModelsIsStrict(t *testing.T) {
	const good = `"name": "a", "module": "A.tla", "cfg": "A.cfg", "purpose": "p", "tier": "quick", "expect": "pass"`
	for _, c := range []struct{ text, want string }{
		{"", ":1: file is empty"},
		{"{}", ":1: not a JSON array"},
		{"null", ":1: not a JSON array"},
		{"[\n1]", ":2: not a JSON object"},
		{"[{\"nam\": 1}]", `:1: unknown field "nam"`},
		{"[{\"Name\": \"a\"}]", `:1: unknown field "Name"`},
		{"[\n{\"name\": \"a\",\n \"name\": \"b\"}]", `:3: duplicate field "name"`},
		{"[\n{\"name\":\n 1}]", ":3: the value at /0/name is not of type string"},
		{"[{" + good + "},\n{" + good + "}]", `:2: duplicate model "a"`},
		{"[{" + good, ":1: incomplete JSON"},
		{"[{" + good + "}", ":1: incomplete JSON"},
		{"[{" + good + "}]\n[]", "unexpected data after the JSON value"},
		{"[{\"name\": \"a\"}]", `:1: model "a": field "module" is missing`},
		{"[{" + good + `, "property": "P"}]`, "property and trace are not allowed"},
		{"[{" + good + `, "heapMB": -1}]`, "numbers must not be negative"},
		{"[{" + strings.Replace(good, "quick", "fast", 1) + "}]",
			`unknown tier "fast"`},
		{"[{" + strings.Replace(good, `"pass"`, `"fail"`, 1) + "}]",
			`expect must be "pass" or "violates", not "fail"`},
		{"[{" + strings.Replace(good, `"pass"`, `"violates"`, 1) + "}]", `field "property" is missing`},
		{"[{" + strings.Replace(good, `"pass"`, `"violates", "property": "P", "distinct": 4`, 1) + "}]", "pin trace"},
		{strings.Repeat(" ", maxInput+1), "longer than 1048576 bytes"},
	} {
		path := filepath.Join(t.TempDir(), ModelsFile)
		require.NoError(t, os.WriteFile(path, []byte(c.text), 0o644))
		_, err := ReadModels(path)
		var input *InputError
		require.ErrorAs(t, err, &input, "%.80s", c.text)
		require.Contains(t, err.Error(), c.want, "%.80s", c.text)
	}
}
