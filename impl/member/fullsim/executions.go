package fullsim

import (
	"slices"
	"strings"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/machinecheck"
)

// executions records what a run has executed on the user's state machine, so that the same steps can
// be checked without a cluster.
type executions struct {
	firstVersion uint64
	lastVersion  uint64                  // the highest that any machine has begun
	commands     map[string]string       // the user's input, by the name of the command
	queries      map[*env.State][]string // by the state that answered them
	ends         []*env.State            // the furthest state of each cluster
}

// queriesPerState bounds the steps: an idle cluster answers thousands of queries from one state.
const queriesPerState = 2

// follow subscribes to the events of a run, and reports them as progress.
func (e *executions) follow(w *env.World, p *machinecheck.Progress) {
	*e = executions{w.FirstVersion, w.FirstVersion, map[string]string{}, map[*env.State][]string{},
		[]*env.State{w.Root}}
	w.On.TurnBegan.Do(func(*env.Server) { p.Step() })
	w.On.NewCluster.Do(func() { e.ends = append(e.ends, w.Root) })
	w.On.Executed.Do(func(s *env.State) {
		if end := &e.ends[len(e.ends)-1]; s.Count > (*end).Count && !s.Forged {
			*end = s
		}
	})
	w.On.MachineCalled.Do(func(c env.MachineCall) {
		e.lastVersion = max(e.lastVersion, c.Version)
		name, input, _ := strings.Cut(c.Input, " ")
		switch {
		case c.Method == "Apply" && !strings.HasPrefix(name, env.Poison):
			e.commands[name] = input
		case c.Method != "Read":
			input = ""
		case input != "" && len(e.queries[c.State]) < queriesPerState:
			e.queries[c.State] = append(e.queries[c.State], input)
		}
		p.Call(c.Method, input)
	})
}

// check checks the rules on the steps of each cluster, unless they begin those of the next.
func (e *executions) check(rules func([]machinecheck.Step) error) error {
	var next []machinecheck.Step
	for _, end := range slices.Backward(e.ends) {
		steps := e.stepsTo(end)
		if len(steps) <= len(next) && slices.Equal(steps, next[:len(steps)]) {
			continue
		}
		if err := rules(e.withLastUpgrades(steps)); err != nil {
			return err
		}
		next = steps
	}
	return nil
}

// withLastUpgrades adds the upgrades that follow the last command, which no state records.
func (e *executions) withLastUpgrades(steps []machinecheck.Step) []machinecheck.Step {
	upgrade, version := machinecheck.Step{Kind: machinecheck.Upgrade}, e.firstVersion
	for _, step := range steps {
		if step == upgrade {
			version++
		}
	}
	for steps = slices.Clip(steps); version < e.lastVersion; version++ {
		steps = append(steps, upgrade)
	}
	return steps
}

func (e *executions) stepsTo(end *env.State) (steps []machinecheck.Step) {
	var states []*env.State
	for s := end; s.Parent != nil; s = s.Parent {
		states = append(states, s)
	}

	version := e.firstVersion
	for _, s := range slices.Backward(states) {
		for ; version < s.Version; version++ {
			steps = append(steps, machinecheck.Step{Kind: machinecheck.Upgrade})
		}
		if input, ok := e.commands[s.Name]; ok {
			steps = append(steps, machinecheck.Step{Kind: machinecheck.Apply, Input: input})
		}
		for _, query := range e.queries[s] {
			steps = append(steps, machinecheck.Step{Kind: machinecheck.Read, Input: query})
		}
	}
	return steps
}
