package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/failure/probe"
	"multipaxos/internal/testutil/testenv"
)

// These have the forms of the real parts' output.
const (
	simulationOutput = `5 nodes, 10 clients, machine bank, seed 1, faults loss=0.05
  operations   2,005 called, 1,999 answered, 6 abandoned, 163 retried
  faults       27 crashes (5 within a step, 8 with disk loss); 19 partitions; 0 long faults
  ok      refinement     the specification allows each of 85,259 steps, and the state after it
          porcupine      whole history: 2,005 operations, linearizable (24ms): found an order`

	proofOutput = `3000 obligations of the code proved, 60.1 s
42 obligations of the code proved, 1.0 s; answers from earlier runs: 3
747 of 747 obligations proved, 20 of 20 counterexamples found, 9.0 s`

	specOutput = `model   expect       distinct    generated  depth    CPU s  verdict
crash   pass          1000001      2000000     31     12.0  ok
forget  violates          500          900      9      2.0  ok: Agreement violated in 9 states
2 models, 0 failed, 14.0 CPU s`

	serviceOutput = `calls   pass               10           20      3      1.0  ok
1 models, 0 failed, 1.0 CPU s`

	clusterOutput = `out/trace.ndjson: 16104 steps of 5 nodes in 14.061s, with 4 crashes, which undid 2 steps
trace: each of 16966 events is a step of the specification
history: one order of the 2199 operations explains every response
Porcupine: all 2199 operations are linearizable: it found an order
out/trace.ndjson: TLC: each of 2000 events is a step of the specification`
)

func printing(name string, c *claim, output string) part {
	return part{name: name, claim: c, script: "echo '" + output + "'"}
}

func TestSummarySaysWhatWasEstablished(t *testing.T) {
	spec := printing("spec", modelChecked, specOutput)
	failing := printing("service", modelChecked, serviceOutput)
	failing.script += "; false"
	for name, c := range map[string]struct {
		parts        []part
		code         int
		want, forbid string
	}{
		"proof": {parts: []part{printing("proof", proved, proofOutput)},
			want:   "z3 proved 3,042 obligations about the Go code and 747 about the abstract algorithm. Results",
			forbid: "odel-checked"},
		"models": {parts: []part{spec, printing("service", modelChecked, serviceOutput)},
			want: "Model-checked: TLC found no violation in 1,000,011 states of 2 finite models of the TLA+ specification, " +
				"and the expected counterexample in 1 model designed to fail.", forbid: "Not "},
		"property that is not evaluated": {
			parts: []part{printing("spec", modelChecked, "not evaluated: Live\n"+specOutput)},
			want:  "\nnot evaluated: Live\n", forbid: "Not "},
		"bounds": {parts: []part{printing("spec", modelChecked, specOutput+
			"\nlargest bounds of the protocol, each in some model that passes: nodes 3, ballots 4, slots 2, crashes 1")},
			want: "Models of the protocol have up to 3 nodes, 4 ballots, 2 slots and 1 restart", forbid: "Not "},
		"simulation": {parts: []part{printing("simulation", simulated, simulationOutput)},
			want: "Simulated: 5 nodes took 85,259 steps in a run with 27 crashes and 19 partitions. The Go " +
				"specification allows each step, and the 2,005 client operations are linearizable. Porcupine, an",
			forbid: "Not "},
		"Porcupine needs the slots": {
			parts: []part{printing("simulation", simulated, strings.Replace(simulationOutput, "found an", "confirmed", 1))},
			want:  "Porcupine confirmed that the order of the log", forbid: "independent"},
		"Porcupine gives up": {
			parts: []part{printing("simulation", simulated, strings.Replace(simulationOutput, "linearizable", "unknown", 1))},
			want:  "Porcupine reached no verdict", forbid: "agrees"},
		"progress": {parts: []part{printing("progress", probed, "progress: "+probe.Tally{Ended: 4100, Bounded: 7}.String())},
			want: "applied to 7 of these calls", forbid: "Not "},
		"progress with a known defect": {
			parts: []part{printing("progress", probed, "progress: "+probe.Tally{Ended: 9, Bounded: 7, Outbid: 2}.String())},
			want:  "blocked 2 other calls", forbid: "none of"},
		"cluster": {parts: []part{printing("cluster", runForReal, clusterOutput)},
			want: "Run for real: 5 nodes, each a process with its own files, served 2,199 linearizable operations despite " +
				"4 crashes. The Go specification allows each of the 16,966 recorded events. TLC also checked the first 2,000",
			forbid: "Not "},
		"cluster without TLC": {
			parts: []part{printing("cluster", runForReal, clusterOutput[:strings.LastIndex(clusterOutput, "\n")])},
			want:  "16,966 recorded events.", forbid: "TLC"},
		"packages left out": {parts: []part{{name: "test", script: "true", level: testenv.Commit}},
			want: "all tests of " + packagesLeftToCI, forbid: "Not "},
		"one of two fails": {parts: []part{spec, failing}, code: 1,
			want: "Not model-checked: the part service failed.", forbid: "Model-checked"},
		"blocked": {parts: []part{{name: "build", script: "false", exclusive: true}, spec}, code: 1,
			want: "Not model-checked: the part spec did not run (build failed).", forbid: "Model-checked"},
		"no counts": {parts: []part{printing("proof", proved, "fine")}, code: 1,
			want: "Not proved: the part proof failed.", forbid: "Proved"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			assert.Equal(t, c.code, (&runner{display: display{out: &out, log: io.Discard}}).run(t.Context(), c.parts))
			unwrapped := strings.ReplaceAll(out.String(), "\n  ", " ")
			assert.Contains(t, unwrapped, c.want)
			assert.NotContains(t, unwrapped, c.forbid)
		})
	}
}

// The manual quotes each sentence of the summary, with … for what it leaves out.
func TestManualQuotesSummary(t *testing.T) {
	readme, err := os.ReadFile("../../../docs/verify/README.md")
	require.NoError(t, err)
	outputs := map[*claim]string{proved: proofOutput, modelChecked: specOutput, simulated: simulationOutput,
		probed: "progress: " + probe.Tally{}.String(), runForReal: clusterOutput}
	for _, c := range claims {
		quote := regexp.MustCompile(`(?mi)^` + c.label + `: (.*)`).FindStringSubmatch(string(readme))
		require.NotNil(t, quote, "the manual does not say what make check has %s", c.label)
		pattern := regexp.MustCompile(` ?… ?`).ReplaceAllString(regexp.QuoteMeta(quote[1]), ".+")
		_, sentence := c.describe(&figures{lines: strings.Split(outputs[c], "\n")})
		assert.Regexp(t, "^"+pattern+"$", sentence, "update docs/verify/README.md")
	}
}
