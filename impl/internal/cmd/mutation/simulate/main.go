// Simulate makes one run of the full-node simulator for command mutation, which compiles it with
// mutants. Its arguments are the options in JSON, and the file for the report.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"multipaxos/impl/member/fullsim"
	"multipaxos/internal/mutant/toggle"
)

// A report has the fields of an outcome in command mutation.
type report struct {
	Failure       string
	Work          int
	Reached       []string
	Interruptions []fullsim.Interruption
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: simulate OPTIONS REPORT")
		os.Exit(2)
	}
	if err := simulate(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "simulate:", err)
		os.Exit(2)
	}
}

func simulate(options, path string) error {
	debug.SetGCPercent(400) // runs allocate much and keep little
	o, err := fullsim.Parse(options)
	if err != nil {
		return err
	}
	o.Survey = o.Interruption.Kind == "" && os.Getenv(toggle.Variable) == ""

	result, err := fullsim.Run(o)
	r := report{Work: result.Work(), Reached: toggle.Reached(), Interruptions: result.Interruptions}
	if v, violated := errors.AsType[*fullsim.Violation](err); violated {
		r.Failure = v.Clause
	} else if err != nil {
		return err
	}

	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
