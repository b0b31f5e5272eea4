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

	cargo = optionalProgram("cargo")
	cvc5  = optionalProgram("cvc5")

	lastRelease = &tool{find: func(ctx context.Context) error {
		commit := cmp.Or(os.Getenv("BASE"), "ad86d73")
		if exec.CommandContext(ctx, "git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
			return fmt.Errorf("release %s is not in this clone: run git fetch --unshallow", commit)
		}
		return nil
	}}
)
