package refine

import "multipaxos/impl/trace"

// Stutters lists the events of a trace that may be stuttering steps: steps in which the state of
// the specification does not change. Each text says when or why the event stutters. The validator
// still checks the messages of such an event, and that the node's state is unchanged.
var Stutters = map[string]string{
	trace.Fault:              "the specification already allows any delay, partition or clock skew",
	trace.Lose:               "the specification never has to deliver a message",
	trace.Duplicate:          "the specification may deliver a message any number of times",
	trace.Crash:              "a crash and the restart are one step, which is taken at the Start",
	trace.Wipe:               "the loss of the disk is part of the step that is taken at the Start",
	trace.Cancel:             "the command keeps its Requester, and its response is dropped",
	trace.End:                "the run is over",
	"ReplicaFollowNext":      "while the leader is heard from; the Replica only counts time, and may send Stalled",
	"ReplicaCampaign":        "if this node leads, or another has taken over since the timer was set",
	trace.ReceiveStalled:     "it only affects when an election starts, which the specification allows at any time",
	"ReplicaWriteCheckpoint": "until CheckpointEvery slots were executed since the last checkpoint",
	"ReplicaFillGap":         "if the gap was filled after the timer was set",
	"ReplicaSendAsk":         "if the read completed after the timer was set",
	"LeaderSendActive":       "while the Leader is not active, or withholds its heartbeats",
	"LeaderRepeatDecisions":  "the specification keeps every message that was ever sent",
}
