package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var proofPart = part{name: "proof", claim: proved, runsAlone: true, script: reporting("", nil, proofFigures...).script}

func TestClaimsComeBeforeTheTestsAndAreNoVerdict(t *testing.T) {
	var out strings.Builder
	code := (&runner{out: &out}).run(t.Context(), []part{proofPart, {name: "test", script: "false"}})
	assert.Equal(t, 1, code)
	assert.Regexp(t, `(?s)== so far\n- Proved: .*not the verdict.*may fail: test\n.*check: FAILED`, out.String())
	assert.Equal(t, 1, strings.Count(out.String(), "\nProved: "))
}

func TestInterimSummaryWaitsForEachClaim(t *testing.T) {
	failure := errors.New("exit status 1")
	results := []result{
		{part: proofPart, err: failure},
		{part: part{name: "vet"}},
		{part: part{name: "spec", claim: modelChecked}, skipped: "no Java"},
		{part: part{name: "lint"}},
		{part: part{name: "test"}},
	}
	s := interimSummary{results: results}
	assert.Empty(t, s.add(&results[0], ""))
	assert.Empty(t, s.add(&results[1], ""))
	assert.Regexp(t, `(?s)Not proved.*Not model-checked.*lint test`, s.add(&results[2], ""))
	assert.Empty(t, s.add(&results[3], ""), "the summary comes once")

	alone := interimSummary{results: results[:1]}
	assert.Empty(t, alone.add(&results[0], ""), "the final summary follows at once")
}

func TestInterruptedPartIsNoFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	(&runner{out: &out}).runPart(ctx, &result{part: proofPart}, nil)
	assert.Equal(t, "== proof\n", out.String())
}

// A writerFunc is an io.Writer.
type writerFunc func(text string)

func (w writerFunc) Write(text []byte) (int, error) {
	w(string(text))
	return len(text), nil
}

func TestInterimSummaryAndInterruptionNameFailuresOfRunningPart(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out strings.Builder
	screen := writerFunc(func(text string) {
		out.WriteString(text)
		if strings.Contains(text, "test: FAIL") {
			write(t, "shown", "")
		} else if strings.Contains(text, "== so far") {
			interrupt()
		}
	})
	proof := proofPart
	proof.script = "until [ -e shown ]; do sleep 0.01; done; " + proof.script
	code := (&runner{out: screen, log: io.Discard}).run(ctx, []part{
		{name: "vet", script: "false", runsAlone: true},
		{name: "test", goTest: true, script: `echo '{"Action":"fail","Package":"p","Test":"TestA"}'; exec sleep 3600`},
		proof,
	})
	assert.Equal(t, 2, code)
	assert.Regexp(t, `(?s)== so far\n- Proved: .*\n- FAILED so far: test \(p\), vet\n.*`+
		`\ncheck: interrupted; FAILED so far: test \(p\), vet\n$`, out.String())
}

func TestInterruptedPackageIsNoFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := &runner{out: io.Discard}
	r.relay(ctx, &result{part: part{goTest: true}}, readLines(strings.NewReader(`{"Action":"fail","Package":"p"}`)))
	assert.Empty(t, r.failuresSoFar(""))
}
