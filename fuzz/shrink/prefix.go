package shrink

import "multipaxos/fuzz/runs"

// Prefix returns a schedule for the given cluster that repeats the run r up to and including an
// event of its trace. Package search uses it to continue a run in other ways from a step that the
// specification forbids.
//
// The cluster may have other clients and operations than r, so r's own acts, which choose pending
// events by their position, would select the wrong events. Prefix therefore converts r to a script
// (see script.go), whose events are matched by content. Events that cannot happen are skipped.
func Prefix(r runs.Run, event uint64, cluster runs.Run) (runs.Run, error) {
	script, _, err := scriptOf(r)
	if err != nil {
		return cluster, err
	}
	script = upTo(script, event)
	scheduler, unchecked := &scripted{script: script}, cluster
	unchecked.SkipLinearizability, unchecked.SkipValidation = true, true
	// Each event takes an act and at most a few steps. The rest of the run is not needed.
	_, err = unchecked.Trial(scheduler, cluster.Nodes+4*len(script)).Do(nil)
	return scheduler.schedule(cluster), err
}
