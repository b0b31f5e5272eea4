package tlc

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/glob"
)

// livenessProperty returns a property of a configuration that needs TLC's search for liveness,
// which its distributed mode leaves out in silence. It recognizes the property by the operators in
// its definition, and in the definitions that this one uses. Empty: there is none.
func livenessProperty(module, config string) string {
	properties := configProperties(config)
	if len(properties) == 0 {
		return ""
	}
	defined := definitions(filepath.Dir(module))
	for _, property := range properties {
		if uses(defined, property, map[string]bool{}) {
			return property
		}
	}
	return ""
}

// definitions are the definitions in all modules of a folder, by the names of their operators.
func definitions(folder string) map[string][]Token {
	defined := map[string][]Token{}
	files, _ := glob.In(folder, "*.tla")
	for _, file := range files {
		text, _ := os.ReadFile(file) // TLC reports files that it cannot read
		tokens, name := Tokens(string(text)), ""
		for i, t := range tokens {
			if Defines(tokens[i:]) {
				name = t.Text
			} else if t.Text == "THEOREM" || t.Text == "ASSUME" {
				name = "" // A statement is not part of the definition before it.
			}
			defined[name] = append(defined[name], t)
		}
	}
	return defined
}

// uses says whether a definition is temporal, or one that it uses.
func uses(defined map[string][]Token, name string, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	tokens := defined[name]
	return slices.ContainsFunc(tokens, func(t Token) bool { return uses(defined, t.Text, seen) }) || temporal(tokens)
}

// temporal finds fairness, <> and ~>, which are two tokens each, and a [] that is no conjunct of
// the whole.
func temporal(tokens []Token) bool {
	before, inCase := Token{}, false // before is the last token that is no opening bracket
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
