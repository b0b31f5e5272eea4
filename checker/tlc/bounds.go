package tlc

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strconv"

	"multipaxos/checker/tlc/tlavalue"
)

// bounds are the limits of a model of the protocol. ballots is the sum over all nodes.
type bounds struct{ nodes, ballots, slots, crashes int }

func (b bounds) String() string {
	return fmt.Sprintf("nodes %d, ballots %d, slots %d, crashes %d", b.nodes, b.ballots, b.slots, b.crashes)
}

// largestBounds returns the maximum of each bound, over the models that have passed and whose
// configurations state all four. A model that follows a script does not search up to its bounds.
func largestBounds(dir string, checks []Check) (largest bounds) {
	for _, c := range checks {
		if b, ok := c.Entry.bounds(dir); ok && c.Result.Verdict == Passed {
			largest = bounds{max(largest.nodes, b.nodes), max(largest.ballots, b.ballots),
				max(largest.slots, b.slots), max(largest.crashes, b.crashes)}
		}
	}
	return largest
}

// bounds reads the constants of MC.tla. It fails unless each is a literal, or is defined as one.
func (e Entry) bounds(dir string) (b bounds, ok bool) {
	config, err := readInput(filepath.Join(dir, e.Cfg))
	definitions := map[string]string{}
	if err != nil || ReadDefinitions(filepath.Join(dir, e.Module), definitions) != nil {
		return b, false
	}
	values := map[string]tlavalue.Value{}
	for _, a := range assignments(string(config)) {
		if a.name.Text == "Script" {
			return b, false
		}
		if v, err := tlavalue.Parse(cmp.Or(definitions[a.value], a.value)); err == nil {
			values[a.name.Text] = v
		}
	}

	b.nodes = len(values["Nodes"].Items)
	rounds := values["MaxBallot"].Items
	if b.nodes == 0 || len(rounds) < b.nodes {
		return b, false
	}
	number := func(v tlavalue.Value) int {
		n, wrong := strconv.Atoi(v.Atom)
		err = cmp.Or(err, wrong)
		return n
	}
	for _, v := range rounds[:b.nodes] {
		b.ballots += number(v)
	}
	b.slots, b.crashes = number(values["MaxSlot"]), number(values["MaxCrashes"])
	return b, err == nil
}
