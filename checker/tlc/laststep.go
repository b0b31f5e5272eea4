package tlc

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlavalue"
)

// LastStepModule is the name of the module of a LastStep.
const LastStepModule = property.Prefix + "LastStep"

// A LastStep is the model of a counterexample, with two more definitions: the records LastBefore and
// LastAfter are the counterexample's last two states. TLC names only the property that they violate,
// and package evaluator finds out why they do.
type LastStep struct {
	Module, Config string // Module and Config are texts.
	SearchPath     string // SearchPath lists the directories of the modules that Module extends.
	Property       string
}

// LastStep returns the last step of the check's counterexample. dir is the directory of the model.
func (c Check) LastStep(dir string) (LastStep, error) {
	m, err := c.Entry.model(dir, 1)
	if err == nil {
		err = c.Entry.added.extend(&m, c.Entry, dir)
	}
	if err != nil {
		return LastStep{}, err
	}
	config, err := readInput(m.Config)
	if err != nil {
		return LastStep{}, err
	}
	trace := c.Result.Trace
	states, modelValues, err := stateLiterals([]tlavalue.State{trace[max(0, len(trace)-2)], trace[len(trace)-1]})
	if err != nil {
		return LastStep{}, err
	}

	step := LastStep{Property: c.Result.Property}
	step.Module = fmt.Sprintf("---- MODULE %s ----\nEXTENDS %s, TLC\n%sLastStates == <<%s>>\n"+
		"LastBefore == LastStates[1]\nLastAfter == LastStates[2]\n====\n", LastStepModule,
		strings.TrimSuffix(filepath.Base(m.Module), ".tla"), lineForEach(modelValues, "CONSTANT Retrace_%s"), states)
	step.Config = cmp.Or(m.configText, string(config)) + "\n" +
		lineForEach(modelValues, "CONSTANT Retrace_%[1]s = %[1]s")
	step.SearchPath, err = m.searchPath()
	return step, err
}
