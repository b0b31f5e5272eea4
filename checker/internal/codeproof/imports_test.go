package codeproof

import (
	"bytes"
	"go/token"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/internal/testutil/testenv"
)

func TestServerImportsTheProtocolsSource(t *testing.T) {
	broken := map[string]string{Protocol + "/doc.go": "package paxos\nvar _ = gone"}
	_, err := readProject(testenv.Root(), Server[0], broken)
	require.ErrorContains(t, err, "impl/paxos/doc.go:2:9: undefined: gone")
}

// Package wire refers to the compiled protocol, whose types differ from those of the source.
func TestImportsOfTheModuleShareOneProtocol(t *testing.T) {
	const protocol = "multipaxos/" + Protocol
	p := &program{fset: token.NewFileSet()}
	from, err := p.importerWithProtocol([]string{protocol, "multipaxos/impl/wire"}, nil)
	require.NoError(t, err)
	paxos, err := from.Import(protocol)
	require.NoError(t, err)
	wire, err := from.Import("multipaxos/impl/wire")
	require.NoError(t, err)
	require.True(t, slices.Contains(wire.Imports(), paxos))
}

// A later Go lets a literal name the field of an embedded struct, which the executor would drop.
func TestLaterLanguageIsRefused(t *testing.T) {
	_, err := loadSmall(t, "type outer struct{ pair }\nvar _ = outer{x: 1}", "", "")
	require.ErrorContains(t, err, "code.go:")
	require.ErrorContains(t, err, "the prover reads the code as Go 1.26, because")
}

// A script stands in for the go command, and returns a package in a later format.
func TestUnusableGoCommand(t *testing.T) {
	exports, err := exportFiles([]string{"cmp"})
	require.NoError(t, err)
	compiled, err := os.ReadFile(exports["cmp"])
	require.NoError(t, err)
	_, data, found := bytes.Cut(compiled, []byte("\n$$B\nu"))
	require.True(t, found)
	data[0] = 99 // the version of the format

	dir := t.TempDir()
	t.Setenv("PATH", dir)
	archive := filepath.Join(dir, "later.a")
	require.NoError(t, os.WriteFile(archive, compiled, 0o644))
	goCommand := func(version string) string {
		return `if [ "$1" = env ]; then echo '` + version + `'; else echo 'later ` + archive + `'; fi`
	}
	for script, want := range map[string]string{
		goCommand("go1.999.0"):             "cannot read the packages that go1.999.0 compiles; rebuild it",
		goCommand(runtime.Version()):       "cannot read the compiled package later: ",
		"echo 'go: no go.mod' >&2; exit 1": "go list: go: no go.mod",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "go"), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
		_, err := load(map[string]string{"code.go": "package main\nimport _ \"later\""}, nil, &coreproof.Source{})
		require.ErrorContains(t, err, want)
		delete(knownExports.files, "later")
	}
}
