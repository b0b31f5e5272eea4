package propertysearch

// These tests check that a failure of Java, or of reading a trace, never ends in "holds".

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/search/sampler"
	"multipaxos/impl/trace"
	"multipaxos/spec"
)

// The main classes of the two kinds of Java process.
const replayClass, evaluatorClass = "tlc2.TLC", "tlc2.tool.impl.Evaluator"

// breakJava makes the n-th start of a class fail, and no other. That start must occur.
func breakJava(t *testing.T, class string, n int) {
	toolbox, err := tlc.Find(t.Context(), os.Stderr)
	require.NoError(t, err)
	dir := t.TempDir()
	starts, jar := filepath.Join(dir, "starts"), filepath.Join(dir, filepath.Base(toolbox.Jar))

	// Package tlc keeps files for each Java beside the jar. The script also refuses the run of
	// Sample.tla, which would only make later starts faster.
	require.NoError(t, os.Symlink(toolbox.Jar, jar))
	t.Setenv(tlc.JarVariable, jar)
	const script = `#!/bin/sh
case "$*" in *Sample.tla) exit 1 ;; *" %s "*)
	echo >>'%s'
	if [ $(wc -l <'%[2]s') -eq %[3]d ]; then echo 'Java is broken' >&2; exit 1; fi
esac
exec '%s' "$@"
`
	text := fmt.Appendf(nil, script, class, starts, n, toolbox.Java)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "java"), text, 0o755))
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv(tlc.ResultsVariable, "")
	t.Cleanup(func() {
		text, _ := os.ReadFile(starts)
		assert.GreaterOrEqual(t, strings.Count(string(text), "\n"), n, "starts of %s", class)
	})
}

func shortSource(t *testing.T) tracetlc.Source {
	source, err := sourceOf(runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1}, 0)
	require.NoError(t, err)
	return source
}

// editSpec returns a copy of the specification, with a replacement in MultiPaxos.tla.
func editSpec(t *testing.T, old, new string) string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, spec.Files))
	text, err := spec.Files.ReadFile("MultiPaxos.tla")
	require.NoError(t, err)
	require.Contains(t, string(text), old)
	edited := strings.Replace(string(text), old, new, 1)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "MultiPaxos.tla"), []byte(edited), 0o644))
	return dir
}

func TestLongSearchReportsAFailedReplay(t *testing.T) {
	const fine, late = "Fine == crashes >= 0", `Late == \A n \in Members : replica[n].slot < 20`
	for name, c := range map[string]struct {
		definition            string
		start                 int
		isEdited, noEvaluator bool
	}{
		"the first replay":              {definition: fine, start: 1},
		"a batch for an edit":           {definition: fine, start: 2, isEdited: true},
		"a batch without the evaluator": {definition: fine, start: 2, noEvaluator: true},
		"a confirmation":                {definition: late, start: 2},
	} {
		t.Run(name, func(t *testing.T) {
			o := SearchOptions{Limit: time.Millisecond, Seed: 1, TLC: options(t, c.definition)}
			if c.isEdited {
				o.TLC.Dir = editSpec(t, "\nCancel(n) ==", "\nCancel(n) == TRUE /\\")
			}
			if c.noEvaluator {
				breakJava(t, evaluatorClass, 1)
			}
			defer func(all []sampler.Sampler) { sampler.Samplers = all }(sampler.Samplers)
			sampler.Samplers = []sampler.Sampler{sampler.SampleSoak}
			breakJava(t, replayClass, c.start)
			_, err := Search(t.Context(), o)
			assert.ErrorContains(t, err, "Java is broken")
		})
	}
}

// If the evaluator fails, the replay takes over. If the replay fails, there is no verdict.
func TestLongRecordedRunNeverHoldsIfJavaFails(t *testing.T) {
	for _, broken := range [][]string{{evaluatorClass}, {replayClass}, {evaluatorClass, replayClass}} {
		t.Run(strings.Join(broken, " and "), func(t *testing.T) {
			o := options(t, "Few == Cardinality(msgs) < 3")
			for _, class := range broken {
				breakJava(t, class, 1)
			}
			verdict, err := Recorded(t.Context(), shortSource(t), o)
			if err == nil {
				assert.True(t, verdict.Added.All()[0].Violated)
			} else {
				assert.ErrorContains(t, err, "Java is broken")
			}
			assert.Equal(t, broken[len(broken)-1] == replayClass, err != nil)
		})
	}
}

// The replay has left out the events that violate the property.
func TestLongCompleteReportsAFailedConfirmation(t *testing.T) {
	o, sources := options(t, "Few == Cardinality(msgs) < 3"), []tracetlc.Source{shortSource(t)}
	verdict, err := headerVerdict(t.Context(), sources[0], o)
	require.NoError(t, err)
	verdict.Added.All()[0].Gap = "not evaluated"
	breakJava(t, replayClass, 1)
	assert.ErrorContains(t, Complete(t.Context(), sources, []tracetlc.Verdict{verdict}, o), "Java is broken")
}

func TestOnlyAWholeValidTraceIsEvaluated(t *testing.T) {
	source, broken := shortSource(t), errors.New("the disk is broken")
	source.Open = func() (func() (trace.Event, error), error) {
		return func() (trace.Event, error) { return trace.Event{}, broken }, nil
	}
	_, err := readStates(source)
	assert.ErrorIs(t, err, broken)

	wrong := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, Roles: faultyroles.Plants["forgetful"]}
	source, err = sourceOf(wrong, 0)
	require.NoError(t, err)
	_, err = readStates(source)
	assert.ErrorIs(t, err, errUnavailable)
}

func TestPropertyWithAnErrorOrAnUnconfirmedSuspectDoesNotHold(t *testing.T) {
	var replayed Finding
	replayed.addReplayed(property.Result{Error: "no value"}, nil)
	assert.Equal(t, "no value", replayed.Error)

	suspected := Finding{Seq: 7}
	require.NoError(t, suspected.settleWithoutEvaluator())
	assert.Contains(t, suspected.Error, "event 7")
}
