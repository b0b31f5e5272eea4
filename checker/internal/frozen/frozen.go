// Package frozen lists the actions of the specification that the explorer and the replay of TLC's
// behaviors can take. They leave out any other action.
package frozen

import "slices"

// Actions are the disjuncts of Next that checker/explore and checker/tlc/replay can take.
var Actions = []string{
	"ReceivePropose", "ReceivePrepare", "ReceivePromise", "ReceiveAccept", "ReceiveAccepted", "ReceivePreempted",
	"ReceiveDecision", "ReceiveActive", "ReceiveJoin", "ReceiveWelcome", "ReceiveAsk", "ReceiveTold",
	"Invoke", "Cancel", "Read",
	"FireReplicaSendAsk", "FireRequesterSendInvoke", "FireScoutSendPrepare", "FireCommanderSendAccept",
	"FireLeaderSendActive", "FireLeaderRepeatDecisions", "FireReplicaFollowNext", "FireReplicaCampaign",
	"FireReplicaAskMissing", "FireReplicaWriteCheckpoint", "FireBootstrapSendJoin",
	"Remove", "CrashRestart", "WipeRestart", "ReturnRestart",
}

// Knows reports whether an action is one of Actions.
func Knows(action string) bool { return slices.Contains(Actions, action) }

// KnowsAll reports whether the checkers can take all the given actions.
func KnowsAll(actions []string) bool { return len(Known(actions)) == len(actions) }

// Known returns those of the given actions that the checkers can take.
func Known(actions []string) []string {
	return slices.DeleteFunc(slices.Clone(actions), func(action string) bool { return !Knows(action) })
}
