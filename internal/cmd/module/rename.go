package main

import (
	"bytes"
	"go/format"
	"path/filepath"
	"regexp"
	"unicode/utf8"
)

// A renamer replaces a module's path in its files. The same word also names file formats, metrics
// and cache directories, which a copy must keep. So it is replaced only in two forms: before a
// slash, and in the directives of go.mod. TestCopyRenamesEveryUseOfTheModulePath finds other uses.
type renamer struct {
	replacement []byte
	goPrefix    *regexp.Regexp // the path and a slash
	textPrefix  *regexp.Regexp // the same before a package, because a page may name a cache directory
	directive   *regexp.Regexp // in go.mod, in a string that holds one, or in a flag of go mod edit
}

func newRenamer(from, to string) *renamer {
	const startOfPath = `(^|[^\w./-]|\\[nt])`
	old := regexp.QuoteMeta(from)
	return &renamer{
		replacement: []byte("${1}" + to + "${2}"),
		goPrefix:    regexp.MustCompile(startOfPath + old + `(/)`),
		textPrefix:  regexp.MustCompile(startOfPath + old + `(/[\w.…])`),
		directive: regexp.MustCompile(
			`(?m)(^\t|(?:^|["\x60]|\\n)module |(?:require|replace)[ =])` + old + `([ @]v\d|=| =>|\\n|$)`),
	}
}

// rename returns the content of a file in the copy.
func (r *renamer) rename(name string, text []byte) []byte {
	if isBinary := !utf8.Valid(text) || bytes.Contains(text, []byte{0}); isBinary {
		return text
	}
	renamed := r.directive.ReplaceAll(text, r.replacement)
	if filepath.Ext(name) != ".go" {
		return r.textPrefix.ReplaceAll(renamed, r.replacement)
	}

	renamed = r.goPrefix.ReplaceAll(renamed, r.replacement)
	if bytes.Equal(text, renamed) {
		return text
	}
	// The new path sorts differently among the imports.
	if formatted, err := format.Source(renamed); err == nil {
		return formatted
	}
	return renamed
}
