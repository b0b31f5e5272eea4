package codeproof

import (
	"bytes"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"go/version"
	"io"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"

	"multipaxos/internal/system/childproc"
)

// This file reads the types of imported packages. The go command on the PATH compiles them, and may
// be newer than the one that built the prover.

// importerWithProtocol is like newImporter, but takes the protocol's types from its source. Whoever
// runs the proof has usually just edited that, and would wait for the compiler.
func (p *program) importerWithProtocol(imports []string, source map[string]string) (types.Importer, error) {
	isProtocol := func(path string) bool { return strings.HasSuffix(path, "/"+Protocol) }
	i := slices.IndexFunc(imports, isProtocol)
	if i < 0 {
		return newImporter(imports)
	}

	files, indirect := p.parse(source)
	others := slices.DeleteFunc(slices.Concat(imports, indirect), isProtocol)
	module := strings.TrimSuffix(imports[i], Protocol)
	if slices.ContainsFunc(others, func(path string) bool { return strings.HasPrefix(path, module) }) {
		return newImporter(imports) // That package may refer to the compiled protocol.
	}
	compiled, err := newImporter(others)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: compiled}
	protocol, err := config.Check(imports[i], p.fset, files, nil)
	return protocolImporter{compiled, protocol}, err
}

type protocolImporter struct {
	compiled types.Importer
	protocol *types.Package
}

func (i protocolImporter) Import(path string) (*types.Package, error) {
	if path == i.protocol.Path() {
		return i.protocol, nil
	}
	return i.compiled.Import(path)
}

// newImporter returns an importer that has read the given packages.
func newImporter(imports []string) (types.Importer, error) {
	exports, err := exportFiles(imports)
	if err != nil {
		return nil, err
	}

	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	from := importer.ForCompiler(token.NewFileSet(), "gc", open)
	for _, path := range imports {
		if err := tryImport(from, path); err != nil {
			return nil, importError(path, err)
		}
	}
	return from, nil
}

// tryImport reads a package. The standard importer panics if a later compiler has written it.
func tryImport(from types.Importer, path string) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("%v", reason)
		}
	}()
	_, err = from.Import(path)
	return err
}

// importError blames the version of the go command if that is newer than the prover's.
func importError(path string, cause error) error {
	installed, err := runGo("env", "GOVERSION")
	installed = strings.TrimSpace(installed)
	if err == nil && version.Compare(installed, runtime.Version()) > 0 {
		return fmt.Errorf("this program was built with %s, and cannot read the packages that %s compiles; "+
			"rebuild it with make build", runtime.Version(), installed)
	}
	return fmt.Errorf("cannot read the compiled package %s: %w", path, cause)
}

// knownExports caches the result of exportFiles.
var knownExports = struct {
	sync.Mutex
	files map[string]string
}{files: map[string]string{}}

// exportFiles returns the files in which the compiler describes packages, by import path.
func exportFiles(imports []string) (map[string]string, error) {
	knownExports.Lock()
	defer knownExports.Unlock()
	if slices.ContainsFunc(imports, func(path string) bool { return knownExports.files[path] == "" }) {
		args := append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, imports...)
		out, err := runGo(args...)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(out) {
			path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
			knownExports.files[path] = file
		}
	}
	return maps.Clone(knownExports.files), nil
}

// runGo returns the output of the go command.
func runGo(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	switch {
	case err == nil:
		return string(out), nil
	case stderr.Len() > 0:
		return "", fmt.Errorf("go %s: %s", args[0], childproc.LastLine(stderr.Bytes()))
	}
	return "", fmt.Errorf("the proof of the code needs the go command: go %s: %w", args[0], err)
}
