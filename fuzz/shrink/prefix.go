package shrink

import "multipaxos/fuzz/runs"

// Prefix returns a run of the given cluster that repeats r up to and including an event of its
// trace. Package search uses it to continue a run in other ways from its wrong step.
//
// The cluster may have other clients and operations than r, so r's own acts would select the wrong
// events. Prefix therefore follows the script of r.
func Prefix(r runs.Run, event uint64, cluster runs.Run) (runs.Run, error) {
	script, _, err := scriptOf(r)
	if err != nil {
		return cluster, err
	}
	script = upTo(script, event)
	scheduler, unchecked := &scripted{script: script}, cluster
	unchecked.SkipLinearizability = true
	unchecked.SkipValidation = true
	// Each event takes an act and at most a few steps. The rest of the run is not needed.
	_, err = unchecked.Trial(scheduler, cluster.Nodes+4*len(script)).Do(nil)
	return scheduler.schedule(cluster), err
}
