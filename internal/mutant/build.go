package mutant

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"multipaxos/internal/mutant/overlay"
)

// None is the ID that makes a [Binary] run the unmodified code.
const None = "none"

// A Target is a program or test binary to compile with mutants.
type Target struct {
	Root    string // module root
	Dir     string // directory for binaries and edited copies
	Package string // such as "./impl/member/fullsim"
	Test    bool   // compile the package's tests

	Flags []string // further flags of go build
	Env   []string // further variables of its environment, as NAME=VALUE
}

// Build compiles the target with one mutant to the file output.
func (t Target) Build(ctx context.Context, m Mutant, output string) error {
	edited, err := m.Apply(t.Root)
	if err != nil {
		return err
	}
	return t.compile(ctx, m.ID, m.Path, edited, output)
}

func (t Target) compile(ctx context.Context, id, description string, edited map[string]string, output string) error {
	overlayFile, err := overlay.Write(t.Root, t.Dir, id, edited)
	if err != nil {
		return err
	}
	args := []string{"build"}
	if t.Test {
		args = []string{"test", "-c", "-vet=off"}
	}
	args = append(args, t.Flags...)
	args = append(args, "-ldflags=-s -w", "-overlay", overlayFile, "-o", output, t.Package)
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = t.Root
	cmd.Env = append(cmd.Environ(), t.Env...)
	log, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); exited && ctx.Err() == nil {
		return fmt.Errorf("%s does not compile: %w\n%s", description, err, bytes.TrimSpace(log))
	} else if err != nil {
		return fmt.Errorf("compiling %s: %w", description, cmp.Or(ctx.Err(), err))
	}
	return nil
}

// A Binary runs a target with any one of a set of mutants. All mutants that change only function
// bodies share one executable, in which an environment variable selects one (see [overlay.Merge]).
type Binary struct {
	Path   string   // the shared executable
	Merged []string // IDs of the mutants in it

	target  Target
	mutants []Mutant
	builds  sync.Map // builds maps each unmerged ID to a func() error that compiles it once.
}

// BuildAll compiles the shared executable for a set of mutants.
func (t Target) BuildAll(ctx context.Context, mutants []Mutant) (*Binary, error) {
	b := &Binary{Path: filepath.Join(t.Dir, "merged"), target: t, mutants: mutants}
	edited, err := b.merge()
	if err != nil {
		return nil, err
	}
	return b, t.compile(ctx, "merged", "the merged set of mutants", edited, b.Path)
}

// Command returns a command that runs the target with the given mutant, or with [None]. Unmerged
// mutants are compiled on first use. Command is safe for concurrent use.
func (b *Binary) Command(ctx context.Context, id string, args ...string) (*exec.Cmd, error) {
	executable := b.Path
	if id != None && !slices.Contains(b.Merged, id) {
		i := slices.IndexFunc(b.mutants, func(m Mutant) bool { return m.ID == id })
		if i < 0 {
			return nil, fmt.Errorf("unknown mutant %q", id)
		}
		executable = filepath.Join(b.target.Dir, id)
		build, _ := b.builds.LoadOrStore(id, sync.OnceValue(func() error {
			return b.target.Build(ctx, b.mutants[i], executable)
		}))
		if err := build.(func() error)(); err != nil {
			return nil, err
		}
	}
	if b.target.Test {
		// Tests are short by default, and would then miss rare bugs.
		args = append([]string{"-test.short=false"}, args...)
	}
	cmd := exec.CommandContext(ctx, executable, args...)
	cmd.Env = append(os.Environ(), overlay.Switch+"="+id)
	return cmd, nil
}

// merge fills in b.Merged, and returns the files of the shared executable that differ from the
// source tree.
func (b *Binary) merge() (map[string]string, error) {
	variants := map[string]map[string]string{} // by file and mutant
	for _, m := range b.mutants {
		edited, err := m.Apply(b.target.Root)
		if err == nil {
			err = b.checkMergeable(m.ID, edited)
		}
		if errors.Is(err, overlay.ErrMore) {
			continue
		}
		if err != nil {
			return nil, err
		}
		b.Merged = append(b.Merged, m.ID)
		for file, text := range edited {
			if variants[file] == nil {
				variants[file] = map[string]string{}
			}
			variants[file][m.ID] = text
		}
	}
	merged := map[string]string{}
	for _, file := range slices.Sorted(maps.Keys(variants)) {
		text, err := b.mergeFile(file, variants[file])
		if err != nil {
			return nil, err
		}
		clause, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly)
		if err != nil {
			return nil, err
		}
		merged[file] = text
		merged[path.Dir(file)+"/mutant_switch.go"] = overlay.SwitchFile(clause.Name.Name,
			append([]string{None}, b.Merged...))
	}
	return merged, nil
}

// checkMergeable returns [overlay.ErrMore] if a mutant needs an executable of its own.
func (b *Binary) checkMergeable(id string, edited map[string]string) error {
	for file, text := range edited {
		if path.Ext(file) != ".go" {
			return overlay.ErrMore
		}
		if _, err := b.mergeFile(file, map[string]string{id: text}); err != nil {
			return err
		}
	}
	return nil
}

func (b *Binary) mergeFile(file string, variants map[string]string) (string, error) {
	text, err := readSource(b.target.Root, file)
	if err != nil {
		return "", err
	}
	return overlay.Merge(file, text, variants)
}
