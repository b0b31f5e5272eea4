// Package sany asks SANY, the parser of TLC, which definitions a user has written. The answer
// guards against a mistake of package property, which would leave a property unchecked.
//
// The package uses SANY's export to XML, which every jar of TLC has. That takes a CPU second.
package sany

import (
	"bytes"
	"context"
	"encoding/xml"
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

// An export is the part of SANY's XML that lists definitions. The entries include the definitions
// within a LET or a proof. A module lists only those at its top level, including inherited ones.
type export struct {
	Root    string `xml:"RootModule"`
	Entries []struct {
		UID        int
		ModuleName string `xml:"ModuleNode>uniquename"`
		TopLevel   []int  `xml:"ModuleNode>UserDefinedOpKindRef>UID"`
		Name       string `xml:"UserDefinedOpKind>uniquename"`
		Arity      int    `xml:"UserDefinedOpKind>arity"`
		Level      int    `xml:"UserDefinedOpKind>level"`
		Module     string `xml:"UserDefinedOpKind>location>filename"`
		Line       int    `xml:"UserDefinedOpKind>location>line>begin"`
	} `xml:"context>entry"`
}

// rejected matches SANY's report of a mistake in a module.
var rejected = regexp.MustCompile(`(?m)^(\*\*\* (Errors|Abort)|\*\*\*Parse Error|Fatal errors|Lexical error)`)

// Find is like [property.Find], but has SANY confirm the result, and prints the warnings on the
// standard error. Only if the user has added a definition, it calls tools to locate Java and TLC.
func Find(ctx context.Context, dir, module string, tools func() (java, jar string, err error)) (property.Set, error) {
	s, err := property.Find(dir, module)
	if err != nil || s.Root == "" {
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
	cmd := exec.CommandContext(ctx, java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xss64m",
		"-XX:+DisplayVMOutputToStderr", "-Djava.io.tmpdir="+dir, "-cp", jar, "tla2sany.xml.XMLExporter", "-o")
	for _, library := range filepath.SplitList(tlamodule.LinkLibrary(s.Library(s.Dir), dir)) {
		cmd.Args = append(cmd.Args, "-I", library)
	}
	cmd.Args = append(cmd.Args, filepath.Base(s.Root))
	var messages bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "LC_ALL=C.UTF-8"), &messages
	text, err := cmd.Output()
	if s.Rejected = rejected.Match(messages.Bytes()) || rejected.Match(text); s.Rejected || ctx.Err() != nil {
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

// reason returns the beginning of Java's output, without stack traces, as the end of a one-line error.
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

// escaped matches a character that SANY writes as a number. XML forbids some, such as the "\f" of TLA+.
var escaped = regexp.MustCompile(`&#\w+;`)

// definitions returns the definitions without parameters that are visible in the exported module.
func definitions(text []byte) (list []property.Definition, err error) {
	var e export
	if err := xml.Unmarshal(escaped.ReplaceAll(text, nil), &e); err != nil {
		return nil, err
	}
	topLevel := map[int]bool{}
	for _, entry := range e.Entries {
		for _, id := range entry.TopLevel {
			topLevel[id] = topLevel[id] || entry.ModuleName == e.Root
		}
	}
	for _, d := range e.Entries {
		if topLevel[d.UID] && d.Arity == 0 {
			list = append(list, property.Definition{Module: d.Module, Name: d.Name, Line: d.Line, Level: d.Level})
		}
	}
	if list == nil { // Find asks only about modules that have a definition.
		return nil, errors.New("the export has an unknown format")
	}
	return list, nil
}
