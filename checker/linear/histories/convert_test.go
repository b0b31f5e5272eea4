package histories_test

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
)

type kvInput struct {
	kind       int
	key, value string
}

type kvOutput struct {
	value string
	found bool
	err   error
}

// writeHistory writes a history with types of its own as operations. Errors about a dump lead users
// here, through docs/reference/history-formats.md#other-types.
func writeHistory(w io.Writer, history []porcupine.Operation) error {
	for _, o := range history {
		in, out := o.Input.(kvInput), o.Output.(kvOutput)
		f := []string{"get", "put", "delete"}[in.kind]
		line := map[string]any{"process": o.ClientId, "f": f, "key": in.key, "call": o.Call, "return": o.Return}
		if f == "put" {
			line["value"] = in.value
		}
		switch {
		case out.err != nil:
			line["error"] = out.err.Error()
		case f == "get" && out.found:
			line["result"] = out.value
		case f == "get":
			line["result"] = nil // A missing key is a result.
		}
		if err := json.NewEncoder(w).Encode(line); err != nil {
			return err
		}
	}
	return nil
}

func TestGuideConvertsOtherTypes(t *testing.T) {
	for found, want := range map[bool]linear.Verdict{false: linear.Linearizable, true: linear.Violation} {
		var text strings.Builder
		require.NoError(t, writeHistory(&text, []porcupine.Operation{
			{Input: kvInput{1, "k", "a"}, Output: kvOutput{}, Call: 1, Return: 2},
			{Input: kvInput{2, "k", ""}, Output: kvOutput{}, Call: 3, Return: 4},
			{Input: kvInput{1, "k", "b"}, Output: kvOutput{err: io.EOF}, Call: 5, Return: 6},
			{Input: kvInput{0, "k", ""}, Output: kvOutput{value: "a", found: found}, Call: 7, Return: 8},
		}))
		file, err := histories.Parse("f", []byte(text.String()), histories.Options{})
		require.NoError(t, err)
		report, err := file.Judge(linear.Options{})
		require.NoError(t, err)
		require.Equal(t, want, report.Verdict, report)
	}
}
