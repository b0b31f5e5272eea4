package tlc

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"multipaxos/checker/tlc/tlamodule"
)

// This file examines the settings of a configuration that TLC accepts, but that would give a
// misleading verdict. The file of the configuration is never changed.

// An assignment is "Name = value" or "Name <- Definition" in a configuration.
type assignment struct {
	name     tlamodule.Token
	override bool   // override is set for <-.
	value    string // value is on one line.
}

// assignments lists the assignments of a configuration.
func assignments(config string) (list []assignment) {
	tokens := tlamodule.Tokens(config)
	for i := 1; i+1 < len(tokens); i++ {
		if tokens[i].Text != "=" && tokens[i].Text != "<-" {
			continue
		}
		last := i + 1
		for depth := 0; last+1 < len(tokens); last++ {
			switch tokens[last].Text {
			case "{":
				depth++
			case "}":
				depth--
			}
			if depth <= 0 {
				break
			}
		}
		end := tokens[last].End()
		list = append(list, assignment{name: tokens[i-1], override: tokens[i].Text == "<-",
			value: oneLine(withoutComments(config[tokens[i+1].Offset:end]))})
	}
	return list
}

// reviewConfig returns the text to run in place of the model's configuration, or "" if the file can
// run as it is. The notes list the added settings, and the constants that TLC would silently
// ignore.
func (e Entry) reviewConfig(dir string) (text string, notes []string, err error) {
	path := filepath.Join(dir, e.Cfg)
	original, configErr := readInput(path)
	in, moduleErr := e.readInputs(dir)
	if configErr != nil || moduleErr != nil {
		return "", nil, nil // Run reports it.
	}
	c := configuration{path: path, in: in, assigned: assignments(string(original))}
	if err := c.checkQuorums(); err != nil {
		return "", nil, err
	}
	if c.needsRestartOfCode() {
		const setting = "ResignChoices <- AlwaysResigns"
		text = string(original) + "\nCONSTANTS " + setting + "\n"
		notes = append(notes, fmt.Sprintf("%s checks liveness with restarts, and so ran with: %s", path, setting))
	}
	for _, a := range c.assigned {
		// "c = c" only introduces a model value.
		if name := a.name.Text; unicode.IsLetter(rune(name[0])) && !a.override && a.value != name && !in.has(name) {
			notes = append(notes, fmt.Sprintf("%s:%d: TLC ignores %s, because the specification has no such constant",
				path, a.name.Line, name))
		}
	}
	return text, notes, nil
}

// A configuration holds the assignments of a configuration file, and the modules that they refer
// to.
type configuration struct {
	path     string
	in       *inputs
	assigned []assignment
}

func (c configuration) assigns(name string) bool {
	return slices.ContainsFunc(c.assigned, func(a assignment) bool { return a.name.Text == name })
}

// checkQuorums refuses an override of Decide that leaves some kind of quorum as it is. Despite its
// name, Decide counts no votes, so the model would pass without trying the user's quorums.
func (c configuration) checkQuorums() error {
	i := slices.IndexFunc(c.assigned, func(a assignment) bool { return a.override && a.name.Text == "Decide" })
	if i < 0 {
		return nil
	}
	var missing []string
	for _, name := range []string{"HasPhase1Quorum", "HasPhase2Quorum", "HasReadQuorum"} {
		if c.in.has(name) && !c.assigns(name) {
			missing = append(missing, name+" <- "+c.assigned[i].value)
		}
	}
	if missing == nil {
		return nil
	}
	return &InputError{File: c.path, Line: c.assigned[i].name.Line,
		Msg: "Decide does not define the quorums of elections, decisions or reads: add " + strings.Join(missing, ", ")}
}

// needsRestartOfCode reports whether the configuration checks liveness with both kinds of restart.
// The kind that the code never takes could add a false counterexample.
func (c configuration) needsRestartOfCode() bool {
	hasOneKind := slices.ContainsFunc(c.assigned, func(a assignment) bool {
		return a.String() == "Follow = FALSE" || a.String() == "MaxCrashes = 0"
	})
	if hasOneKind || c.assigns("ResignChoices") || !c.in.has("AlwaysResigns") {
		return false
	}
	properties := tlamodule.Tokens(strings.Join(configProperties(c.path), " "))
	return slices.ContainsFunc(c.in.withDefinitions([]unit{properties}), unit.isLiveness)
}

// isLiveness reports whether u has fairness, or one of <>, ~> and ~[]. Unlike hasLivenessOperator,
// it takes any other [] for safety, which must be checked with both kinds of restart.
func (u unit) isLiveness() bool {
	text := strings.ReplaceAll(" "+u.String(), " ( ", " ")
	return slices.ContainsFunc([]string{" WF_", " SF_", " < > ", " ~ > ", " ~ [] "},
		func(tokens string) bool { return strings.Contains(text, tokens) })
}

func (a assignment) String() string {
	if a.override {
		return a.name.Text + " <- " + a.value
	}
	return a.name.Text + " = " + a.value
}

// declares reports whether a module declares the constant.
func (in *inputs) declares(name string) bool {
	return slices.ContainsFunc(in.declarations, func(u unit) bool {
		return strings.HasPrefix(u[0].Text, "CONSTANT") && u.mentions(name)
	})
}

// has reports whether a module defines the name, or uses it in a declaration.
func (in *inputs) has(name string) bool {
	return len(in.definitions[name]) > 0 ||
		slices.ContainsFunc(in.declarations, func(u unit) bool { return u.mentions(name) })
}

func (u unit) mentions(name string) bool {
	return slices.ContainsFunc(u, func(t tlamodule.Token) bool { return t.Text == name })
}
