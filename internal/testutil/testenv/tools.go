package testenv

import (
	"os/exec"
	"sync"
	"testing"

	"multipaxos/internal/system/install"
	"multipaxos/internal/system/toolcache"
)

// MissingTool begins the message of a test that lacks its tool. In CI, the suite fails on it.
const MissingTool = "missing tool"

const remedy = "make tools installs it"

// NeedProgram returns the path of a program, or skips the test.
func NeedProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Skipf("%s %s: install it and put it on PATH", MissingTool, name)
	}
	return path
}

// NeedZ3 skips the test unless z3 is installed.
func NeedZ3(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("z3"); err != nil {
		t.Skipf("%s z3: %s", MissingTool, remedy)
	}
}

// NeedTLC skips the test unless TLC can run without installing anything.
func NeedTLC(t testing.TB) {
	t.Helper()
	if !toolcache.HasJar() || javaVersion() < install.JavaVersion {
		t.Skipf("%s TLC, with %s: %s", MissingTool, install.Java, remedy)
	}
}

// javaVersion is 0 if there is no Java that works.
var javaVersion = sync.OnceValue(func() int {
	output, _ := exec.Command("java", "-version").CombinedOutput()
	version, _ := install.ParseJavaVersion(string(output))
	return version
})

// CompileJava lints the sources, and compiles them into dir as the stored class files are compiled.
// It skips the test with a later Java, which may write other bytes.
func CompileJava(t testing.TB, classPath, dir string, sources ...string) {
	t.Helper()
	if javaVersion() != install.JavaVersion {
		t.Skipf("%s Java %d: only that version reproduces the class files", MissingTool, install.JavaVersion)
	}
	// The runtime of Debian includes the compiler, so javac need not be installed. The check "serial"
	// is off because FastTool inherits Serializable from TLC.
	args := []string{"-XX:TieredStopAtLevel=1", "-m", "jdk.compiler/com.sun.tools.javac.Main",
		"-Xlint:all,-serial", "-Werror", "-g:none", "-cp", classPath, "-d", dir}
	if output, err := exec.Command("java", append(args, sources...)...).CombinedOutput(); err != nil {
		t.Fatalf("compiling %s: %v\n%s", sources, err, output)
	}
}

// NeedPython returns the path of a Python that runs the examples, or skips the test.
func NeedPython(t testing.TB) string {
	t.Helper()
	if len(install.Absent(t.Context(), install.Python)) > 0 {
		t.Skipf("%s %s: install it and put it on PATH", MissingTool, install.Python)
	}
	return NeedProgram(t, install.Python.Name)
}
