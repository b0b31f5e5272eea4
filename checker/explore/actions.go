package explore

import "slices"

// Actions lists the actions of the TLA+ specification (the disjuncts of its formula Next) that a
// [Driver] can make the protocol's code take. The explorer and the replay of TLC's behaviors leave
// out any other action.
var Actions = []string{
	"ReceivePropose", "ReceivePrepare", "ReceivePromise", "ReceiveAccept", "ReceiveAccepted", "ReceivePreempted",
	"ReceiveDecision", "ReceiveActive", "ReceiveJoin", "ReceiveWelcome", "ReceiveAsk", "ReceiveTold",
	"Invoke", "Cancel", "Read",
	"FireReplicaSendAsk", "FireRequesterSendInvoke", "FireScoutSendPrepare", "FireCommanderSendAccept",
	"FireLeaderSendActive", "FireLeaderRepeatDecisions", "FireReplicaFollowNext", "FireReplicaCampaign",
	"FireReplicaAskMissing", "FireReplicaWriteCheckpoint", "FireBootstrapSendJoin",
	"Remove", "CrashRestart", "WipeRestart", "ReturnRestart",
}

// OverlappingReads lists the actions by which a node has several reads in flight. A [Driver] can
// take them in a replay. The exhaustive search does not, because it would have to know which reads
// have begun.
var OverlappingReads = []string{"AskAhead", "ResumeRead"}

// Supports reports whether an action is one of Actions.
func Supports(action string) bool { return slices.Contains(Actions, action) }

// SupportsAll reports whether each of the given actions is one of Actions.
func SupportsAll(actions []string) bool { return len(Supported(actions)) == len(actions) }

// Supported returns those of the given actions that are among Actions.
func Supported(actions []string) []string {
	return slices.DeleteFunc(slices.Clone(actions), func(action string) bool { return !Supports(action) })
}
