package replay

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/testutil/testenv"
)

const flawsDir = "testdata/flaws"

// flaws are the mutants of fuzz/zoo that remove the same rule as the model of that name in
// Flaws.tla. S1 is missing: its mutant differs slightly from the flaw, and its shortest
// counterexample needs four ballots, which takes TLC too long.
var flaws = []string{"B", "C", "D", "L1", "L10", "L2", "L4", "L5", "L6", "L7", "L8", "L9", "S2", "S3", "S4", "S5"}

var onlyFlaws = flag.String("only", "", "with -update: these counterexamples, separated by commas; empty: all")

func flawFile(id string) string { return filepath.Join(flawsDir, id+".ndjson") }

var formatName = regexp.MustCompile(`multipaxos replay \d+`)

// TLC must find the stored counterexamples again. -update rewrites those that differ in more than
// the version of their format.
func TestLongCounterexamplesAreCurrent(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	if !*full && !*update {
		t.Skip("takes minutes: make check-long runs it")
	}
	for _, id := range flaws {
		if *onlyFlaws != "" && !slices.Contains(strings.Split(*onlyFlaws, ","), id) {
			continue
		}
		h, b := findCounterexample(t, id)
		var text bytes.Buffer
		require.NoError(t, WriteSchedule(&text, h, b))
		stored, _ := os.ReadFile(flawFile(id)) // a missing file is out of date
		want, found := text.String(), formatName.ReplaceAllString(string(stored), Format)
		if *update && want != found {
			require.NoError(t, os.MkdirAll(flawsDir, 0o755))
			require.NoError(t, os.WriteFile(flawFile(id), text.Bytes(), 0o644))
			continue
		}
		require.Equal(t, want, found, "%s is out of date: run go test with -update", flawFile(id))
	}
}

// findCounterexample has TLC find the error trace of a flaw in Flaws.tla. bug names the mutant of
// fuzz/zoo that removes the same rule from the code. The unmodified code must diverge at the step
// that the rule forbids, or must make progress in the state in which the flawed model is stuck.
func findCounterexample(t *testing.T, bug string) (Header, *Behaviour) {
	e := modelEntry(t, "flaw-"+strings.ToLower(bug))
	_, m, err := readModel(specDir, e)
	require.NoError(t, err)
	result, err := tlc.Run(t.Context(), tlc.Model{Module: filepath.Join(specDir, e.Module),
		Config: filepath.Join(specDir, e.Cfg), Workers: 1, HeapMB: max(e.HeapMB, 1024), Deadlock: e.Deadlock,
		Short: true})
	require.NoError(t, err)
	require.Equal(t, e.Property, result.Property, "%s: TLC's verdict is %s", e.Name, result.Verdict)
	b, err := fromTrace(result.Trace, &m)
	require.NoError(t, err, e.Name)
	b.Name = "model " + e.Name

	h := Header{Model: m, Property: e.Property, Plant: bug, Steps: len(b.Steps)}
	violated, err := b.findViolation(&m, h.Property)
	if mismatch, ok := errors.AsType[*Mismatch](err); ok {
		h.Refuses = mismatch.Step // the code has the rule, and so rejects this step
		return h, b
	}
	require.NoError(t, err)
	require.Empty(t, violated, "%s: the unmodified code reproduces the flaw, and violates %s", e.Name, h.Property)
	return h, b
}

// Each counterexample is replayed twice. The mutant that lacks the rule must reach the same
// violation, and the unmodified code must not.
func TestMutantsReachCounterexamples(t *testing.T) {
	testenv.Need(t, testenv.Release)
	player := buildPlayer(t)
	for _, id := range flaws {
		t.Run(id, func(t *testing.T) {
			h := readHeader(t, flawFile(id))
			require.Equal(t, id, h.Plant)
			var output bytes.Buffer
			require.Equal(t, Fine, File(t.Context(), &output, flawFile(id)), output.String())
			require.Contains(t, output.String(), "as expected")

			text, outcome := play(t, player, id, flawFile(id))
			require.Equal(t, Violation, outcome, text)
			require.Contains(t, text, "steps, and then violates "+h.Property)
			t.Logf("rejected at step %d of %d; the mutant: %s", h.Refuses, h.Steps, text)
		})
	}
}

func readHeader(t *testing.T, path string) Header {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	h, _, err := ReadSchedule(path, bytes.NewReader(text))
	require.NoError(t, err)
	return h
}

// A counterexample can be saved only if its model's constants can be read. This test also reads
// the passing models of Flaws.tla, because each of them fails if a user removes its rule.
func TestReadsConfigOfEveryCounterexample(t *testing.T) {
	entries, err := tlc.ReadModels(filepath.Join(specDir, tlc.ModelsFile))
	require.NoError(t, err)
	read := map[string]bool{}
	for _, e := range entries {
		if e.Expect != tlc.ExpectViolates && e.Module != "Flaws.tla" {
			continue
		}
		modules, err := tlamodule.Read(filepath.Join(specDir, e.Module))
		require.NoError(t, err)
		if slices.ContainsFunc(modules, func(m tlamodule.Module) bool { return m.File == "MultiPaxos.tla" }) {
			if _, _, err := readModel(specDir, e); e.Module != "MCLive.tla" { // It has reductions of its own.
				assert.NoError(t, err, e.Name)
			}
			read[e.Module] = true
		}
	}
	require.True(t, read["Flaws.tla"] && read["MCReads.tla"], read)
}

// A replay of such a counterexample would blame the code.
func TestRefusesCounterexampleWithoutCounterpart(t *testing.T) {
	_, _, err := FromTrace(specDir, tlc.Check{Result: tlc.Result{BackTo: 2}})
	assert.ErrorContains(t, err, "endless run")
	_, _, err = FromTrace(specDir, tlc.Check{Result: tlc.Result{Trace: []tlavalue.State{{}, {Action: "Mine"}}}})
	assert.ErrorContains(t, err, "step 1, Mine, has no counterpart in the code")

	file, err := os.Open(flawFile("B"))
	require.NoError(t, err)
	defer file.Close()
	h, b, err := ReadSchedule(file.Name(), file)
	require.NoError(t, err)
	require.NoError(t, h.Model.startAs(&b.First))
	assert.ErrorContains(t, h.Model.startAs(&State{Nodes: b.Steps[0].State.Nodes}), "begins in a state")
}

// The models that refine Paxos.tla have history variables, which the code lacks.
func TestLongCounterexampleOfRefinementReplays(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	e := modelEntry(t, "paxos-ignored")
	checks, err := tlc.CheckModels(t.Context(), specDir, []tlc.Entry{e}, 1, tlc.Reporter{})
	require.NoError(t, err)
	h, b, err := FromTrace(specDir, checks[0])
	require.NoError(t, err)
	report := replaySchedule(h, b).Text
	require.Contains(t, report, "ReceivePromise: code and spec differ")
}

// The code has one of the two kinds of restart. Random walks leave out the other, and a
// counterexample that needs it says so.
func TestLongOtherKindOfRestart(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	e := modelEntry(t, "restarts")
	e.Cover = []string{"CrashRestart"}
	_, err := Simulate(t.Context(), specDir, e, tlc.Simulation{Traces: 20, Depth: 40, Seed: 1}, nil)
	require.NoError(t, err)

	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(specDir)))
	config, err := os.ReadFile(filepath.Join(dir, e.Cfg))
	require.NoError(t, err)
	e.Module = "Again.tla"
	const module = "---- MODULE Again ----\nEXTENDS MC\nOneBallot == disk[1].scouted.n < 2\n====\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, e.Module), []byte(module), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, e.Cfg), append(config, "INVARIANT OneBallot\n"...), 0o644))
	checks, err := tlc.CheckModels(t.Context(), dir, []tlc.Entry{e}, 1, tlc.Reporter{})
	require.NoError(t, err)
	h, b, err := FromTrace(dir, checks[0])
	require.NoError(t, err)
	report := replaySchedule(h, b).Text
	require.Contains(t, report, "add "+alwaysResigns)
}
