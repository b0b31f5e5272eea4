package codeproof

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
)

// The loops are in lines 5, 8 and 12. A negative result can come only from the first.
const loopCode = `package small
type counter struct{ low, high int8 }
func raise(c *counter, n int8) int8 {
	if n > 0 {
		for i := int8(0); i < n; i++ { c.low = max(c.low, i) }
	}
	var other int8
	for i := int8(0); i < 3; i++ { other = i }
	_ = other
	result := c.low
	if n < 0 {
		for i := n; i < 0; i++ { result = 0 }
		result = max(result, 0)
	}
	return result
}`

const loopTheorem = `package small
//proof:object counter

//proof:theorem
func proveRaise(c *counter, n int8) {
	assume("Premise", c != nil && c.low >= 0)
	result := raise(c, n)
	holds("no negative result", result >= 0)
}

//proof:invariant raise loop 2
func second(i int8) { holds("second counter", i >= 0) }

//proof:invariant raise loop 3
func third(i int8) { holds("third counter", i <= 0) }
`

// checkLoops proves loopTheorem, with more text for the proof.
func checkLoops(t *testing.T, more string) (coreproof.Outcome, string) {
	o := smallProject(t, "")
	o.Only = []string{"Raise"}
	for name, text := range map[string]string{"code.go": loopCode, "proof_trusted_main_test.go": loopTheorem + more} {
		require.NoError(t, os.WriteFile(filepath.Join(o.Root, "small", name), []byte(text), 0o644))
	}
	var out bytes.Buffer
	return Check(t.Context(), &out, o), out.String()
}

func TestFailureNamesTheLoopThatForgets(t *testing.T) {
	const first = "\n//proof:invariant raise loop 1\nfunc first(c *counter, i int8) "

	outcome, report := checkLoops(t, "")
	assert.Equal(t, coreproof.BadInput, outcome, report)
	assert.Contains(t, report, "small/code.go:5: nothing is known of what this loop changes, such as counter.low")

	outcome, report = checkLoops(t, first+`{ holds("first counter", i >= 0) }`)
	assert.Equal(t, coreproof.Violation, outcome, report)
	assert.Regexp(t, `small/code.go:5: this loop changes counter.low, .*\n.*: first \(small/proof_\w+.go:18\)`, report)
	assert.NotContains(t, report, "small/code.go:8: this loop", "the rule reads nothing that this loop changes")
	assert.NotContains(t, report, "small/code.go:12: this loop", "the counterexample does not reach this loop")

	_, report = checkLoops(t, first+`{ holds("no negative result", i >= 0) }`)
	assert.Contains(t, report, "FAIL")
	assert.NotContains(t, report, "this loop", "the invariant already states the rule")

	outcome, report = checkLoops(t, first+`{ holds("as advised", i >= 0 && c.low >= 0) }`)
	assert.Equal(t, coreproof.OK, outcome, report)
}

// A rule reads a forgotten table at a slot that it chooses after the loop.
func TestForgottenTableIsFoundAtLaterArguments(t *testing.T) {
	x := &executor{terms: newTerms()}
	table := x.arbitraryTable(&global{name: "core.decision", sort: boolSort})
	loop := pastLoop{forgotten: map[int]string{x.symbols: "core.decision"}}
	slot := x.fresh("slot", intSort)
	assert.Equal(t, []string{"core.decision"}, loop.namesIn(table.read(slot), map[*term]bool{}))
	assert.Empty(t, loop.namesIn(slot, map[*term]bool{}))
}
