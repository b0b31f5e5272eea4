// Package z3 locates the SMT solver for the proofs of the core and of the code.
package z3

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/install"
	"multipaxos/internal/text/abbrev"
)

// Find returns the path and the version of a working z3, which it installs if that is possible.
// The error is a *[install.MissingToolError], or that of ctx.
func Find(ctx context.Context, machine install.Machine) (path, version string, err error) {
	path, err = machine.Command(ctx, "z3", "z3", "z3 4.8.12 or newer")
	if err != nil {
		return "", "", err
	}
	out, err := exec.CommandContext(ctx, path, "--version").CombinedOutput()
	if ctx.Err() != nil {
		return "", "", context.Cause(ctx)
	}

	words := strings.Fields(string(out)) // Z3 version 4.8.12 - 64 bit
	if err != nil || len(words) < 3 || words[0] != "Z3" || words[1] != "version" {
		return "", "", &install.MissingToolError{Tool: path, Hint: "--version: " + Unexpected(childproc.LastLine(out), err)}
	}
	return path, words[2], nil
}

// mallocTunables make glibc ask for huge pages, and keep what z3 frees. That saves a fifth of a
// short run.
const mallocTunables = "GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1000:" +
	"glibc.malloc.mmap_threshold=0x2000000:glibc.malloc.trim_threshold=0x10000000"

// Command returns a command that runs z3. The user's own tunables replace mallocTunables.
func Command(ctx context.Context, path string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = append([]string{mallocTunables}, os.Environ()...)
	return cmd
}

// Unexpected describes what z3 printed and, if it failed, how it exited.
func Unexpected(out string, err error) string {
	text := fmt.Sprintf("unexpected output %q", abbrev.Truncate(strings.Join(strings.Fields(out), " "), 200))
	if err != nil {
		text += fmt.Sprintf(" (%v)", err)
	}
	return text
}
