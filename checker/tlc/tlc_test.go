package tlc

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The tests in this file run TLC. Without Java or Maven they fail with the one line that
// says what to install.

const specs = "testdata/specs"

func spec(module, cfg string) Model {
	return Model{
		Module: filepath.Join(specs, module+".tla"), Config: filepath.Join(specs, cfg+".cfg"),
		Workers: 1, HeapMB: 256, Short: true,
	}
}

func TestLongRunInputErrors(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	for _, c := range []struct{ module, cfg, want string }{
		{"Broken", "Spec", specs + "/Broken.tla:5:14: Encountered"},
		{"Unknown", "Spec", specs + "/Unknown.tla:5:18: Unknown operator: `y'."},
		{"Counter", "Typo", specs + "/Typo.cfg:3: expecting = or <-"},
		{"Nope", "Spec", specs + "/Nope.tla: no such file"},
		{"Counter", "Nope", specs + "/Nope.cfg: no such file"},
		{"Stop", "ChecksDeadlock",
			specs + "/ChecksDeadlock.cfg: CHECK_DEADLOCK TRUE contradicts the model: deadlock false"},
	} {
		t.Run(c.module+" "+c.cfg, func(t *testing.T) {
			t.Parallel()
			_, err := Run(t.Context(), spec(c.module, c.cfg))
			var input *InputError
			require.ErrorAs(t, err, &input)
			require.True(t, strings.HasPrefix(err.Error(), c.want), err)
		})
	}
}

func TestLongRunCutOff(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	endless, huge := spec("Big", "Endless"), spec("Big", "Huge")
	endless.MaxWall = 2 * time.Second
	huge.HeapMB = 48
	for _, c := range []struct {
		model Model
		want  string
	}{
		{endless, "context deadline exceeded after "},
		{huge, "48 MiB"}, // Java may throw other errors shortly before it runs out of memory.
	} {
		t.Run(filepath.Base(c.model.Config), func(t *testing.T) {
			t.Parallel()
			_, err := Run(t.Context(), c.model)
			var cut *CutOffError
			require.ErrorAs(t, err, &cut)
			require.Contains(t, err.Error(), c.want)
		})
	}
}

func TestRunWritesGraph(t *testing.T) {
	testenv.NeedTLC(t)
	m := spec("Counter", "Counter")
	m.DotFile = filepath.Join(t.TempDir(), "graph.dot")
	var last Progress
	m.Progress = func(p Progress) { last = p }
	r, err := Run(t.Context(), m)
	require.NoError(t, err)
	require.Equal(t, Passed, r.Verdict)
	require.Equal(t, Progress{Depth: 6, Generated: 7, Distinct: 6}, last)
	require.Positive(t, r.CPU)
	graph, err := os.ReadFile(m.DotFile)
	require.NoError(t, err)
	require.Contains(t, string(graph), `[label="Wrap"`)
}

func TestLongRunSimulates(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	m := spec("Counter", "NeverThree")
	m.Simulate = &Simulation{Traces: 5, Depth: 10, Seed: 7}
	r, err := Run(t.Context(), m)
	require.NoError(t, err)
	require.Equal(t, InvariantViolated, r.Verdict)
	require.Len(t, r.Trace, 4)

	m.Config = filepath.Join(specs, "Counter.cfg")
	r, err = Run(t.Context(), m)
	require.NoError(t, err)
	require.Equal(t, Passed, r.Verdict)
	require.Positive(t, r.Generated)
}

func TestRunReportsWhyJavaCannotStart(t *testing.T) {
	testenv.NeedTLC(t)
	m := spec("Counter", "Counter")
	toolbox, err := Find(t.Context(), os.Stderr)
	require.NoError(t, err)
	m.Toolbox = &Toolbox{Java: toolbox.Java, Jar: toolbox.Jar} // Without a version, no class archive is attempted.
	t.Setenv("JAVA_TOOL_OPTIONS", "-XX:+UseG1GC")
	_, err = Run(t.Context(), m)
	require.ErrorContains(t, err, "Error occurred during initialization of VM: Multiple garbage collectors selected")
}

func TestRunWrongJar(t *testing.T) {
	testenv.NeedTLC(t)
	jar := filepath.Join(t.TempDir(), "empty.jar")
	require.NoError(t, os.WriteFile(jar, nil, 0o644))
	t.Setenv(JarVariable, jar)
	_, err := Run(t.Context(), spec("Counter", "Counter"))
	var cut *CutOffError
	require.ErrorAs(t, err, &cut)
	require.Contains(t, err.Error(), "tlc2.TLC")
}

func TestRunCancelled(t *testing.T) {
	testenv.NeedTLC(t)
	toolbox, err := Find(t.Context(), os.Stderr)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	m := spec("Counter", "Counter")
	m.Toolbox = &toolbox
	_, err = Run(ctx, m)
	var cut *CutOffError
	require.ErrorAs(t, err, &cut)
}

func TestJavaArguments(t *testing.T) {
	toolbox := Toolbox{Java: "java", Jar: "tlc.jar"}
	m := Model{Module: "dir/M.tla", Config: "/dir/M.cfg", Workers: 2, HeapMB: 64, Deadlock: true, Coverage: true,
		DumpFile: "/dir/states", Simulate: &Simulation{Traces: 1, Depth: 2, Seed: 3},
		Defines: []string{"a=b"}}
	args, err := m.args(t.Context(), toolbox, "scratch")
	require.NoError(t, err)
	args = slices.DeleteFunc(args, func(arg string) bool { return arg == "-XX:+UseTransparentHugePages" })
	require.Equal(t,
		"-XX:+UseParallelGC -XX:+ExitOnOutOfMemoryError -XX:+DisplayVMOutputToStderr "+
			"-Djava.io.tmpdir=scratch -Duser.language=en -Duser.country=US -Xmx64m -Da=b"+
			" -cp tlc.jar tlc2.TLC -tool -cleanup -fp 0 -workers 2"+
			" -metadir scratch/meta -config /dir/M.cfg -coverage 1 -dump /dir/states"+
			" -simulate num=1 -depth 2 -seed 3 M.tla", strings.Join(args, " "))

	m.Config = filepath.Join(t.TempDir(), "M.cfg")
	require.NoError(t, os.WriteFile(m.Config, []byte("SPECIFICATION Spec\nPROPERTY Live\n"), 0o644))
	args, err = m.args(t.Context(), toolbox, "scratch")
	require.NoError(t, err)
	require.Contains(t, strings.Join(args, " "), " -workers 1 ",
		"with several workers, TLC may miss liveness violations")

	m.DotFile = "graph.dot"
	_, err = m.args(t.Context(), toolbox, "scratch")
	require.ErrorContains(t, err, "mutually exclusive")
}

func TestJavaReadsUTF8(t *testing.T) {
	t.Setenv("LC_CTYPE", "")
	for _, c := range []struct{ lang, all, want string }{
		{"", "", "C.UTF-8"}, {"C", "", "C.UTF-8"}, {"de_DE.utf8", "", ""}, {"en_US.UTF-8", "POSIX", "C.UTF-8"},
	} {
		t.Setenv("LANG", c.lang)
		t.Setenv("LC_ALL", c.all)
		cmd := exec.Cmd{Env: environment()}
		require.Contains(t, cmd.Environ(), "LC_ALL="+c.want, "%+v", c) // Environ keeps the last assignment.
	}
}
