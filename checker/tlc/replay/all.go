package replay

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"multipaxos/checker/explore"
	"multipaxos/checker/tlc"
)

// This file replays the behaviors of all TLC models against the protocol's code. Of a small model,
// it replays every edge of the state graph. Of a larger one, it replays random walks: behaviors in
// which TLC picks each step at random. It fails if some action was never replayed, because that
// action would be untested. An action is a kind of step in the specification, and a model's Cover
// lists the actions that its behaviors must take.

// These models are only for random walks: nothing in them is bounded or disabled.
var (
	// Everything enables every action of MultiPaxos, except membership changes and returning disks.
	Everything = tlc.Entry{Name: "everything", Module: "MC.tla", Cfg: "../checker/tlc/replay/walks/Everything.cfg"}
	// Pair has only two nodes, so that its walks reach checkpoints, Welcomes, and Prepares for
	// discarded slots.
	Pair = tlc.Entry{Name: "pair", Module: "MC.tla", Cfg: "../checker/tlc/replay/walks/Pair.cfg",
		Cover: []string{"CrashRestart", "FireReplicaWriteCheckpoint", "ReceiveDecision", "ReceivePropose"}}
	// membershipChanges has two nodes that leave and join. The other models have no membership
	// changes.
	membershipChanges = tlc.Entry{Name: "changes", Module: "MC.tla", Cfg: "../checker/tlc/replay/walks/Members.cfg",
		Cover: []string{"Remove"}}
)

// maxGraph is the number of states up to which replayAll replays a whole graph.
const maxGraph = 20_000

// replayAll replays the whole state graph of each small model in the quick tier of
// specDir/models.json, and random walks through the other models, Everything and Pair. It writes
// tables of the replayed steps, with one row per action. Every action must be replayed in some
// model. The errors are those of [Simulate].
func replayAll(ctx context.Context, w io.Writer, specDir string, walks tlc.Simulation) error {
	entries, err := tlc.ReadModels(filepath.Join(specDir, "models.json"))
	if err != nil {
		return err
	}
	var graphs, walked []*Coverage
	for _, e := range append(entries, Everything, Pair, membershipChanges) {
		// e.Property is set if the model is meant to violate that property.
		isReplayed := e.Module == "MC.tla" && e.Property == ""
		var c *Coverage
		switch {
		case !isReplayed:
			continue // a violation is replayed by its counterexample, and other modules are not MultiPaxos
		case e.Tier == tlc.Quick && e.Distinct > 0 && e.Distinct <= maxGraph && hasOnlyKnownActions(specDir, e):
			c, err = replayGraph(ctx, specDir, e)
			graphs = append(graphs, c)
		default:
			e.Cover = requiredActions(e)
			c, err = Simulate(ctx, specDir, e, walks, nil)
			walked = append(walked, c)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s: %d steps replayed\n", e.Name, c.Total())
	}
	fmt.Fprintf(w, "\nEvery edge of a graph: steps, and in brackets those that changed the state\n")
	printCoverage(w, graphs)
	fmt.Fprintf(w, "\n%d random walks of up to %d states, seed %d\n", walks.Traces, walks.Depth, walks.Seed)
	printCoverage(w, walked)
	return checkEveryActionReplayed(slices.Concat(graphs, walked))
}

// hasOnlyKnownActions reports whether every edge of a model's graph can be replayed. If not, the
// model gets random walks. They leave out the other actions, and report it if the model cannot be
// read.
func hasOnlyKnownActions(specDir string, e tlc.Entry) bool {
	c, _, err := readModel(specDir, e)
	return err == nil && explore.SupportsAll(c.Next)
}

// checkEveryActionReplayed returns a *CoverageError if no model replayed some action. Whether the
// walks through a particular model take a rare action depends on the seed.
func checkEveryActionReplayed(all []*Coverage) error {
	var never []string
	for _, action := range explore.Actions {
		if !slices.ContainsFunc(all, func(c *Coverage) bool { return c.Steps[action] > 0 }) {
			never = append(never, action)
		}
	}
	if never != nil {
		return &CoverageError{"all models", never}
	}
	return nil
}

// requiredActions returns the actions that the random walks through a model must take.
func requiredActions(e tlc.Entry) []string {
	if e.Name == Pair.Name || e.Name == membershipChanges.Name {
		return e.Cover
	}
	if len(e.Cover) > 0 && !slices.Contains(e.Cover, "ReceivePrepare") {
		return e.Cover[:1] // the model has no elections
	}
	return []string{"ReceivePrepare"} // a few walks through a large model need not take every action
}
