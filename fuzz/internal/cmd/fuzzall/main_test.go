package main

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestFindTargets(t *testing.T) {
	source := &fstest.MapFile{Data: []byte("func FuzzA(f *testing.F) {}\nfunc FuzzB2(f *testing.F) {}\nfunc Fuzzy() {}\n")}
	module := fstest.MapFS{
		"go.mod": {}, "a/x_test.go": source, "a/x.go": source, "a/testdata/x_test.go": source, ".bin/x_test.go": source,
		"nested/go.mod": {}, "nested/x_test.go": source,
	}
	targets, err := findTargets(module, regexp.MustCompile(""))
	require.NoError(t, err)
	assert.Equal(t, []target{{"a", "FuzzA"}, {"a", "FuzzB2"}}, targets)
	targets, err = findTargets(module, regexp.MustCompile("B"))
	require.NoError(t, err)
	assert.Equal(t, []target{{"a", "FuzzB2"}}, targets)
}

func TestProtocolTargetsExist(t *testing.T) {
	targets, err := findTargets(os.DirFS(testenv.Path("fuzz")), regexp.MustCompile(""))
	require.NoError(t, err)
	for _, name := range protocolTargets {
		assert.Contains(t, targets, target{".", name})
	}
}

// Either flag makes the go command compile the protocol and its importers again.
func TestOnlyGuidedTargetsAreInstrumented(t *testing.T) {
	for name, want := range map[string]bool{"FuzzSchedule": false, "FuzzKV": true, "FuzzTrace": true} {
		instruments := regexp.MustCompile(`^-(fuzz|gcflags=.*)$`).MatchString
		assert.Equal(t, want, slices.ContainsFunc(target{"fuzz", name}.args("1s", "cache"), instruments), name)
	}
}

func TestFuzzTime(t *testing.T) {
	for text, want := range map[string]string{
		"10": "10s", "1.5": "1.5s", "2m": "2m", "100x": "100x", "0": "", "-1s": "", "0x": "", "soon": "", "": "",
	} {
		got, err := fuzzTime(text)
		assert.Equal(t, want, got, text)
		assert.Equal(t, want == "", err != nil, text)
	}
}

func TestAdviceOnDeadWorkerNamesTheInput(t *testing.T) {
	const died = "    fuzzing process hung or terminated unexpectedly: exit status 2\n"
	for log, want := range map[string]string{
		died + "    To re-run:\n    go test -run=FuzzA/0c1f\n":           "go test -run '^FuzzA/0c1f$' ./a",
		"failure while testing seed corpus entry: FuzzA/seed#3\n" + died: "go test -run '^FuzzA/seed#3$' ./a",
		died: "go test -run '^FuzzA$' ./a",
	} {
		assert.True(t, workerDied(log))
		assert.Contains(t, target{"a", "FuzzA"}.adviceOnDeadWorker(log), want)
	}
	assert.False(t, workerDied(died+"fuzz: a worker died of a stack overflow\n"))
	assert.False(t, workerDied("Failing input written to testdata/fuzz/FuzzA/1\n"))
}
