package coreproof

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/install"
	"multipaxos/internal/text/abbrev"
)

// This file runs z3, for the proof of the core and for that of the code.

// A Z3 is a working installation of the solver.
type Z3 struct{ Path, Version string }

// FindZ3 locates z3, and installs it if that is possible. The error is a
// *[install.MissingToolError], or that of ctx.
func FindZ3(ctx context.Context, machine install.Machine) (Z3, error) {
	path, err := machine.Command(ctx, "z3", "z3", "z3 4.8.12 or newer")
	if err != nil {
		return Z3{}, err
	}
	out, err := exec.CommandContext(ctx, path, "--version").CombinedOutput()
	if ctx.Err() != nil {
		return Z3{}, context.Cause(ctx)
	}

	words := strings.Fields(string(out)) // Z3 version 4.8.12 - 64 bit
	if err != nil || len(words) < 3 || words[0] != "Z3" || words[1] != "version" {
		hint := "--version: " + unexpected(childproc.LastLine(out), err)
		return Z3{}, &install.MissingToolError{Tool: path, Hint: hint}
	}
	return Z3{path, words[2]}, nil
}

// mallocTunables make glibc ask for huge pages, and keep what z3 frees. That saves a fifth of a
// short run.
const mallocTunables = "GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1000:" +
	"glibc.malloc.mmap_threshold=0x2000000:glibc.malloc.trim_threshold=0x10000000"

// outputLimit exceeds the size of any answer.
const outputLimit = 16 << 20

// A Query describes one process of z3.
type Query struct {
	Args   []string
	Input  string                 // the standard input
	Stderr bool                   // the standard error is part of the output
	Stop   func(line string) bool // if set, z3 is ended after the first line for which it is true
}

// Run returns the lines that z3 prints for a query, even if z3 then fails. It is an error if z3
// prints more than any answer needs, but not if Query.Stop ends it.
func (z Z3) Run(ctx context.Context, q Query) (string, error) {
	cmd := exec.CommandContext(ctx, z.Path, q.Args...)
	cmd.Env = append([]string{mallocTunables}, os.Environ()...) // The user's own tunables win.
	cmd.Stdin = strings.NewReader(q.Input)
	cmd.WaitDelay = time.Second
	childproc.EndWithParent(cmd)
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	if q.Stderr {
		cmd.Stderr = cmd.Stdout
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	// If Path is a script, its children may keep the pipe open after it has been killed.
	defer context.AfterFunc(ctx, func() { _ = pipe.Close() })()

	out, stopped, readErr := readLines(pipe, q.Stop)
	if stopped || readErr != nil {
		_ = cmd.Process.Kill() // It may have exited.
	}
	err = cmd.Wait()
	if stopped {
		return out, nil
	}
	// A z3 that has exited by itself must not hide that its output is incomplete.
	if readErr != nil && cmd.ProcessState.Exited() {
		return out, readErr
	}
	return out, err
}

// readLines reads up to the end, or up to and including the first line for which stop is true.
func readLines(r io.Reader, stop func(line string) bool) (text string, stopped bool, err error) {
	var out strings.Builder
	scanner := bufio.NewScanner(r)
	scanner.Buffer(nil, outputLimit)
	for scanner.Scan() {
		line := scanner.Text()
		if out.Len()+len(line) >= outputLimit {
			return "", false, errors.New("too much output")
		}
		out.WriteString(line + "\n")
		if stop != nil && stop(line) {
			return out.String(), true, nil
		}
	}
	if err := scanner.Err(); err != nil {
		return "", false, err
	}
	return out.String(), false, nil
}

// unexpected describes what z3 printed and, if it failed, how it exited.
func unexpected(out string, err error) string {
	text := fmt.Sprintf("unexpected output %q", abbrev.Truncate(strings.Join(strings.Fields(out), " "), 200))
	if err != nil {
		text += fmt.Sprintf(" (%v)", err)
	}
	return text
}
