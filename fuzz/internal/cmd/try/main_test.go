package main

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/textfile"
)

func TestTryNamesUnevaluatedProperties(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(root, "spec"), os.DirFS(testenv.Path("spec"))))
	t.Chdir(root)
	text, err := textfile.Read("spec/Invariants.tla")
	require.NoError(t, err)
	text = strings.Replace(text, "\n====", "\nOnlyInTLA == crashes >= 0\n====", 1)
	require.NoError(t, textfile.Write("spec/Invariants.tla", text))

	args, flags, stderr := os.Args, flag.CommandLine, os.Stderr
	defer func() { os.Args, flag.CommandLine, os.Stderr = args, flags, stderr }()
	os.Args, flag.CommandLine = []string{"try", "-limit=0", "-runs=1"}, flag.NewFlagSet("try", flag.PanicOnError)
	os.Stderr, err = os.Create("stderr")
	require.NoError(t, err)
	main()
	require.NoError(t, os.Stderr.Close())

	printed, err := textfile.Read("stderr")
	require.NoError(t, err)
	require.Contains(t, printed, "not evaluated: OnlyInTLA")
}
