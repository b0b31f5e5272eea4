package blame

import (
	"bufio"
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io"
	"os/exec"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// This file finds the functions of the protocol that differ from the last commit. Someone who has
// just edited the protocol has probably broken it there, so those functions go to the top of the
// suspects for a failure, the list of the code that may be at fault. An edit moves a function up,
// but does not make it a suspect. An unrelated edit therefore gets no blame, and a report is
// complete without git.

// markEdits marks the functions that the last commit lacks, or has with other code. It marks none
// if git has no commit of the protocol.
func (s *Source) markEdits(root string) {
	committed := map[string]bool{} // the code of each function, which may have moved to another file
	for _, text := range committedFiles(root, s.files) {
		file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return
		}
		for _, declaration := range file.Decls {
			if syntax, ok := declaration.(*ast.FuncDecl); ok {
				committed[bareCode(syntax)] = true
			}
		}
	}
	for _, f := range s.functions {
		f.IsEdited = len(committed) > 0 && !committed[bareCode(f.syntax)]
	}
}

// bareCode returns the text of a function without its comments and its layout.
func bareCode(syntax *ast.FuncDecl) string {
	bare := *syntax
	bare.Doc = nil
	var text strings.Builder
	_ = printer.Fprint(&text, token.NewFileSet(), &bare) // without positions, it chooses the layout
	return text.String()
}

// committedFiles returns the texts that the last commit has for these paths below root.
func committedFiles(root string, paths []string) (texts [][]byte) {
	git := exec.Command("git", "cat-file", "--batch=%(objectsize)")
	git.Dir = root
	git.Stdin = strings.NewReader("HEAD:./" + strings.Join(paths, "\nHEAD:./") + "\n")
	output, err := git.Output()
	if err != nil {
		return nil
	}
	// For each path, git prints a line with the size, and then the text and a newline.
	r := bufio.NewReader(bytes.NewReader(output))
	for {
		header, err := r.ReadString('\n')
		if err != nil {
			return texts
		}
		var size int
		if _, err := fmt.Sscanln(header, &size); err != nil {
			continue // the file is missing
		}
		text := make([]byte, size+len("\n"))
		if _, err := io.ReadFull(r, text); err != nil {
			return nil
		}
		texts = append(texts, text)
	}
}

// editedFirst moves the edited functions to the front, each as a suspect of its own. A bystander,
// which is a handler of the step that does not lead to the wrong field, stays where it is.
func editedFirst(suspects []suspect.Suspect) []suspect.Suspect {
	var edited, others []suspect.Suspect
	for _, s := range suspects {
		// s.Go has the suspect's function, and then the helpers that are shown with it.
		shown := s.Go
		s.Go = shown[:1:1]
		for _, helper := range shown[1:] {
			if helper.IsEdited {
				edited = append(edited, suspect.Suspect{Go: []suspect.Excerpt{helper}})
			} else {
				s.Go = append(s.Go, helper)
			}
		}
		if s.Go[0].IsEdited && !s.IsBystander {
			s.IsHelper = false
			edited = append(edited, s)
		} else {
			others = append(others, s)
		}
	}
	return append(edited, others...)
}
