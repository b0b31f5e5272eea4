package property

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func writeModule(t *testing.T, dir, name, body string) string {
	path := filepath.Join(dir, name+".tla")
	require.NoError(t, os.WriteFile(path, []byte("---- MODULE "+name+" ----\n"+body+"\n====\nAfter == TRUE"), 0o644))
	return path
}

// specWith returns a small specification with the text added to Invariants.tla.
func specWith(t *testing.T, text string) string {
	dir := t.TempDir()
	writeModule(t, dir, "Trace", "EXTENDS Invariants\nBroken == ~Agreement")
	writeModule(t, dir, "Invariants",
		"Decided == {m \\in msgs : m.slot > 0}\nAgreement == Decided = {}\nNothingDecided == FALSE\n"+text)
	models := `[{"name": "reach", "module": "MC.tla", "cfg": "Reach.cfg", "property": "Never"},
		{"module": "Flaws.tla", "property": "A"}]`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "models.json"), []byte(models), 0o644))
	return dir
}

// Such a Trace.tla would ignore the user's edits of the invariants.
func TestTraceWithItsOwnInvariantsIsRefused(t *testing.T) {
	dir := specWith(t, "")
	writeModule(t, dir, "Trace", `EXTENDS Invariants
Broken == IF Decided = {} THEN {} ELSE {"Agreement"}`)
	_, err := Find(dir, "")
	require.ErrorContains(t, err, "Trace.tla evaluates its own copies of the invariants")
}

// In a result, A' is a property of steps, -A is skipped, and ?A is an unsupported property.
func TestWhatCountsAsAProperty(t *testing.T) {
	for _, c := range [][2]string{
		{``, ""},
		{`A == x > 0  B == []Agreement`, "A B"},
		{`A == [][x' > x]_vars  B == x' > x  C == [][FALSE]_<<x>>`, "A' B' C'"},
		{`H(n) == n > 0  LOCAL L == TRUE  f[n \in S] == TRUE`, ""},
		{`A == LET B == 1  C(n) == 2 IN B < C(1)`, "A"},
		{`S == {1}  H == x \in S  A == H => y`, "A -H"},
		{`A == x > 0  B == [][x' > x]_vars  All == A /\ B`, "A B'"},
		{`A == Agreement /\ NothingDecided`, "A"},
		{`A == TRUE  B == x.A = "A" \* A`, "A B"},
		{`A == TRUE  THEOREM T == Spec => []A`, "A"},
		{`A == {n \in S : n > 0}  B == Cardinality(S)  C == Decided  D == x + 1`, "-A -B -C -D"},
		{`A == IF x = 1 THEN 2 ELSE 3  B == CHOOSE n \in S : n > 0`, "-A -B"},
		{`A == {x} = {}  B == (x = <<>>)  C == leader[1].active`, "A B C"},
		{`A == CASE x = 1 -> TRUE [] OTHER -> FALSE`, "A"},
		{`A == <>(x = 1)  B == x ~> y  C == WF_vars(N)  D == []<>x`, "?A ?B ?C ?D"},
		{`A == [][x]_v /\ [][y]_v  B == \A n \in S : [][x]_v  H(n) == []x  C == H(1)`, "?A ?B ?C"},
		{`A == [][x]_v /\ y  B == []x => y  C == []\A n \in S : x /\ y  D == [] /\ x /\ y`, "C D ?A ?B"},
		{`A == [x' = x]_vars`, "A'"},
		{`a \prec b == a < b  A == 1 \prec 2 /\ TRUE`, "A"},
		{`Never == x = 0`, "-Never"},
		{`(* A == TRUE *) B == x = "\" C == "`, "B"},
		{`A == \A x, ( : `, "A"},
		{`A == ENABLED <<x' = 1>>_x  B == [][ENABLED (x' = 1) => y']_vars`, "A B'"},
		{`A == x > 0  B == y > 0  All == A /\ B  C == A => y > 1`, "B All C -A"},
		{`A == x > 0  B == y > 0  Two == A /\ B  All == Two /\ B  C == A => y > 1`, "B Two C -A"},
		{`A == x > 0  B == [][x' > x]_vars  All == A /\ B  C == A => y > 1`, "A B' C"},
		{`A == x > 0  B == x' > x  All == A /\ B  C == A => y > 1`, "A B' C"},
		{`A == x > 0  B == y > 0  Both == A /\ B  C == Both => y > 1`, "C -A -B -Both"},
		{`Never == x = 0  B == y > 0  All == Never /\ B`, "B All -Never"},
		{`A ≜ Cardinality(S) ≤ 1  B ≜ □[x' > x]_vars  C ≜ ◇(x = 1)`, "A B' ?C"},
		{`A == TRUE  COROLLARY A  B == TRUE  PROPOSITION B  C == TRUE  USE C`, "A B C"},
		{`A == x > 0  I == INSTANCE Lib WITH y <- A`, "A -I"},
	} {
		s, err := Find(specWith(t, c[0]), "")
		require.NoError(t, err)
		var found []string
		for _, p := range s.Properties {
			found = append(found, p.Name+map[bool]string{true: "'"}[p.Step])
		}
		for _, d := range s.Skipped {
			found = append(found, map[bool]string{true: "?", false: "-"}[d.Unsupported]+d.Name)
		}
		assert.Equal(t, c[1], strings.Join(found, " "), c[0])
	}
}

func TestTraceWithCopiedInvariantsIsRefused(t *testing.T) {
	dir := specWith(t, "")
	writeModule(t, dir, "Trace", "EXTENDS Invariants\nBroken == CASE Decided # {} -> \"Agreement\"")
	_, err := Find(dir, "")
	assert.ErrorContains(t, err, "copy the directory spec again")
}

func TestHistory(t *testing.T) {
	for text, want := range map[string]string{
		`Decided = {}`: "msgs", `[][x]_msgs`: "msgs", `crashes < 2`: "crashes", `r["machine"] = 1`: ".machine",
		`[][crashes' = crashes => x]_vars`: "", `x.answers = [msgs |-> 1]`: "",
	} {
		s, err := Find(specWith(t, "A == "+text), "")
		require.NoError(t, err)
		assert.Equal(t, want, strings.Join(s.Properties[0].History(), " "), text)
	}
}

// A true property that reads msgs unnoticed would be violated in the second segment of a trace.
func TestHistoryThroughHelpers(t *testing.T) {
	dir, own := specWith(t, ""), t.TempDir()
	writeModule(t, own, "Lib", "Asked(s) == s \\in msgs")
	for text, want := range map[string]string{
		`  EXTENDS Lib  A == Asked(1)`:                   "msgs",
		`INSTANCE Lib  A == Asked(1)`:                    "msgs",
		`L == INSTANCE Lib  A == L!Asked(1)`:             "msgs",
		`A == LET L == INSTANCE Lib IN L!Asked(1)`:       "msgs",
		`LOCAL INSTANCE Sequences  A == Len(x) > 0`:      "",
		`a \prec b == a \in msgs  A == x \prec y`:        "msgs",
		`a ++ b == a \in msgs  A == 1 ++ 2 = TRUE`:       "msgs",
		`A == x > 0  a \prec b == a \in msgs`:            "",
		`a \prec b == a \in msgs  A == \A b \in S : b.x`: "",
	} {
		s, err := Find(dir, writeModule(t, own, "Own", text))
		require.NoError(t, err)
		require.Len(t, s.Properties, 1, text)
		assert.Equal(t, want, strings.Join(s.Properties[0].History(), " "), text)
	}
}

// Otherwise every added property would count as one of the past, and need the slow second pass.
func TestInstanceOfArgumentAddsNoHistory(t *testing.T) {
	dir := specWith(t, "A == x > 0")
	writeModule(t, dir, "Trace", "EXTENDS Invariants\nBroken == ~Agreement\nTheArgument == INSTANCE Argument")
	s, err := Find(dir, "")
	require.NoError(t, err)
	require.Len(t, s.Properties, 1)
	assert.Empty(t, s.Properties[0].History())
}

// A formula that bounds or defines one model would be violated in the other models.
func TestHelpersOfModelsAreNoProperties(t *testing.T) {
	dir := specWith(t, `A == x < 1  B == x' = 1  C == x = 0  D == TRUE  E == x > 0  F == x # 1  G == [][x' > 0]_vars`)
	writeModule(t, dir, "MC", "MyNext == Next /\\ E")
	config := "CONSTANT Flag <- D\nINIT C INVARIANT F\nCONSTRAINTS Other A \\* G\nACTION_CONSTRAINT B PROPERTY G"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Reach.cfg"), []byte(config), 0o644))
	s, err := Find(dir, "")
	require.NoError(t, err)
	require.Len(t, s.Properties, 2)
	assert.Equal(t, "FG", s.Properties[0].Name+s.Properties[1].Name)
	assert.Equal(t, "F == x # 1", s.Properties[0].Text)
	assert.Len(t, s.Skipped, 5)
	assert.Contains(t, s.Notes(), "A, because it is a helper of the model reach\n")
	assert.Contains(t, s.Notes(), "E, because it is a helper of MC.tla\n")
}

func TestOwnModuleIsValidated(t *testing.T) {
	dir, own := specWith(t, ""), t.TempDir()
	renamed := filepath.Join(own, "New.tla")
	require.NoError(t, os.Rename(writeModule(t, own, "Old", "A == TRUE"), renamed))
	for path, want := range map[string]string{
		writeModule(t, own, "Invariants", "A == TRUE"): "rename yours",
		writeModule(t, own, "Empty", "H(n) == TRUE"):   "defines no property",
		renamed: "MODULE New",
		"a.txt": "NAME.tla",
	} {
		_, err := Find(dir, path)
		assert.ErrorContains(t, err, want)
	}
}

func TestUnevaluated(t *testing.T) {
	assert.Empty(t, Unevaluated(t.TempDir()))
	assert.Regexp(t, `^not evaluated: A, .*\nnot evaluated: C, .*\n$`,
		Unevaluated(specWith(t, "A == TRUE  B == TRUE  C == <>x"), "B"))
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		`A == m.type = "Acept"`:                                 `warning: A has the string "Acept"`,
		`H(m) == m.type \in {"Accept", "2a"}`:                   `warning: H has the string "2a"`,
		`A == m.type = "slot"`:                                  `warning: A has the string "slot"`,
		`A == m.type = "Accept" /\ m["slot"] > 0`:               "",
		`A == PrintT(<<"at", 1>>) /\ Assert(x, "no")`:           "",
		`A == (IF x THEN "a" ELSE "b") = "a" /\ [c |-> 1]["c"]`: "",
		`A == TRUE  B == TRUE  All == A /\ B`:                   "note: All is checked through its parts",
		`LOCAL A == x > 0  LOCAL V == {1}`:                      "note: A is no property, because it is LOCAL",
		"---- MODULE In ----\nA == TRUE\n====":                  "note: A is no property, because it is in a nested",
	} {
		dir := specWith(t, `NobodyLearns == m.type = "Accept"  `+text)
		s, err := Find(dir, "")
		require.NoError(t, err)
		assert.Contains(t, s.Warnings, want)
		assert.Equal(t, min(len(want), 1), strings.Count(s.Warnings, "\n"), "%s: %s", text, s.Warnings)
	}
}

func TestOnlyAddedDefinitionsNeedConfirming(t *testing.T) {
	for text, needs := range map[string]bool{
		"": false, "NobodyLearns == LET b == 1 IN b = 1": false,
		"A == TRUE": true, "THEOREM DEFINE Missed == TRUE": true,
	} {
		dir := specWith(t, "")
		require.NoError(t, os.WriteFile(filepath.Join(dir, "Invariants.tla"), []byte("Agreement == TRUE\n"+text),
			0o644))
		s, err := Find(dir, "")
		require.NoError(t, err)
		assert.Equal(t, needs, strings.Contains(s.Root, "Invariants.tla"), text)
	}
}

func TestConfirmRefusesAMissedDefinition(t *testing.T) {
	own := t.TempDir()
	writeModule(t, own, "Lib", "")
	s, err := Find(specWith(t, ""), writeModule(t, own, "Own", "A == TRUE\nINSTANCE Lib"))
	require.NoError(t, err)
	assert.NoError(t, s.Confirm([]Definition{{"Own", "A", 2, 1}, {"Own", "Imported", 3, 1}, {"Own", "I!B", 2, 1},
		{"Lib", "Constant", 1, 0}, {"TLC", "Standard", 1, 1}}))
	for _, module := range []string{"Own", "Invariants", "Lib"} {
		err := s.Confirm([]Definition{{module, "Lost", 2, 1}})
		assert.ErrorContains(t, err, module+".tla:2: TLC reads a definition of Lost")
	}
}
