package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"multipaxos/checker/host"
	"multipaxos/checker/tlc"
	"multipaxos/internal/system/netns"
	smt "multipaxos/internal/verify/z3"
)

// A tool is a prerequisite of some parts.
type tool struct {
	find func(context.Context) error // installs the tool where that is possible

	// If an optional tool is missing, its parts are skipped. In CI, no tool is optional.
	optional bool
}

func optionalProgram(name string) *tool {
	return &tool{optional: true, find: func(context.Context) error {
		_, err := exec.LookPath(name)
		return err
	}}
}

// findOrInstallInCI looks for a program whose Debian package has the same name. Such a package is
// too large to install on a developer's machine without asking.
func findOrInstallInCI(ctx context.Context, name, what string) error {
	if os.Getenv("CI") != "" {
		_, err := host.ThisMachine("check", os.Stderr).Command(ctx, name, name, what)
		return err
	}
	if _, err := exec.LookPath(name); err != nil {
		return fmt.Errorf("%s not found: install %s and put it on PATH", name, what)
	}
	return nil
}

var (
	java = &tool{find: func(ctx context.Context) error {
		_, err := tlc.Find(ctx, os.Stderr)
		return err
	}}

	z3 = &tool{find: func(ctx context.Context) error {
		_, _, err := smt.Find(ctx, host.ThisMachine("check", os.Stderr))
		return err
	}}

	python = &tool{optional: true, find: func(ctx context.Context) error {
		if exec.CommandContext(ctx, "python3", "-c", "import ensurepip").Run() != nil {
			return errors.New("python3 with its venv module not found")
		}
		return nil
	}}

	chromium = &tool{optional: true, find: func(ctx context.Context) error {
		return findOrInstallInCI(ctx, "chromium", "Chromium")
	}}

	node = &tool{optional: true, find: func(ctx context.Context) error {
		if err := findOrInstallInCI(ctx, "npm", "Node.js 20 or newer, with npm"); err != nil {
			return err
		}
		const failIfOld = "process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)"
		if exec.CommandContext(ctx, "node", "-e", failIfOld).Run() != nil {
			return errors.New("node is older than version 20: install a newer Node.js and put it on PATH")
		}
		return nil
	}}

	cargo = optionalProgram("cargo")
	cvc5  = optionalProgram("cvc5")

	namespaces = &tool{optional: true, find: netns.Available}

	lastRelease = &tool{find: func(ctx context.Context) error {
		commit := cmp.Or(os.Getenv("BASE"), "efd68b9")
		if exec.CommandContext(ctx, "git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
			return fmt.Errorf("release %s is not in this clone: run git fetch --unshallow", commit)
		}
		return nil
	}}
)
