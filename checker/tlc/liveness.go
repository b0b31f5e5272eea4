package tlc

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/system/ospath"
)

// livenessProperty returns the first liveness property of a configuration, or "". TLC's distributed
// mode would silently ignore it. Liveness is recognized by the temporal operators in the property's
// definition and in the definitions that it uses.
func livenessProperty(module, config string) string {
	properties := configProperties(config)
	if len(properties) == 0 {
		return ""
	}
	defined := definitions(filepath.Dir(module))
	for _, property := range properties {
		if usesLiveness(defined, property, map[string]bool{}) {
			return property
		}
	}
	return ""
}

// definitions returns the tokens of each operator defined in a directory's modules.
func definitions(directory string) map[string][]tlamodule.Token {
	defined := map[string][]tlamodule.Token{}
	files, _ := ospath.Glob(directory, "*.tla")
	for _, file := range files {
		text, _ := os.ReadFile(file) // TLC reports unreadable files.
		for _, u := range tlamodule.Units(string(text)) {
			defined[u.Name] = append(defined[u.Name], u.Tokens...)
		}
	}
	return defined
}

// usesLiveness reports whether the named definition, or one that it uses, expresses liveness.
func usesLiveness(defined map[string][]tlamodule.Token, name string, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	tokens := defined[name]
	return slices.ContainsFunc(tokens, func(t tlamodule.Token) bool { return usesLiveness(defined, t.Text, seen) }) ||
		hasLivenessOperator(tokens)
}

// hasLivenessOperator looks for fairness, <> and ~> (two tokens each), and a [] that is not a
// top-level conjunct.
func hasLivenessOperator(tokens []tlamodule.Token) bool {
	before, inCase := tlamodule.Token{}, false // before is the last token other than "(".
	for i, t := range tokens {
		switch {
		case strings.HasPrefix(t.Text, "WF_") || strings.HasPrefix(t.Text, "SF_"),
			t.Text == ">" && tokens[max(i, 1)-1].End() == t.Offset && (before.Text == "<" || before.Text == "~"),
			t.Text == "[]" && !inCase && before.Text != "==" && before.Text != `/\`:
			return true
		}
		if t.Text != "(" {
			before = t
		}
		inCase = inCase || t.Text == "CASE"
	}
	return false
}
