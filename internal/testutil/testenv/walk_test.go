package testenv

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWalkProjectOmitsStrayFiles(t *testing.T) {
	own := strings.Fields(".clusterfuzzlite/build.sh Makefile README.md impl/NEW.md impl/paxos/acceptor.go")
	strays := strings.Fields(`my.diff NOTES.md README.md.orig .DS_Store .git/HEAD vendor/a/a.go impl2/a.md
		fuzz/testdata/.DS_Store impl/paxos/.#acceptor.go impl/examples/vendor/a/a.go histories/out/a.md
		checker/playground/node_modules/a/README.md checker/env/site-packages/a.py`)
	root := t.TempDir()
	for _, name := range append(strays, own...) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), nil, 0o644))
	}

	var found []string
	require.NoError(t, WalkProject(root, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			found = append(found, name)
		}
		return err
	}))
	assert.Equal(t, own, found)
}

// These mistakes pass every test on a clean checkout and an ordinary machine.
func TestSourceDoesNotDependOnCheckoutOrHost(t *testing.T) {
	root := Root()
	mistakes := map[string]*regexp.Regexp{
		"ignores a container's CPU quota: use runtime.GOMAXPROCS(0)": regexp.MustCompile(`runtime\.NumCPU\b`),

		"also matches an editor's lock: begin the file's name with [^.]": regexp.MustCompile(
			`(filepath|fs)\.Glob\((.*["/]\*\w*\.(go|tla|cfg|diff|md)"|.*(testdata|testenv\.Path).*["/]\*[.\w]*"\))|` +
				`\n//go:embed (.*[ /])?\*`),

		"also finds a user's files: use testenv.WalkProject": regexp.MustCompile(`WalkDir\((os\.DirFS\()?testenv\.Root\(`),

		"changes the user's repository in a hook of git: use testenv.NewRepository": regexp.MustCompile(
			`["\x60;&] ?git init -|(?i:git)\("init"`),
	}
	count := 0
	require.NoError(t, WalkProject(root, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") {
			return err
		}
		count++
		text, err := os.ReadFile(filepath.Join(root, name))
		for advice, mistake := range mistakes {
			for _, found := range mistake.FindAll(text, -1) {
				t.Errorf("%s: %s %s", name, found, advice)
			}
		}
		return err
	}))
	assert.Greater(t, count, 500)
}
