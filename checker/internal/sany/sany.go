// Package sany asks SANY, the parser of TLC, which definitions a user has written. Package property
// finds those definitions with a parser of its own, and if it missed one, a property would go
// unchecked.
//
// The Java class Definitions asks SANY, which takes up to a CPU second. SANY's own export to XML
// would not do, because XML forbids characters that a module may have, such as a form feed.
package sany

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlamodule"
)

// class is compiled from Definitions.java, by the tests of package tlc.
//
//go:embed Definitions.class
var class []byte

// rejected matches SANY's report of a mistake in a module.
var rejected = regexp.MustCompile(`(?m)^(\*\*\* (Errors|Abort)|\*\*\*Parse Error|Fatal errors|Lexical error)`)

// Find is like [property.Find], but has SANY confirm the result, and prints the warnings on the
// standard error. It calls tools, which locates Java and TLC, only if the user has added a
// definition.
func Find(ctx context.Context, dir, module string, tools func() (java, jar string, err error)) (property.Set, error) {
	s, err := property.Find(dir, module)
	if err != nil || s.Root == "" { // There is nothing to confirm.
		return s, err
	}
	java, jar, err := tools()
	if err != nil {
		return s, err
	}
	fmt.Fprint(os.Stderr, s.Warnings)
	err = confirm(ctx, java, jar, &s)
	return s, err
}

// confirm passes SANY's list of definitions to [property.Set.Confirm]. If SANY rejects a module,
// confirm only notes that, because TLC will report the mistake with its place.
func confirm(ctx context.Context, java, jar string, s *property.Set) error {
	dir, err := os.MkdirTemp("", "sany-") // SANY unpacks the standard modules under fixed names.
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, "Definitions.class"), class, 0o644); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xss64m",
		"-XX:+DisplayVMOutputToStderr", "-Djava.io.tmpdir="+dir, "-cp", "."+string(os.PathListSeparator)+jar,
		"Definitions", filepath.Base(s.Root))
	cmd.Args = append(cmd.Args, filepath.SplitList(tlamodule.LinkLibrary(s.Library(s.Dir), dir))...)
	var messages bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "LC_ALL=C.UTF-8"), &messages
	text, err := cmd.Output()
	if s.Rejected = rejected.Match(messages.Bytes()); s.Rejected || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("TLC cannot list the definitions in %s, because Java has failed: %w%s", s.Root, err,
			reason(messages.String()+"\n"+string(text)))
	}
	list, err := definitions(text)
	if err != nil {
		return fmt.Errorf("%s: TLC cannot list the definitions, so a property might be overlooked: %w%s", s.Root, err,
			reason(messages.String()))
	}
	return s.Confirm(list)
}

// reason returns the beginning of Java's output, without stack traces, as the end of a one-line
// error.
func reason(output string) string {
	const maxLines, maxWidth = 6, 200
	var parts []string
	for line := range strings.Lines(output) {
		isStackFrame := strings.HasPrefix(line, "\t")
		line = strings.TrimSpace(line)
		if line != "" && !isStackFrame && len(parts) < maxLines {
			parts = append(parts, fmt.Sprintf("; %.*s", maxWidth, line))
		}
	}
	return strings.Join(parts, "")
}

// definitions parses the output of the class Definitions.
func definitions(text []byte) (list []property.Definition, err error) {
	for line := range strings.Lines(string(text)) {
		line, isDefinition := strings.CutPrefix(line, "definition ")
		if !isDefinition {
			continue // The user's options can make Java log to the standard output.
		}
		var d property.Definition
		if _, err := fmt.Sscanf(line, "%d %d %s %s\n", &d.Line, &d.Level, &d.Name, &d.Module); err != nil {
			return nil, fmt.Errorf("unexpected output %.60q", line)
		}
		list = append(list, d)
	}
	if list == nil { // Find asks only about modules that have a definition.
		return nil, errors.New("the list is empty")
	}
	return list, nil
}
