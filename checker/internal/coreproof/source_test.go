package coreproof

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	realProof = testenv.Path("spec/proof/MultiPaxos.proof")
	lockProof = "testdata/lock.proof"
)

func lock(t *testing.T) string {
	text, err := os.ReadFile(lockProof)
	require.NoError(t, err)
	return string(text)
}

func TestReadRealProof(t *testing.T) {
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	require.NotEmpty(t, s.Variants)
}

// Each kind of error is reported with its line.
func TestParseErrors(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"sort Node", "kind Node",
			"2: unknown statement kind: valid statements are abstracted, action, axiom, conjunct,"},
		{`"a process"`, `a`, "2: missing quoted description before a"},
		{`"a process"`, `"a process`, "2: unterminated string"},
		{"boss ()", "boss Node", "3: Node is not a list of sorts"},
		{"boss () Node", "boss () Nod", "3: unknown sort Nod"},
		{"state holds", "state boss", "5: boss was already declared on line 3"},
		{"state holds", "state and", "5: and is not a valid name"},
		{"state holds", "state x!1", "5: x!1 is not a valid name"},
		{"scope Node 2 by above", "scope Node 2 by boss", "8: boss is not a binary relation on Node"},
		{"scope Node 2 by above", "scope Bool 2", "8: Bool is not a declared sort, or already has a scope"},
		{"scope Node 2", "scope Node 0", "8: scope must be a number from 1 to 9, not 0"},
		{"scope Node 2 by above", "", "36: missing scope for sort Node"},
		{"(not (above n n))", "(not (above n))", "9: above takes 2 arguments, not 1, in (above n)"},
		{"(not (above n n))", "(not (above n free))", "9: free has sort Bool, want Node"},
		{"(not (above n n))", "(not (above n x))", "9: undeclared name x"},
		{"(not (above n n))", "(not (above n n)", "10: missing term before \"it has not got the lock\""},
		{"(forall ((n Node)) (not (above n n)))", "(forall (n Node) true)",
			"9: malformed variable n: the form is (name Sort) or (name (Sort ...) Sort)"},
		{"(forall ((n Node)) (not (above n n)))", "(forall ((boss Node)) true)", "9: boss is already declared"},
		{"(forall ((n Node)) (not (above n n)))", "boss", "9: boss has sort Node, want Bool"},
		{"(forall ((n Node)) (not (above n n)))", "(boss)", "9: malformed application (boss)"},
		{"(forall ((n Node)) (not (above n n)))", "(= boss free)", "9: free has sort Bool, want Node"},
		{"(forall ((n Node)) (not (above n n)))", "(not true true)", "9: wrong number of arguments in (not true true)"},
		{"(forall ((n Node)) (not (above n n)))", "(ite true boss)", "9: ite takes 3 arguments, not 2"},
		{"(forall ((n Node)) (not (above n n)))", "|x|", "9: |x| is not a valid name"},
		{"define idle (n Node)", "define idle (free Node)", "10: free is already declared"},
		{"init (and", "init boss init (and", "11: boss has sort Node, want Bool"},
		{"init (and (not free) (forall ((n Node)) (= (holds n) (= n boss))))", "", "36: missing init statement"},
		{"guard Free free", "guard Free free guard Free free", "14: action Acquire has two guards named Free"},
		{"set (free) false", "set (fre) false", "15: cannot set (fre)"},
		{"set (free) false", "set (boss) false", "15: cannot set (boss)"},
		{"set (free) false", "set (free) boss", "15: boss has sort Node, want Bool"},
		{"set (holds n) true", "set (holds m) true", "16: undeclared name m"},
		{"set (holds n) true", "set (holds) true", "16: holds takes 1 arguments, not 0"},
		{"set (holds n) true", "set (holds n) true set (holds n) true", "16: action Acquire sets holds twice"},
		{"(ite (idle ?m)", "(ite (idle ?n)", "17: undeclared name ?n"},
		{"  set (free) true\n  set (holds n) false", "", "22: action Release needs at least one set statement"},
		{"needs FreeIsFree", "needs Nothing", "20: unknown conjunct Nothing"},
		{"needs FreeIsFree", "needs (holds n)", "20: ( is not a valid name"},
		{"needs goal Exclusion", "needs goal OneHolds", "24: unknown obligation goal OneHolds"},
		{"needs Acquire OneHolds", "needs Acquire FreeIsFree", "27: conjunct FreeIsFree cannot need itself"},
		{"needs Acquire OneHolds", "needs Acquire Nothing", "27: unknown conjunct Nothing"},
		{"needs Acquire OneHolds", "need Acquire OneHolds", "27: expected needs before need"},
		{"goal Exclusion \"", "goal Free \"", "24: unknown obligation goal Exclusion"},
		{"state free", "history free", "14: guard Free depends on a history variable"},
		{"state holds", "history holds", "17: the update of last depends on a history variable"},
		{`never have the lock."`, `never have the lock." uses OneHolds Nothing`, "29: Nothing is not an earlier conjunct or goal"},
		{"  without guard Acquire Free", "", "33: a variant needs at least one without or in clause"},
		{"without guard Acquire Free", "without guard Acquire Fre", "32: action Acquire has no guard Fre"},
		{"without guard Acquire Free", "without guard Acquir Free", "32: unknown action Acquir"},
		{"without guard Acquire Free", "without axiom Free", "32: unknown axiom Free"},
		{"without guard Acquire Free", "without sort Node", "32: without must be followed by axiom or guard, not sort"},
		{"in Acquire set (free) free", "in Acquire (free) free", "35: expected set before ("},
	} {
		t.Run(c.want, func(t *testing.T) {
			text := lock(t)
			require.Contains(t, text, c.old)
			_, err := Parse("lock.proof", strings.Replace(text, c.old, c.new, 1))
			require.ErrorContains(t, err, "lock.proof:"+c.want)
			require.NotContains(t, err.Error(), "\n")
		})
	}
}

// A truncated source is an error, unless only variants are missing.
func TestParseTruncatedSource(t *testing.T) {
	text := lock(t)
	before, _, _ := strings.Cut(text, "variant Barge")
	for i := range strings.Index(text, "goal Exclusion \"") {
		_, err := Parse("lock.proof", text[:i])
		require.ErrorContains(t, err, "lock.proof:", "cut at %d", i)
	}
	_, err := Parse("lock.proof", before)
	require.NoError(t, err)
}

func TestReadFileErrors(t *testing.T) {
	_, err := ReadFile(filepath.Join(t.TempDir(), "none.proof"))
	require.ErrorContains(t, err, "none.proof")
	long := filepath.Join(t.TempDir(), "long.proof")
	require.NoError(t, os.WriteFile(long, bytes.Repeat([]byte("\n"), maxSource+1), 0o644))
	_, err = ReadFile(long)
	require.ErrorContains(t, err, "long.proof:1: file is larger than 1048576 bytes")
	_, err = Parse("open.proof", "sort Node \"a\"\ninit (and")
	require.ErrorContains(t, err, "open.proof:2: missing closing parenthesis before the end of the file")
	_, err = Parse("empty.proof", "")
	require.ErrorContains(t, err, "empty.proof:1: missing init statement")
}
