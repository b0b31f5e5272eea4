package main

import (
	"bytes"
	"go/scanner"
	"go/token"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestRenameModulePath(t *testing.T) {
	r := newRenamer("old", "example.org/m")
	for _, c := range [][3]string{ // file, text, renamed text unless it stays
		{"go.mod", "module old\n", "module example.org/m\n"},
		{"go.mod", "\told v0.0.0\n", "\texample.org/m v0.0.0\n"},
		{"go.mod", "replace old => ../old\n", "replace example.org/m => ../old\n"},
		{"a.md", "-require=old@v0.0.0 -replace=old=../old",
			"-require=example.org/m@v0.0.0 -replace=example.org/m=../old"},
		{"a.md", "go get old/spec/proof", "go get example.org/m/spec/proof"},
		{"a.sh", "-gcflags='old/impl/paxos=-d'", "-gcflags='example.org/m/impl/paxos=-d'"},
		{"a.sh", "cd $SRC/old/fuzz; ls old/ x"},
		{"a.json", `{"format":"old-trace"}`},
		{"a.bin", "\x00 old/impl"},
		{"a.go", `f("old/", "\told/(a|b)", "old")`, `f("example.org/m/", "\texample.org/m/(a|b)", "old")`},
		{"a.go", `f("module old\nrequire old v0")`, `f("module example.org/m\nrequire example.org/m v0")`},
		{"a.go", "package a\n\nimport (\n\t\"fmt\"\n\t\"old/impl/bank\"\n)\n",
			"package a\n\nimport (\n\t\"example.org/m/impl/bank\"\n\t\"fmt\"\n)\n"},
	} {
		if c[2] == "" {
			c[2] = c[1]
		}
		assert.Equal(t, c[2], string(r.rename(c[0], []byte(c[1]))))
	}
}

// projectName is the original module path. A copy keeps the word where it is not the module path.
const projectName = "multipaxos"

// keptNames are the names, with NAME for projectName, that a copy keeps in any file: those of file
// formats, metrics, a media type, a key's derivation and a field of certificates.
const keptNames = `NAME[-_]|vnd\.NAME\.|NAME (accounts|administrator|application|backup|journal|replay|teller)\b`

// keptIn lists the files and directories that have further uses of projectName, with their meaning.
var keptIn = []struct{ prefix, pattern, meaning string }{
	{"internal/cmd/module/rename_test.go", `NAME`, "this test"},
	{"internal/system/toolcache/", `"NAME"`, "a cache directory"},
	{"checker/command/spec_test.go", `"NAME"`, "a cache directory"},
	{"Makefile", `GOCACHE .*/NAME$`, "a cache directory"},
	{"fuzz/internal/cmd/fuzzall/", `"fuzz/NAME/fuzz"`, "a cache directory"},
	{"internal/manual/places_test.go", `"fuzz/NAME/fuzz"`, "that directory"},
	{"Makefile", `example\.org/NAME`, "an example of a new path"},
	{"impl/httpapi/download.go", `"NAME"`, "the User-Agent"},
	{"impl/peers/", `NAME`, "a system in the benchmark"},
	{"", `\.\./NAME\b|\$SRC/NAME\b`, "the directory of a clone"},
}

// A program that compares a string with the module path would behave differently in a copy, if the
// copy kept that string. So each use of the word that a copy keeps needs a known meaning.
func TestCopyRenamesEveryUseOfTheModulePath(t *testing.T) {
	root := testenv.Root() + "/"
	old, err := readModulePath(root)
	require.NoError(t, err)
	names, err := files(root)
	require.NoError(t, err)
	require.Contains(t, names, "go.mod")

	r := newRenamer(old, "example.org/m")
	for _, name := range names {
		text, err := os.ReadFile(root + name)
		if os.IsNotExist(err) || !bytes.Contains(text, []byte(projectName)) || !isProgram(name, text) {
			continue
		}
		for _, piece := range piecesOf(name, text) {
			renamed := string(r.rename(name, []byte(piece)))
			assert.False(t, hasUnexplainedName(name, renamed), "%s: a copy keeps %s. If that is the module path, "+
				"write it with a slash, as in %q. If not, add it to keptNames or keptIn.", name, renamed, old+"/")
		}
	}
}

func TestUnexplainedNamesAreFound(t *testing.T) {
	for _, piece := range []string{`"NAME"`, `"fuzz/NAME/x"`, `"go list NAME"`, `"NAME-run NAME"`, `"^NAME\\b"`} {
		assert.True(t, hasUnexplainedName("a.go", strings.ReplaceAll(piece, "NAME", projectName)), piece)
	}
}

// isProgram reports whether a file can affect behavior, unlike prose and recorded data.
func isProgram(name string, text []byte) bool {
	switch path.Ext(name) {
	case ".go", ".mod", ".diff", ".sh", ".js", ".py", ".yml", ".yaml", ".mk", ".awk":
		return true
	}
	isScript := bytes.HasPrefix(text, []byte("#!"))
	return isScript || path.Base(name) == "Makefile" || path.Base(name) == "Dockerfile"
}

// piecesOf returns the strings of a Go file, or the lines of another, that contain projectName.
func piecesOf(name string, text []byte) (pieces []string) {
	add := func(piece string) {
		if strings.Contains(piece, projectName) {
			pieces = append(pieces, piece)
		}
	}
	if path.Ext(name) != ".go" {
		for line := range strings.SplitSeq(string(text), "\n") {
			add(line)
		}
		return pieces
	}

	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(name, -1, len(text)), text, nil, 0)
	for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
		if kind == token.STRING {
			add(literal)
		}
	}
	return pieces
}

func hasUnexplainedName(file, piece string) bool {
	if !strings.Contains(piece, projectName) {
		return false
	}
	pattern := keptNames
	for _, kept := range keptIn {
		if strings.HasPrefix(file, kept.prefix) {
			pattern += "|" + kept.pattern
		}
	}
	explained := regexp.MustCompile(strings.ReplaceAll(pattern, "NAME", projectName))
	return strings.Contains(explained.ReplaceAllString(piece, ""), projectName)
}
