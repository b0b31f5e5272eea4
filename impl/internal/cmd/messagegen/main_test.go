package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var root = testenv.Root()

func read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(text)
}

// edited returns a reader of the project in which some files have another text.
func edited(texts map[string]string) reader {
	return func(name string) ([]byte, error) {
		if text, ok := texts[name]; ok {
			return []byte(text), nil
		}
		return os.ReadFile(filepath.Join(root, name))
	}
}

func TestGeneratedFilesAreCurrent(t *testing.T) {
	files, err := generate(edited(nil))
	require.NoError(t, err)
	for name, text := range files {
		require.Equal(t, string(text), read(t, name), "%s is stale: run go generate ./impl/paxos", name)
	}
}

// withField returns the project with one more field in the last message.
func withField(t *testing.T, field string) reader {
	source := read(t, schemaFile)
	end := strings.Index(source, "\t}\n)\n")
	require.Positive(t, end)
	return edited(map[string]string{schemaFile: source[:end] + field + "\n" + source[end:]})
}

func TestNewFieldReachesEveryFile(t *testing.T) {
	files, err := generate(withField(t, "Oldest Slot `json:\"oldest\" since:\"99\"`"))
	require.NoError(t, err)
	for _, name := range append(slices.Collect(maps.Keys(messageWriters)), traceModule) {
		require.Regexp(t, `[Oo]ldest`, string(files[name]), name)
	}
	require.Contains(t, string(files["checker/internal/evaluator/messages_gen.go"]), "w.ints(m.Oldest)")
	require.Contains(t, string(files["impl/trace/messages_gen.go"]), "if !c.header.Before(99) {")
}

func TestInvalidFields(t *testing.T) {
	for field, want := range map[string]string{
		"Flag bool `json:\"flag\"`":              "Flag has the type bool: add it to",
		"Oldest Slot":                            "a name and a json tag",
		"Oldest Slot `since:\"8\"`":              "Oldest needs a json tag",
		"Oldest Slot `json:\"o\" since:\"new\"`": "since must be a trace version",
		"Count uint64 `json:\"count\"`":          "needs the tag reader",
		"Proposal Slot `json:\"proposal\"`":      "Proposal is a Proposal in another message",
		"Other Slot `json:\"o\" model:\"Slot\"`": "share the model's field Slot",
		"Other DiskID `json:\"o,omitzero\"`":     "only a Slot can have omitzero",
	} {
		_, err := generate(withField(t, field))
		require.ErrorContains(t, err, want)
		require.Regexp(t, `^impl/paxos/message.go:\d+:\d+: `, err.Error())
	}
}
