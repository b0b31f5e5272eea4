package codeproof

import (
	"cmp"
	"context"
	"fmt"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/checker/proof"
)

// Options configure Check.
type Options struct {
	Root    string        // Root is the root of the project.
	Only    []string      // Only selects theorems by name.
	Keep    string        // Keep, if set, is a directory in which the SMT-LIB files are left.
	Timeout time.Duration // Timeout ends a solver that hangs. The default is proof.DefaultTimeout.

	edited map[string]string // replaces the text of files, by their path below Root
}

// resourceLimit bounds the work of z3 on one obligation, independently of the machine's load.
const resourceLimit = 3_000_000

// Check proves the theorems, and writes a line for each. It stops at the first that fails.
func Check(ctx context.Context, w io.Writer, o Options) proof.Outcome {
	outcome, err := check(ctx, w, o)
	if err != nil {
		_, _ = fmt.Fprintf(w, "error: %v\n", err)
		return proof.BadInput
	}
	return outcome
}

func check(ctx context.Context, w io.Writer, o Options) (proof.Outcome, error) {
	p, err := Load(o.Root, o.edited)
	if err != nil {
		return proof.BadInput, err
	}
	z3, err := findSolver(ctx, w)
	if err != nil {
		return proof.BadInput, err
	}
	z3.timeout = cmp.Or(o.Timeout, z3.timeout)
	theorems := o.Only
	if len(theorems) == 0 {
		theorems = p.Theorems()
	}
	for _, theorem := range theorems {
		list, err := p.Obligations(theorem, map[token.Pos]bool{})
		if err != nil {
			return proof.BadInput, err
		}
		list = slices.DeleteFunc(list, func(o Obligation) bool { return o.Kind != Holds })
		script := Text(resourceLimit, list...)
		if o.Keep != "" {
			if err := os.MkdirAll(o.Keep, 0o755); err != nil {
				return proof.BadInput, err
			}
			if err := os.WriteFile(filepath.Join(o.Keep, "code-"+theorem+".smt2"), []byte(script), 0o644); err != nil {
				return proof.BadInput, err
			}
		}
		answers, err := z3.answers(ctx, script, len(list), proof.Unsat)
		if err != nil {
			return proof.BadInput, err
		}
		if i := len(answers) - 1; answers[i] != proof.Unsat {
			_, _ = fmt.Fprintf(w, "FAIL %v: got %s, want unsat\n", list[i], answers[i])
			if answers[i] == proof.Sat {
				return proof.Violation, nil
			}
			return proof.BadInput, nil
		}
		_, _ = fmt.Fprintf(w, "%-26s %4d obligations proved\n", theorem, len(list))
	}
	return proof.OK, nil
}
