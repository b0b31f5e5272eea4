package tlamodule

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReadListsEachModuleOnceAfterThoseItExtends(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"Top":    "(* This\nEXTENDS Unused *)\nEXTENDS Left, \\* and\n        Right, TLC\nUnused == 1",
		"Left":   "EXTENDS Base",
		"Right":  "EXTENDS Integers, Base, Top",
		"Base":   "B == 1",
		"Unused": "",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".tla"), []byte(text), 0o644))
	}
	modules, err := Read(filepath.Join(dir, "Top.tla"))
	require.NoError(t, err)
	var files []string
	for _, m := range modules {
		files = append(files, m.File)
	}
	require.Equal(t, []string{"Base.tla", "Left.tla", "Right.tla", "Top.tla"}, files)

	text, err := Text(filepath.Join(dir, "Left.tla"))
	require.NoError(t, err)
	require.Equal(t, "B == 1\nEXTENDS Base\n", text)

	_, err = Text(filepath.Join(dir, "Missing.tla"))
	require.ErrorIs(t, err, os.ErrNotExist)
}

// In a result, A( has parameters, .A is LOCAL, and /A is in a nested module.
func TestUnitsFindsDefinitions(t *testing.T) {
	for text, want := range map[string]string{
		`A == 1  B(x) == x  f[x \in S] == x  LOCAL C == 2`:                      "A=1 B(=x f(=x .C=2",
		"A == LET B == 1\nC == 2\nIN B":                                         "A=LETB==1C==2INB",
		`A == 1  a ++ b == 2  B ≜ 3`:                                            "A=1 +(=2 B=3",
		`A == 1 ---- B == "----" (* ==== *)`:                                    `A=1 B="----"`,
		"A == 1\n---- MODULE In ----\nB == 2 ====\nC == 3":                      "A=1 /B=2 C=3",
		`A == INSTANCE M  LOCAL INSTANCE N  RECURSIVE B(_)  B(x) == 1`:          "A=INSTANCEM B(=1",
		`A == 1  LEMMA T == A  <1> DEFINE B == 2  C == 3  <1> QED BY T  D == 4`: "A=1 D=4",
		`A == 1  COROLLARY A  B == 2  PROPOSITION B  C == 3  HIDE C`:            "A=1 B=2 C=3",
		`A == + b == ( `: "A= +(=(",
	} {
		var found []string
		for _, u := range Units("Before == \" (*\n---- MODULE M ----\n" + text + "\n====\nAfter == 1") {
			name := map[bool]string{true: "/"}[u.Nested] + map[bool]string{true: "."}[u.Local] + u.Name +
				map[bool]string{true: "("}[u.Parameters] + "="
			for _, token := range u.Body {
				name += token.Text
			}
			if u.Name != "" {
				found = append(found, name)
			}
		}
		assert.Equal(t, want, strings.Join(found, " "), text)
	}
}

func TestCommentsNestAroundExtends(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Old.tla"), nil, 0o644))
	assert.Empty(t, Extended(filepath.Join(dir, "M.tla"), "(* (* *)\nEXTENDS Old *)"))
}

func TestReadRefusesAHugeModule(t *testing.T) {
	path := filepath.Join(t.TempDir(), "M.tla")
	require.NoError(t, os.WriteFile(path, []byte(strings.Repeat("1+", maxSize/2)), 0o644))
	_, err := Read(path)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(path, maxSize+1))
	_, err = Read(path)
	assert.ErrorContains(t, err, "M.tla: the module is larger than the limit of 1 MiB")
}

func TestLibraryWithColon(t *testing.T) {
	const separator = string(os.PathListSeparator)
	plain, odd := t.TempDir(), filepath.Join(t.TempDir(), "a"+separator+"b")
	require.NoError(t, os.MkdirAll(filepath.Join(odd, "inside"), 0o755))
	dir := t.TempDir()
	for range 2 { // the second call finds the link
		list := filepath.SplitList(LinkLibrary(plain+separator+odd+separator+plain, dir))
		require.Len(t, list, 3)
		assert.Equal(t, []string{plain, plain}, []string{list[0], list[2]})
		assert.DirExists(t, filepath.Join(list[1], "inside"))
	}
}

func TestTokenizeTLA(t *testing.T) {
	var texts []string
	var last Token
	for _, token := range Tokens("Op(x) == (* a (* b *) *) x' >= \"→ \\\\\" \\cup {1}\\* end\n  /\\ y |-> z\n====\n") {
		texts = append(texts, token.Text)
		last = token
	}
	require.Equal(t, []string{"Op", "(", "x", ")", "==", "x", "'", ">=", `"→ \\"`, `\cup`, "{", "1", "}", `/\`,
		"y", "|->", "z"}, texts)
	require.Equal(t, 2, last.Line)
	require.Equal(t, 12, last.Column)
}
