package main

import (
	"cmp"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/mutant/overlay"
)

// This file rewrites the source so that package toggle selects a mutant at run time. Unlike a
// mutated copy of a function, a toggle adds no stack frame around the code. That matters because
// the simulator tells file operations apart by their callers.

const togglePackage = "multipaxos/internal/mutant/toggle"

// A wrapping is the text around a node that makes a mutant optional. In it, @ stands for the ID.
type wrapping struct {
	before, after string
	start, end    int // the offsets of the node

	// The operator of a comparison becomes a comma.
	operator string
	at       int
}

var (
	toggleDrop     = wrapping{before: "if !mutantToggle.On(@) { ", after: " }"}
	toggleNegation = wrapping{before: "(bool(", after: ") != mutantToggle.On(@))"}
	toggleTrue     = wrapping{before: "(", after: " || mutantToggle.On(@))"}
	toggleFalse    = wrapping{before: "(", after: " && !mutantToggle.On(@))"}
)

// toggleBoundary returns the wrapping of a comparison whose operator is at an offset.
func toggleBoundary(operator token.Token, at int) wrapping {
	tie := 1 // with the mutant, equal operands count as a > b
	if operator == token.LSS || operator == token.GEQ {
		tie = -1
	}
	return wrapping{before: fmt.Sprintf("(mutantToggle.Compare(@, %d, ", tie), after: fmt.Sprintf(") %v 0)", operator),
		operator: operator.String(), at: at}
}

// writeOverlay writes the files with toggles into dir, and returns the argument of go's -overlay.
func writeOverlay(root, dir string, mutations []mutation) (string, error) {
	files, err := withToggles(root, mutations)
	if err != nil {
		return "", err
	}
	return overlay.Write(root, dir, "toggled", files)
}

// withToggles returns the files that have mutants, by path, with a toggle for each.
func withToggles(root string, mutations []mutation) (map[string]string, error) {
	byFile := map[string][]mutation{}
	for _, m := range mutations {
		byFile[m.file] = append(byFile[m.file], m)
	}

	files := map[string]string{}
	for name, inFile := range byFile {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		if files[name], err = addToggles(name, string(text), inFile); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// An edit replaces some bytes at an offset. Edits at one offset are ordered by rank.
type edit struct {
	at, rank, length int
	text             string
}

// addToggles returns the text of a file with toggles. All lines keep their numbers.
func addToggles(name, text string, mutations []mutation) (string, error) {
	clause, err := parser.ParseFile(token.NewFileSet(), name, text, parser.PackageClauseOnly)
	if err != nil {
		return "", err
	}
	afterClause := int(clause.Name.End() - clause.FileStart)
	edits := []edit{{at: afterClause, text: fmt.Sprintf("; import mutantToggle %q", togglePackage)}}

	// Nodes nest, so an outer toggle opens first and closes last. A comparison that is also a
	// negated condition or a dropped clause is the inner one.
	outerFirst := slices.SortedFunc(slices.Values(mutations), func(a, b mutation) int {
		return cmp.Or(cmp.Compare(b.wrapping.end-b.wrapping.start, a.wrapping.end-a.wrapping.start),
			cmp.Compare(a.wrapping.operator, b.wrapping.operator))
	})
	for i, m := range outerFirst {
		t, id := m.wrapping, fmt.Sprintf("%q", m.ID)
		edits = append(edits,
			edit{at: t.start, rank: i + 1, text: strings.ReplaceAll(t.before, "@", id)},
			edit{at: t.end, rank: -i - 1, text: strings.ReplaceAll(t.after, "@", id)})
		if t.operator != "" {
			edits = append(edits, edit{at: t.at, length: len(t.operator), text: ","})
		}
	}
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.rank, b.rank)) })

	var edited strings.Builder
	copied := 0
	for _, e := range edits {
		edited.WriteString(text[copied:e.at])
		edited.WriteString(e.text)
		copied = e.at + e.length
	}
	return edited.String() + text[copied:], nil
}
