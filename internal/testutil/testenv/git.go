package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// gitConfig lets a test commit, and keeps git from the network and from work in the background.
const gitConfig = `[user]
	name = Test
	email = test@example.org
[safe]
	directory = *
[gc]
	auto = 0
[maintenance]
	auto = false
[protocol]
	allow = never
[protocol "file"]
	allow = always
`

// IsolateGit makes git ignore the user's settings until the test ends. A hook that runs the tests
// exports variables such as GIT_DIR, with which git would change the user's repository from any
// directory. The test must not be parallel.
func IsolateGit(t testing.TB) {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "GIT_") {
			t.Setenv(name, "") // This restores the variable after the test.
			_ = os.Unsetenv(name)
		}
	}
	config := filepath.Join(t.TempDir(), "gitconfig")
	if err := os.WriteFile(config, []byte(gitConfig), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GIT_CONFIG_GLOBAL", config)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
}

// NewRepository calls [IsolateGit], and returns the directory of an empty repository with the
// branch main. It skips the test if git is missing.
func NewRepository(t testing.TB) string {
	t.Helper()
	git, dir := NeedProgram(t, "git"), t.TempDir()
	IsolateGit(t)
	if output, err := exec.Command(git, "init", "-b", "main", dir).CombinedOutput(); err != nil {
		t.Fatalf("git init: %v\n%s", err, output)
	}
	return dir
}
