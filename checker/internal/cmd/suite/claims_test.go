package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/internal/evidence"
	"multipaxos/internal/testutil/testenv"
)

// These have the forms of the real parts' reports.
var (
	simulationFigures = evidence.Figures{Nodes: 5, Steps: 85259, Crashes: 27, Partitions: 19, Operations: 2005}
	proofFigures      = []evidence.Figures{
		{CodeObligations: 3000}, {CodeObligations: 42, CachedAnswers: 3}, {AlgorithmObligations: 747}}
	specFigures     = evidence.Figures{SoundModels: 1, States: 1000001, FlawedModels: 1}
	serviceFigures  = evidence.Figures{SoundModels: 1, States: 10}
	progressFigures = evidence.Figures{EndedCalls: 4100, BoundedCalls: 7}
	clusterFigures  = []evidence.Figures{{Nodes: 5, Steps: 16104, Crashes: 4}, {Events: 16966},
		{Operations: 2199, PorcupineFound: 2199}, {TLCEvents: 2000}}
)

// reporting returns a part that passes, and reports the figures.
func reporting(name string, c *claim, reports ...evidence.Figures) part {
	p := part{name: name, claim: c, script: "true"}
	for _, f := range reports {
		text, err := json.Marshal(f)
		if err != nil {
			panic(err)
		}
		p.script += fmt.Sprintf(`; echo '%s' >> "$%s"`, text, evidence.FileVariable)
	}
	return p
}

func TestSummarySaysWhatWasEstablished(t *testing.T) {
	spec := reporting("spec", modelChecked, specFigures)
	unevaluated := spec
	unevaluated.script += "; echo not evaluated: Live"
	failing := reporting("service", modelChecked, serviceFigures)
	failing.script += "; false"
	for name, c := range map[string]struct {
		parts        []part
		code         int
		want, forbid string
	}{
		"proof": {parts: []part{reporting("proof", proved, proofFigures...)},
			want:   "z3 proved 3,042 obligations about the Go code and 747 about the abstract algorithm. Results",
			forbid: "odel-checked"},
		"models": {parts: []part{spec, reporting("service", modelChecked, serviceFigures)},
			want: "Model-checked: TLC found no violation in 1,000,011 states of 2 finite models " +
				"of the TLA+ specification, " +
				"and the expected counterexample in 1 model designed to fail.", forbid: "Not "},
		"property that is not evaluated": {
			parts: []part{unevaluated},
			want:  "\nnot evaluated: Live\n", forbid: "Not "},
		"bounds": {parts: []part{reporting("spec", modelChecked, specFigures,
			evidence.Figures{Bounds: evidence.Bounds{Nodes: 3, Ballots: 4, Slots: 2, Crashes: 1}})},
			want: "Models of the protocol have up to 3 nodes, 4 ballots, 2 slots and 1 restart", forbid: "Not "},
		"simulation": {parts: []part{reporting("simulation", simulated, simulationFigures,
			evidence.Figures{PorcupineFound: 2005})},
			want: "Simulated: 5 nodes took 85,259 steps in a run with 27 crashes and 19 partitions. The Go " +
				"specification allows each step, and the 2,005 client operations are linearizable. Porcupine, an",
			forbid: "Not "},
		"Porcupine needs the slots": {
			parts: []part{
				reporting("simulation", simulated, simulationFigures, evidence.Figures{PorcupineConfirmed: 2005}),
			},
			want: "Porcupine confirmed that the order of the log", forbid: "independent"},
		"Porcupine gives up": {
			parts: []part{reporting("simulation", simulated, simulationFigures)},
			want:  "Porcupine reached no verdict", forbid: "agrees"},
		"progress": {parts: []part{reporting("progress", probed, progressFigures)},
			want: "applied to 7 of these calls", forbid: "Not "},
		"progress with a known defect": {
			parts: []part{reporting("progress", probed, progressFigures, evidence.Figures{BlockedCalls: 2})},
			want:  "blocked 2 other calls", forbid: "none of"},
		"cluster": {parts: []part{reporting("cluster", runForReal, clusterFigures...)},
			want: "Run for real: 5 nodes, each a process with its own files, " +
				"served 2,199 linearizable operations despite " +
				"4 crashes. The Go specification allows each of the 16,966 recorded events. " +
				"TLC also checked the first 2,000",
			forbid: "Not "},
		"cluster without TLC": {
			parts: []part{reporting("cluster", runForReal, clusterFigures[:3]...)},
			want:  "16,966 recorded events.", forbid: "TLC"},
		"packages left out": {parts: []part{{name: "test", script: "true", level: testenv.Commit}},
			want: "all tests of " + packagesLeftToCI, forbid: "Not "},
		"unchanged packages": {parts: []part{{name: "test", script: "true", level: testenv.Commit, leftOut: 120,
			base: base{"0123456789", "which passed"}}},
			want: "\nLeft out: the tests of 120 unchanged packages. The base is the commit 01234567, which passed. " +
				"To run them: make check ALL=1\n",
			forbid: "all passed"},
		"changed module": {parts: []part{{name: "test", script: "true", changedModules: []string{"impl/peers"}}},
			want:   "\nLeft out: the module impl/peers, which has changed. To test it: go -C impl/peers test ./...\n",
			forbid: "all passed"},
		"one of two fails": {parts: []part{spec, failing}, code: 1,
			want: "Not model-checked: the part service failed.", forbid: "Model-checked"},
		"blocked": {parts: []part{{name: "build", script: "false", isGate: true}, spec}, code: 1,
			want: "Not model-checked: the part spec did not run (build failed).", forbid: "Model-checked"},
		"no counts": {parts: []part{reporting("proof", proved, proofFigures[0])}, code: 1,
			want: "Not proved: the part proof failed.", forbid: "Proved"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			assert.Equal(t, c.code, (&runner{out: &out, log: io.Discard}).run(t.Context(), c.parts))
			unwrapped := strings.ReplaceAll(out.String(), "\n  ", " ")
			assert.Contains(t, unwrapped, c.want)
			assert.NotContains(t, unwrapped, c.forbid)
		})
	}
}
