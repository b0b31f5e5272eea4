package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"multipaxos/checker/tlc"
	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/install"
	"multipaxos/internal/system/netns"
)

// This file lists the programs that the parts (scripts) of make check need, such as Java and z3.
// Before any part runs, it installs what is missing where it may. A part that still lacks a tool is
// skipped or runs without it, and the summary says so.

// A tool is a prerequisite of some parts.
type tool struct {
	programs []*install.Program          // the programs to install if they are missing
	find     func(context.Context) error // checks whatever else the tool needs; may be nil

	// An optional tool is too large to install unasked, and a suite can pass without it. In CI, no
	// tool is optional.
	optional bool
}

var (
	java = &tool{programs: []*install.Program{install.Java, install.Maven}, find: func(ctx context.Context) error {
		_, err := tlc.Find(ctx, os.Stderr)
		return err
	}}

	z3 = &tool{programs: []*install.Program{install.Z3}, find: func(ctx context.Context) error {
		cmd := exec.CommandContext(ctx, "z3", "--version")
		if out, err := cmd.CombinedOutput(); err != nil {
			return &install.MissingToolError{Tool: cmd.Path, Hint: "cannot start: " +
				cmp.Or(childproc.LastLine(out), err.Error()) + "; repair this z3, or put another first on PATH"}
		}
		return nil
	}}

	python = &tool{optional: true, programs: []*install.Program{install.Python}, find: func(ctx context.Context) error {
		if exec.CommandContext(ctx, "python3", "-c", "import ensurepip").Run() != nil {
			return errors.New("python3 lacks its module venv: install it")
		}
		return nil
	}}

	node = &tool{optional: true, programs: []*install.Program{install.Node, {Name: "npm"}}}

	chromium = optionalProgram("chromium", "chromium")
	curl     = optionalProgram("curl", "curl")
	haproxy  = optionalProgram("haproxy", "haproxy")
	strace   = optionalProgram("strace", "")
	cargo    = optionalProgram("cargo", "rust")
	cvc5     = optionalProgram("cvc5", "")

	systemd = &tool{optional: true, programs: []*install.Program{{Name: "systemd-analyze", Apt: "systemd"}}}

	testTools = []*tool{java, z3, chromium, curl, systemd, haproxy, strace}

	namespaces = &tool{optional: true, find: netns.Available}

	lastRelease = &tool{find: func(ctx context.Context) error {
		commit := cmp.Or(os.Getenv("BASE"), "0b7cf3f8")
		if exec.CommandContext(ctx, "git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
			return fmt.Errorf("release %s is not in this clone: run git fetch --unshallow", commit)
		}
		return nil
	}}
)

// optionalProgram returns a program whose Debian package has the same name. formula is its name in
// Homebrew, or empty.
func optionalProgram(name, formula string) *tool {
	return &tool{optional: true, programs: []*install.Program{{Name: name, Apt: name, Brew: formula}}}
}

// check returns why the tool cannot be used, or nil.
func (t *tool) check(ctx context.Context) error {
	if missing := install.Absent(ctx, t.programs...); len(missing) > 0 {
		return fmt.Errorf("%s not found", install.List(missing))
	}
	if t.find == nil {
		return nil
	}
	return t.find(ctx)
}

func (r *runner) requires(t *tool) bool { return !t.optional || r.requireAll }

// provideTools installs what the parts require, all at once, and marks those that lack a tool. It
// returns the required programs that could not be installed.
func (r *runner) provideTools(ctx context.Context, results []result) (missing []*install.Program) {
	var tools []*tool
	for _, res := range results {
		for _, t := range slices.Concat(res.part.needs, res.part.uses) {
			if !slices.Contains(tools, t) {
				tools = append(tools, t)
			}
		}
	}
	for _, t := range tools {
		if r.requires(t) {
			missing = append(missing, install.Absent(ctx, t.programs...)...)
		}
	}
	if len(missing) > 0 && r.installer != nil {
		r.printf("check: missing tools: %s", install.List(missing))
		missing = r.installer.Provide(ctx, missing...)
	}

	for _, t := range tools {
		err := t.check(ctx)
		if err == nil {
			continue
		}
		if r.requires(t) {
			r.printf("check: %v; running everything else", err)
		}
		for i := range results {
			res := &results[i]
			// A part cannot run without a tool that it needs, but runs what it can without one that
			// it uses.
			needs, uses := slices.Contains(res.part.needs, t), slices.Contains(res.part.uses, t)
			if needs {
				res.skipped = err.Error()
			}
			if (needs || uses) && r.requires(t) {
				res.lacks = append(res.lacks, err.Error())
			}
		}
	}
	return missing
}
