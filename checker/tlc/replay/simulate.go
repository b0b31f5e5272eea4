package replay

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlavalue"
)

// This file replays random walks against the protocol's code. A random walk is a behavior in which
// TLC picks each step at random. A walk tests only the actions that it happens to take, so the file
// also counts the replayed steps of each action. An action is a kind of step in the specification,
// and a model's Cover lists the actions that its walks must take.

// These models are only for random walks: nothing in them is bounded or disabled.
var (
	// Everything enables every action of MultiPaxos, except membership changes and returning disks.
	Everything = tlc.Entry{Name: "everything", Module: "MC.tla", Cfg: "../checker/tlc/replay/walks/Everything.cfg"}
	// Pair has only two nodes, so that its walks reach checkpoints, Welcomes, and Prepares for
	// discarded slots.
	Pair = tlc.Entry{Name: "pair", Module: "MC.tla", Cfg: "../checker/tlc/replay/walks/Pair.cfg",
		Cover: []string{"CrashRestart", "FireReplicaWriteCheckpoint", "ReceiveDecision", "ReceivePropose"}}
)

// Coverage counts the replayed steps of each action.
type Coverage struct {
	Model   string
	Actions []string // the actions of the model's Next
	Steps   map[string]int
	Changes map[string]int // the steps that changed the state
	Walks   int            // the number of behaviors
}

func newCoverage(model string, actions []string) *Coverage {
	return &Coverage{Model: model, Actions: actions, Steps: map[string]int{}, Changes: map[string]int{}}
}

func (c *Coverage) count(action string, changed bool) {
	c.Steps[action]++
	if changed {
		c.Changes[action]++
	}
}

// CoverageError lists required actions that were never replayed, and so were not tested.
type CoverageError struct {
	Model   string
	Actions []string
}

// checkCovers returns a *CoverageError if an action that the model requires was never replayed.
// An empty Cover requires all actions.
func (c *Coverage) checkCovers(e tlc.Entry) error {
	must := e.Cover
	if len(must) == 0 {
		must = c.Actions
	}
	if never := slices.DeleteFunc(slices.Clone(must), func(a string) bool { return c.Steps[a] != 0 }); len(never) > 0 {
		return &CoverageError{e.Name, never}
	}
	return nil
}

func (e *CoverageError) Error() string {
	return fmt.Sprintf("%s: never replayed: %s", e.Model, strings.Join(e.Actions, ", "))
}

// Simulate has TLC generate random walks through a model, and replays them. The error is a
// *[Mismatch], an error of TLC, or a *[CoverageError] if no walk took a required action. If keep is
// not nil, it is called with each behavior, whose events then have all parameters.
func Simulate(ctx context.Context, specDir string, entry tlc.Entry, walks tlc.Simulation,
	keep func(Header, *Behaviour) error) (*Coverage, error) {
	p, err := prepare(specDir, entry) // a temporary copy, which records each step's action
	if err != nil {
		return nil, err
	}
	defer p.remove()
	c := newCoverage(entry.Name, p.actions)
	walks.File = filepath.Join(p.dir, "walk")
	p.run.Simulate, p.run.Short = &walks, walks.Traces*walks.Depth <= 1000 // TLC generates these in seconds
	if _, err := tlc.Run(ctx, p.run); err != nil {
		return c, err
	}
	for i := range walks.Traces {
		b, err := readWalk(fmt.Sprintf("%s_0_%d", walks.File, i), &p.model)
		if err != nil {
			return c, err
		}
		b.Name = fmt.Sprintf("model %s, seed %d, walk %d", entry.Name, walks.Seed, i)
		err = c.replay(&p.model, b)
		if err == nil && keep != nil {
			err = keep(Header{Model: p.model}, b)
		}
		if err != nil {
			return c, err
		}
	}
	return c, c.checkCovers(entry)
}

// replay replays a behavior and counts its steps.
func (c *Coverage) replay(m *Model, b *Behaviour) error {
	p, err := newPlayer(m, b.Name, &b.First)
	if err != nil {
		return err
	}
	c.Walks++
	for i := range b.Steps {
		step, before := &b.Steps[i], p.world
		if step.Event, err = p.play(step.Event, &step.State); err != nil {
			return err
		}
		c.count(step.Event.Action, !p.world.equal(before))
	}
	return nil
}

// readWalk reads a file of tlc -simulate: "STATE_2 ==" and the variables, for each state.
func readWalk(path string, m *Model) (*Behaviour, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	states := strings.Split(strings.TrimRight(string(text), "=\n"), "\nSTATE_")
	if len(states) < 2 {
		return nil, fmt.Errorf("%s: TLC's walk contains no states", path)
	}
	var walk []tlavalue.State
	for i, text := range states[1:] {
		_, body, _ := strings.Cut(text, "==")
		vars := tlc.ParseState(body)
		walk = append(walk, tlavalue.State{Number: i + 1, Action: actionOf(vars), Vars: vars})
	}
	b, err := fromTrace(walk, m)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

// actionOf returns the variable "action", which prepare adds to the model to name each step.
func actionOf(vars []tlavalue.Variable) string {
	for _, v := range vars {
		if v.Name == "action" {
			return strings.Trim(v.Value, `"`)
		}
	}
	return ""
}
