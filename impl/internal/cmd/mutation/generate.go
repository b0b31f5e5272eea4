package main

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/internal/mutant"
)

// A mutation is a mechanical mutant.
type mutation struct {
	mutant.Mutant
	subject  subject
	file     string
	lines    lineRange // those of the mutated node
	wrapping wrapping
}

// generate returns all mutants of the subjects.
func generate(root string, subjects []subject) (all []mutation, err error) {
	for _, s := range subjects {
		pkg, err := build.ImportDir(filepath.Join(root, s.dir), 0)
		if err != nil {
			return nil, err
		}
		for _, name := range pkg.GoFiles {
			if name == "simhook.go" { // it is a part of the simulator's checks
				continue
			}
			text, err := os.ReadFile(filepath.Join(pkg.Dir, name))
			if err != nil {
				return nil, err
			}
			mutations, err := mutateFile(s, path.Join(s.dir, name), string(text))
			if err != nil {
				return nil, err
			}
			all = append(all, mutations...)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("there is no code to mutate")
	}
	return all, nil
}

// sample draws size mutants. It ranks them by a hash, so an edit of the code changes only the part
// of a sample that is near it.
func sample(all []mutation, seed uint64, size int) []mutation {
	rank := map[string]string{}
	for _, m := range all {
		rank[m.ID] = digest(fmt.Sprint(seed, " ", m.ID))
	}
	ranked := slices.SortedFunc(slices.Values(all), func(a, b mutation) int {
		return cmp.Compare(rank[a.ID], rank[b.ID])
	})
	return ranked[:min(size, len(ranked))]
}

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// A mutator collects the mutants of one file. Each keeps the code that it disables, so that no
// variable or import becomes unused.
type mutator struct {
	subject   subject
	name      string
	text      string
	lines     []string
	file      *token.File
	mutations []mutation
}

func mutateFile(s subject, name, text string) ([]mutation, error) {
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	m := &mutator{subject: s, name: name, text: text, lines: strings.Split(text, "\n"), file: files.File(parsed.Pos())}
	// This finds the bodies of functions, even of those in a table.
	ast.Inspect(parsed, func(n ast.Node) bool {
		body, isBody := n.(*ast.BlockStmt)
		if isBody {
			ast.PreorderStack(body, nil, m.visit)
		}
		return !isBody
	})
	return m.mutations, nil
}

var (
	logCall    = regexp.MustCompile(`^([\w.]+\.)?[lL]og\.(Debug|Info|Warn|Error|Log)\(`)
	errorCheck = regexp.MustCompile(`^([\w.]+\.)?(err|\w*Err)(\(\))? != nil$`)
	boundaries = map[token.Token]string{token.LSS: "<=", token.LEQ: "<", token.GTR: ">=", token.GEQ: ">"}
)

func (m *mutator) visit(n ast.Node, parents []ast.Node) bool {
	isStatement := len(parents) > 0 && isListedIn(parents[len(parents)-1], n)
	if isStatement && logCall.MatchString(m.source(n)) {
		return false
	}
	if isStatement && m.isDroppable(n) {
		m.add("drop a statement", n, "if false { "+m.source(n)+" }", toggleDrop)
	}
	var conditions []ast.Expr
	switch n := n.(type) {
	case *ast.IfStmt:
		conditions = append(conditions, n.Cond)
	case *ast.ForStmt:
		if n.Cond != nil {
			conditions = append(conditions, n.Cond)
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			if n.Tag == nil {
				conditions = append(conditions, clause.(*ast.CaseClause).List...)
			}
		}
	case *ast.BinaryExpr:
		m.dropClauses(n)
		if moved, ok := boundaries[n.Op]; ok {
			at := m.file.Offset(n.OpPos)
			left, right := m.text[m.file.Offset(n.Pos()):at], m.text[at+len(n.Op.String()):m.file.Offset(n.End())]
			m.add("move a boundary", n, left+moved+right, toggleBoundary(n.Op, at))
		} else if errorCheck.MatchString(m.source(n)) {
			m.add("drop an error check", n, "false && "+m.source(n), toggleFalse)
		}
	}
	for _, c := range conditions {
		// Any test notices a negated error check, which would flatter the score.
		if !errorCheck.MatchString(m.source(c)) {
			m.add("negate a condition", c, "!("+m.source(c)+")", toggleNegation)
		}
	}
	return true
}

// dropClauses adds a mutant for each operand of && or ||, in which its value is ignored. It is
// still evaluated, as with a toggle.
func (m *mutator) dropClauses(n *ast.BinaryExpr) {
	for _, clause := range []ast.Expr{n.X, n.Y} {
		inner, ok := ast.Unparen(clause).(*ast.BinaryExpr)
		switch {
		case ok && inner.Op == n.Op, errorCheck.MatchString(m.source(clause)): // these have their own mutants
		case n.Op == token.LAND:
			m.add("drop a clause", clause, "("+m.source(clause)+" || true)", toggleTrue)
		case n.Op == token.LOR:
			m.add("drop a clause", clause, "("+m.source(clause)+" && false)", toggleFalse)
		}
	}
}

// isListedIn reports whether n is in the list of statements of its parent.
func isListedIn(parent, n ast.Node) bool {
	var list []ast.Stmt
	switch p := parent.(type) {
	case *ast.BlockStmt:
		list = p.List
	case *ast.CaseClause:
		list = p.Body
	case *ast.CommClause:
		list = p.Body
	}
	s, ok := n.(ast.Stmt)
	return ok && slices.Contains(list, s)
}

// isDroppable reports whether the code still compiles without a statement.
func (m *mutator) isDroppable(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ExprStmt:
		return !strings.HasPrefix(m.source(n), "panic(")
	case *ast.AssignStmt:
		return n.Tok != token.DEFINE
	case *ast.BranchStmt:
		return n.Tok == token.BREAK || n.Tok == token.CONTINUE
	case *ast.IncDecStmt, *ast.SendStmt, *ast.DeferStmt, *ast.GoStmt:
		return true
	}
	return false
}

func (m *mutator) source(n ast.Node) string {
	return m.text[m.file.Offset(n.Pos()):m.file.Offset(n.End())]
}

// add adds the mutant that replaces n.
func (m *mutator) add(operator string, n ast.Node, replacement string, w wrapping) {
	start, end := m.file.Position(n.Pos()), m.file.Position(n.End())
	w.start, w.end = start.Offset, end.Offset
	first, last := start.Line-1, end.Line
	changed := strings.Split(m.lines[first][:start.Column-1]+replacement+m.lines[last-1][end.Column-1:], "\n")
	from, to := max(first-2, 0), min(last+2, len(m.lines))
	for !m.isUnique(m.lines[from:to]) {
		from, to = max(from-1, 0), min(to+1, len(m.lines))
	}
	h := mutant.Hunk{File: m.name, Old: m.lines[from:to],
		New: slices.Concat(m.lines[from:first], changed, m.lines[last:to])}
	id := path.Base(m.subject.dir) + "-" + digest(fmt.Sprint(h))[:8]
	title := fmt.Sprintf("%s at %s:%d", operator, m.name, start.Line)
	m.mutations = append(m.mutations, mutation{
		Mutant:  mutant.Mutant{ID: id, Path: id, Header: map[string]string{"title": title}, Hunks: []mutant.Hunk{h}},
		subject: m.subject, file: m.name, lines: lineRange{start.Line, end.Line}, wrapping: w})
}

// isUnique reports whether consecutive lines occur only once in the file.
func (m *mutator) isUnique(lines []string) bool {
	text := strings.Join(lines, "\n")
	return strings.Index(m.text, text) == strings.LastIndex(m.text, text)
}

// diff returns the mutant in the format of package mutant.
func (m mutation) diff() string {
	var b strings.Builder
	h := m.Hunks[0]
	fmt.Fprintf(&b, "# title: %s\n# id: %s\n--- %s\n@@\n", m.Header["title"], m.ID, h.File)
	for i, line := range h.Old { // no operator changes the number of lines
		if line == h.New[i] {
			fmt.Fprintf(&b, " %s\n", line)
		} else {
			fmt.Fprintf(&b, "-%s\n+%s\n", line, h.New[i])
		}
	}
	return b.String()
}
