// Package overlay builds one binary with many alternative edits of its source, of which an
// environment variable selects one. Testing an edit then costs a fraction of a build.
package overlay

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Switch is the environment variable that selects an edit.
const Switch = "MERGED_EDIT"

// ErrMore reports an edit that cannot be merged.
var ErrMore = errors.New("edit is not confined to function bodies")

// Merge returns a Go file that contains all edits, by ID. Each changed function first checks
// whether an edit is selected, and then calls the edited function. Edits may only change the bodies
// of functions.
func Merge(file, text string, edited map[string]string) (string, error) {
	original, err := parseSource(file, text)
	if err != nil {
		return "", err
	}
	dispatch, copies := map[int]string{}, ""
	for _, id := range slices.Sorted(maps.Keys(edited)) {
		edit, err := parseSource(file, edited[id])
		if err == nil && !slices.Equal(original.outline, edit.outline) {
			err = ErrMore
		}
		if err != nil {
			return "", fmt.Errorf("merge: %s with %s: %w", file, id, err)
		}
		for i, f := range edit.functions {
			was := original.functions[i]
			if edit.of(f) == original.of(was) {
				continue
			}
			if f.Recv != nil && (len(f.Recv.List[0].Names) == 0 || f.Recv.List[0].Names[0].Name == "_") {
				// The original method could not forward the call to its edited copy.
				return "", fmt.Errorf("merge: %s with %s: method %s has no receiver name: %w", file, id, f.Name, ErrMore)
			}
			name := "_" + f.Name.Name + "_" + notInNames.ReplaceAllString(id, "_") // unexported, for tests that reflect
			dispatch[int(was.Body.Lbrace)] += fmt.Sprintf(" if mergedEdit == %q { %s };", id, original.call(was, name))
			copies += "\n" + edit.text[f.Pos()-1:f.Name.Pos()-1] + name + edit.text[f.Name.End()-1:f.End()-1] + "\n"
		}
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(dispatch))) {
		text = text[:at] + dispatch[at] + text[at:]
	}
	return text + copies, nil
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9]`)

// SwitchFile returns the Go file that each package with merged files needs. An unknown ID makes the
// program panic, because it would otherwise look like a surviving mutant.
func SwitchFile(pkg string, ids []string) string {
	return fmt.Sprintf(`package %s

import "os"

var mergedEdit = os.Getenv(%[2]q)

func init() {
	for _, id := range %#[3]v {
		if id == mergedEdit {
			return
		}
	}
	panic("%[2]s names an unknown mutant: \"" + mergedEdit + "\"")
}
`, pkg, Switch, ids)
}

// Write writes changed files of the module into dir, and returns the path of the JSON for go build
// -overlay.
func Write(moduleRoot, dir, name string, files map[string]string) (string, error) {
	root, err := filepath.Abs(moduleRoot)
	if err != nil {
		return "", err
	}
	var content struct{ Replace map[string]string }
	content.Replace = map[string]string{}
	for file, text := range files {
		copied := filepath.Join(dir, name+"-"+strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(copied, []byte(text), 0o644); err != nil {
			return "", err
		}
		content.Replace[filepath.Join(root, filepath.FromSlash(file))] = copied
	}
	text, err := json.MarshalIndent(content, "", "\t")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, name+"-overlay.json")
	return path, os.WriteFile(path, text, 0o644)
}

// source is a parsed Go file.
type source struct {
	text      string
	functions []*ast.FuncDecl
	outline   []string // outline holds the declarations, without comments and function bodies.
}

func parseSource(file, text string) (source, error) {
	s := source{text: text}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return s, err
	}
	for _, d := range parsed.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			s.functions = append(s.functions, f)
			s.outline = append(s.outline, text[f.Pos()-1:f.Body.Lbrace])
		} else {
			s.outline = append(s.outline, s.of(d))
		}
	}
	return s, nil
}

func (s source) of(n ast.Node) string { return s.text[n.Pos()-1 : n.End()-1] }

// call returns a call of a function with f's parameters, as f's only statement.
func (s source) call(f *ast.FuncDecl, name string) string {
	var arguments []string
	for _, p := range f.Type.Params.List {
		_, variadic := p.Type.(*ast.Ellipsis)
		for i := range max(len(p.Names), 1) {
			switch unused := p.Names == nil || p.Names[i].Name == "_"; {
			case unused && !variadic:
				arguments = append(arguments, "*new("+s.of(p.Type)+")")
			case !unused && variadic:
				arguments = append(arguments, p.Names[i].Name+"...")
			case !unused:
				arguments = append(arguments, p.Names[i].Name)
			}
		}
	}
	if f.Recv != nil {
		name = f.Recv.List[0].Names[0].Name + "." + name
	}
	call := name + "(" + strings.Join(arguments, ", ") + ")"
	if f.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}
