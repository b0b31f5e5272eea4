package testenv

import (
	"os/exec"
	"sync"
	"testing"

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
	if !toolcache.HasJar() || !hasJava() {
		t.Skipf("%s TLC, with Java: %s", MissingTool, remedy)
	}
}

// Every Mac has a program of this name, which fails if there is no Java. So does Java 8, which
// lacks the flag.
var hasJava = sync.OnceValue(func() bool { return exec.Command("java", "--version").Run() == nil })
