package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/mutant"
)

// A bug is a known bug that the reader can switch on.
type bug struct {
	ID     string `json:"id"`
	Title  string `json:"title"`
	Source string `json:"source"`
	Hunks  []hunk `json:"hunks"`
}

type hunk struct {
	File string   `json:"file"`
	Old  []string `json:"old"`
	New  []string `json:"new"`
}

// compile builds the checkout's protocol, with all bugs that can share one program, as WebAssembly.
//
// A reader's edit of a handler takes precedence over the bugs: those that no longer apply are left
// out, and all of them if they no longer compile.
func compile(ctx context.Context, root string, log io.Writer) (module []byte, bugs []bug, err error) {
	mutants, err := mutant.Load(os.DirFS(root), bugDir)
	if err != nil {
		return nil, nil, err
	}
	taught, err := mutant.Load(os.DirFS(root), lessonDir)
	if err != nil {
		return nil, nil, err
	}
	mutants = append(mutants, taught...)

	var stale []string
	mutants = slices.DeleteFunc(mutants, func(m mutant.Mutant) bool {
		_, err := m.Apply(root)
		if err != nil {
			stale = append(stale, m.ID)
		}
		return err != nil
	})
	if len(stale) > 0 {
		fmt.Fprintf(log, "bugs left out, because they do not apply to the edited source: %s\n",
			strings.Join(stale, " "))
	}

	dir, err := os.MkdirTemp("", "playground")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)

	// No other build leaves packages for WebAssembly in the cache, so the first one compiles even
	// the standard library. Debugging information and the compiler's own garbage collection would
	// take much of that time.
	target := mutant.Target{Root: root, Dir: dir, Package: "./checker/playground/wasm",
		Flags: []string{"-gcflags=all=-dwarf=false"},
		Env:   []string{"GOOS=js", "GOARCH=wasm", "GOGC=" + cmp.Or(os.Getenv("GOGC"), "400")},
	}
	binary, err := target.BuildAll(ctx, mutants)
	if err != nil {
		if binary, err = target.BuildAll(ctx, nil); err != nil {
			return nil, nil, err
		}
		fmt.Fprintln(log, "the bugs do not compile with the edited source, and are left out")
	}

	for _, m := range mutants {
		if !slices.Contains(binary.Merged, m.ID) {
			continue
		}
		b := bug{ID: m.ID, Title: m.Header["title"], Source: m.Header["source"]}
		for _, h := range m.Hunks {
			b.Hunks = append(b.Hunks, hunk{h.File, h.Old, h.New})
		}
		bugs = append(bugs, b)
	}
	module, err = os.ReadFile(binary.Path)
	return module, bugs, err
}

// readRuntime returns the script that runs Go's WebAssembly, which must be that of the compiler,
// and Go's license.
func readRuntime(ctx context.Context, root string) (script, license string, err error) {
	cmd := exec.CommandContext(ctx, "go", "env", "GOROOT")
	cmd.Dir = root
	output, err := cmd.Output()
	if err != nil {
		return "", "", fmt.Errorf("go env GOROOT: %w", err)
	}
	goroot := strings.TrimSpace(string(output))

	license = "Copyright The Go Authors. See https://go.dev/LICENSE."
	if text, err := os.ReadFile(filepath.Join(goroot, "LICENSE")); err == nil { // some packages of Go move it
		license = string(text)
	}
	text, err := os.ReadFile(filepath.Join(goroot, "lib", "wasm", "wasm_exec.js"))
	return string(text), license, err
}
