package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestSinceSelectsTheChangedLines(t *testing.T) {
	repository := testenv.NewRepository(t)
	root := filepath.Join(repository, "module")
	write := func(name, calls string) {
		writeFile(t, root, name, "package p\n\nfunc _() {\n"+strings.ReplaceAll(calls, " ", "()\n")+"()\n}\n")
	}
	runGit := func(args string) {
		_, err := git(t.Context(), repository, strings.Fields(args)...)
		require.NoError(t, err)
	}
	list := func(since string) (string, error) {
		var out strings.Builder
		c := config{root: root, subjects: []subject{{dir: "p"}}, size: 100, seeds: 1, list: true, since: since}
		err := run(t.Context(), c, &out)
		return out.String(), err
	}

	write("p/edited.go", "a b c deleted d e")
	write("p/old.go", "f g h")
	runGit("add .")
	runGit("commit -m first")
	out, err := list("HEAD")
	require.NoError(t, err)
	require.Equal(t, "no line that has changed since HEAD has a mutant\n", out)

	write("p/edited.go", "a committed c d e")
	runGit("mv module/p/old.go module/p/renamed.go")
	runGit("commit -am second")
	write("p/edited.go", "a committed c d one two e")
	write("p/new.go", "untracked")
	out, err = list("HEAD~")
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"-committed", "-one", "-two", "-untracked"},
		regexp.MustCompile(`(?m)^-\w+`).FindAllString(out, -1))

	_, err = list("no-such-commit")
	require.ErrorContains(t, err, "no-such-commit")
}
