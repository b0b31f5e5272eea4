package main

import (
	"context"
	"errors"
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

func TestInterimSummaryWaitsForEachClaimAndNamesFailures(t *testing.T) {
	failure := errors.New("exit status 1")
	results := []result{
		{part: proofPart, err: failure},
		{part: part{name: "vet"}, err: failure},
		{part: part{name: "spec", claim: modelChecked}, skipped: "no Java"},
		{part: part{name: "lint"}},
		{part: part{name: "test"}},
	}
	s := interimSummary{results: results}
	assert.Empty(t, s.add(&results[0]))
	assert.Empty(t, s.add(&results[1]))
	assert.Regexp(t, `(?s)Not proved.*Not model-checked.*vet failed.*lint test`, s.add(&results[2]))
	assert.Empty(t, s.add(&results[3]), "the summary comes once")

	alone := interimSummary{results: results[:1]}
	assert.Empty(t, alone.add(&results[0]), "the final summary follows at once")
}

func TestInterruptedPartIsNoFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	(&runner{out: &out}).runPart(ctx, &result{part: proofPart}, nil)
	assert.Equal(t, "== proof\n", out.String())
}
