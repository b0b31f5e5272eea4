package property

// A definition that a user has added to the specification counts as a property, unless it serves
// another purpose. This file finds the definitions that TLC's models use otherwise: as a helper,
// such as a constraint, or as a formula that a model is meant to violate.

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/text/textfile"
)

// In a configuration, each keyword begins a section. Only some sections list properties.
var (
	beginsProperties = regexp.MustCompile(`^(INVARIANTS?|PROPERTY|PROPERTIES)$`).MatchString
	beginsHelpers    = regexp.MustCompile(`^(CONSTANTS?|INIT|NEXT|SPECIFICATION|VIEW|(\w+_)?CONSTRAINTS?)$`).MatchString
)

// usesInModels maps each name that a model of the correct protocol uses as a helper, or must
// violate, to a description of that use. An unreadable file only causes more properties to be
// checked.
func usesInModels(dir string) map[string]string {
	read := func(name string) []byte {
		text, _ := textfile.Read(filepath.Join(dir, name))
		return []byte(text)
	}
	var models []struct{ Name, Module, Cfg, Property string }
	_ = json.Unmarshal(read("models.json"), &models)

	uses := map[string]string{}
	for _, t := range tlamodule.Tokens(string(read("MC.tla"))) {
		uses[t.Text] = "it is a helper of MC.tla"
	}
	for _, m := range models {
		// The other models are not of the correct protocol. A "sometimes-" model shows that a state
		// is reachable, by violating the formula that denies it.
		if m.Module != "MC.tla" && m.Module != "MultiPaxos.tla" && !strings.HasPrefix(m.Name, "sometimes-") {
			continue
		}
		inHelpers := false // the current section lists helpers
		for _, t := range tlamodule.Tokens(string(read(m.Cfg))) {
			switch {
			case beginsHelpers(t.Text):
				inHelpers = true
			case beginsProperties(t.Text):
				inHelpers = false
			}
			if inHelpers {
				uses[t.Text] = "it is a helper of the model " + m.Name
			}
		}
		uses[m.Property] = "the model " + m.Name + " expects a violation"
	}
	return uses
}
