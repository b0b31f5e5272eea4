package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

func TestMutationOperators(t *testing.T) {
	mutations, err := mutateFile(subject{dir: "p"}, "p/p.go", `package p

func f(n int) {
	x, err := g()
	if err != nil {
		s.log.Warn("failed", "large", n > 9)
		panic(err)
	}
	switch {
	case x <= n:
		n++
	}
}

func g() bool {
	return a && b && (c || err != nil)
}

var table = []func(){func() { inRow() }}
`)
	require.NoError(t, err)
	var changed []string
	for _, m := range mutations {
		_, added, _ := strings.Cut(m.diff(), "\n+")
		changed = append(changed, strings.TrimSpace(strings.Split(added, "\n")[0]))
	}
	require.Equal(t, []string{"if false && err != nil {", "case !(x <= n):", "case x < n:", "if false { n++ }",
		"return a && b && ((c || err != nil) || true)",
		"return (a || true) && b && (c || err != nil)",
		"return a && (b || true) && (c || err != nil)",
		"return a && b && ((c && false) || err != nil)",
		"return a && b && (c || false && err != nil)",
		"var table = []func(){func() { if false { inRow() } }}",
	}, changed)
}

func writeFile(t *testing.T, root, name, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
}

// newModule returns the root of a module that has only package toggle.
func newModule(t *testing.T) string {
	root := t.TempDir()
	source, err := os.ReadFile(testenv.Path("internal/mutant/toggle/toggle.go"))
	require.NoError(t, err)
	module, dir, _ := strings.Cut(togglePackage, "/internal/")
	writeFile(t, root, "go.mod", "module "+module+"\n\ngo 1.27\n")
	writeFile(t, root, "internal/"+dir+"/toggle.go", string(source))
	return root
}

func TestEachComponentIsASubject(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"tested/p.go", "tested/p_test.go", "untested/p.go", "membertest/p.go", "README.md"} {
		file := filepath.Join(root, components, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte("package p\n"), 0o644))
	}
	subjects, err := findSubjects(root)
	require.NoError(t, err)

	testedBy := map[string][]string{}
	for _, s := range subjects {
		testedBy[s.dir] = s.testedBy
	}
	memberTests := testedBy["impl/member"]
	require.NotEmpty(t, memberTests)
	const tested = "impl/internal/member/tested"
	require.Equal(t, append([]string{tested}, memberTests...), testedBy[tested])
	require.Equal(t, memberTests, testedBy["impl/internal/member/untested"])
	require.NotContains(t, testedBy, "impl/internal/member/membertest")
}

func TestSampleOfTheServerCode(t *testing.T) {
	root := testenv.Root()
	subjects, err := findSubjects(root)
	require.NoError(t, err)
	all, err := generate(root, subjects)
	require.NoError(t, err)
	drawn := sample(all, 1, 100)
	require.Equal(t, drawn[:10], sample(all, 1, 10))
	require.NotEqual(t, drawn[:10], sample(all, 2, 10))
	for _, m := range drawn {
		want, err := m.Apply(root)
		require.NoError(t, err)
		printed, err := mutant.Parse(m.ID, m.diff())
		require.NoError(t, err)
		got, err := printed.Apply(root)
		require.NoError(t, err)
		require.Equal(t, want, got, m.diff())
	}
}

// TestMutantsOfASmallModule has mutants that fail a test, hang, survive, and are not reached.
func TestMutantsOfASmallModule(t *testing.T) {
	testenv.Need(t, testenv.CI)
	defer func(d time.Duration) { minTimeout = d }(minTimeout)
	minTimeout = time.Second
	root := newModule(t)
	for name, text := range map[string]string{
		"p/p.go": `package p

var calls int

func Abs(n int) int {
	calls++
	for n < 0 {
		n = -n
	}
	return n
}
`,
		"p/p_test.go": `package p

import ("os"; "testing")

func TestAbs(t *testing.T) {
	if testing.Short() && os.Getenv("MULTIPAXOS_LEVEL") != "commit" {
		t.Fatal("-quick would run slow tests")
	}
	if Abs(-1) != 1 {
		t.Fail()
	}
}
`} {
		writeFile(t, root, name, text)
	}
	c := config{root: root, cache: t.TempDir(), subjects: []subject{{"p", []string{"p"}}}, size: 10, seeds: 1}
	var first, resumed strings.Builder
	require.NoError(t, run(t.Context(), c, &first))
	require.NoError(t, run(t.Context(), c, &resumed))
	for _, want := range []string{"killed by p TestAbs\n", "killed by p TestAbs (timeout)\n", "+\tfor n <= 0 {\n",
		"SURVIVED the 1 tests", "SURVIVED the 0 tests", "2 of 4 mutants were killed (50%)"} {
		require.Contains(t, first.String(), want)
		require.Contains(t, resumed.String(), want)
	}
	require.NotContains(t, resumed.String(), "measuring")

	var quick strings.Builder
	c.quick, c.subjects = true, []subject{{"p", []string{"p", "missing"}}}
	require.NoError(t, run(t.Context(), c, &quick), "-quick does not compile the tests of other packages")
	require.Contains(t, quick.String(), "2 of 4 mutants were killed")
	require.Contains(t, quick.String(), "mutation -quick -in p/p.go -only p-")

	var named strings.Builder
	c.subjects, c.in, c.run = nil, "p/p.go,p", "NoSuchTest"
	require.NoError(t, run(t.Context(), c, &named))
	require.Contains(t, named.String(), "0 of 4 mutants were killed")

	c.only = "p-0"
	require.ErrorContains(t, run(t.Context(), c, &first), `no mutant has the ID "p-0"`)
	c.in = "p,q"
	require.ErrorContains(t, run(t.Context(), c, &first), `no mutated file has a path that starts with "q"`)
}
