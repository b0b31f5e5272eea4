package counterexample

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/tlc"
)

// Report returns what follows the drawing of a counterexample: the values that violate its
// property, and how to replay it. It returns "" unless specDir has the protocol's specification.
func Report(ctx context.Context, specDir, outDir string, c tlc.Check) string {
	if _, err := os.Stat(filepath.Join(specDir, "MultiPaxos.tla")); err != nil && !hasRoles(c) {
		return ""
	}
	return describeValues(ctx, specDir, c) + save(specDir, outDir, c)
}

// describeValues returns the witnesses and the values that violate the property in the last step.
func describeValues(ctx context.Context, specDir string, c tlc.Check) string {
	r := c.Result
	if r.Verdict != tlc.InvariantViolated && r.Verdict != tlc.PropertyViolated || r.BackTo > 0 || r.Stutters {
		return "" // No single step is to blame.
	}
	var lines []string
	step, err := c.LastStep(specDir)
	if err == nil {
		lines, err = evaluator.Witnesses(ctx, step)
	}
	switch {
	case err != nil:
		return fmt.Sprintf("cannot show the values that violate %s: %v\n", r.Property, err)
	case len(lines) == 0:
		return ""
	}
	return fmt.Sprintf("the last step violates %s, with\n  %s\n", r.Property, strings.Join(lines, "\n  "))
}
