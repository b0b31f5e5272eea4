package evaluator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/internal/system/bounded"
)

// TLC says only that a property is false in a counterexample. This file runs a Java program that
// also finds out why: the witnesses, which are the values of the quantified variables for which the
// formula fails, and the values of the formula's parts.

// witnessLimit ends an evaluation that takes far longer than the usual second.
const witnessLimit = 3 * time.Minute

// Witnesses returns the witnesses and the values that make a property false in the last step of a
// counterexample, as lines. It returns none unless the property is one of a state or of a step.
func Witnesses(ctx context.Context, step tlc.LastStep) ([]string, error) {
	toolbox, err := findPinned(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "witness-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := errors.Join(writeClasses(dir),
		os.WriteFile(filepath.Join(dir, tlc.LastStepModule+".tla"), []byte(step.Module), 0o644),
		os.WriteFile(filepath.Join(dir, tlc.LastStepModule+".cfg"), []byte(step.Config), 0o644)); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, witnessLimit)
	defer cancel()
	cmd := javaCommand(ctx, toolbox, dir, step.SearchPath, "-XX:TieredStopAtLevel=1", "tlc2.tool.impl.Witness",
		tlc.LastStepModule, step.Property, property.Prefix+step.Property)
	stderr := &bounded.Tail{Limit: 4 << 10}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("TLC's evaluator has stopped: %w: %s", err, exception.FindString(stderr.String()))
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
