package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// buildSystem compiles a system's program, using the directory scratch.
func buildSystem(ctx context.Context, name, scratch string) (program string, err error) {
	dir, err := os.MkdirTemp(scratch, "build-")
	if err != nil {
		return "", err
	}
	system, commit, pinned := strings.Cut(name, "@")
	program = filepath.Join(dir, system)
	args := []string{"build", "-o", program}
	if pinned {
		modfile, err := checkOut(ctx, commit, dir)
		if err != nil {
			return "", err
		}
		args = append(args, "-mod=mod", "-modfile", modfile)
	}
	return program, runTool(ctx, "go", append(args, "./systems/"+system)...)
}

// checkOut extracts a commit of this repository into dir, and returns a go.mod file that uses it.
func checkOut(ctx context.Context, commit, dir string) (modfile string, err error) {
	archive, modfile := filepath.Join(dir, "source.tar"), filepath.Join(dir, "go.mod")
	for _, command := range [][]string{
		{"git", "-C", "../..", "archive", "--prefix=source/", "-o", archive, "--end-of-options", commit},
		{"tar", "-xf", archive, "-C", dir},
		{"cp", "go.mod", "go.sum", dir},
		{"go", "mod", "edit", "-replace", path.Dir("multipaxos/impl") + "=" + filepath.Join(dir, "source"), modfile},
	} {
		if err := runTool(ctx, command[0], command[1:]...); err != nil {
			return "", err
		}
	}
	return modfile, nil
}

func runTool(ctx context.Context, name string, args ...string) error {
	c := exec.CommandContext(ctx, name, args...)
	c.Stderr = os.Stderr
	if err := c.Run(); err != nil {
		return fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
	return nil
}
