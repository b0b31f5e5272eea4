package refine

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file tells the reader of a verdict where to look: it maps each action of a trace to the
// methods of impl/paxos that the action runs, with their file and line. A conjunct is a part of the
// step that the validator compares, such as the state of one role; see verdict.go.

// A method is a method of impl/paxos, and the conjunct that a bug in it would violate.
type method struct {
	conjunct string
	code     any
}

// methods lists the handlers of each action, in the order of their calls. The table serves programs
// that do not have the protocol's source, such as the playground. With the source, package blame
// finds the responsible code instead. An empty conjunct means none in particular.
var methods = map[string][]method{
	"ReceivePropose": {{Replica, (*paxos.Replica).HandlePropose}, {Leader, (*paxos.Leader).HandlePropose}},
	"ReceivePrepare": {{Acceptor, (*paxos.Acceptor).HandlePrepare}, {Replica, (*paxos.Replica).HandlePrepare}},
	"ReceivePromise": {{Scout, (*paxos.Scout).HandlePromise}, {Leader, (*paxos.Leader).HandleAdopted},
		{Replica, (*paxos.Replica).HandleAdopted}},
	"ReceiveAccept": {{Acceptor, (*paxos.Acceptor).HandleAccept}, {Replica, (*paxos.Replica).HandleAccept}},
	"ReceiveAccepted": {{Commanders, (*paxos.Commander).HandleAccepted}, {Leader, (*paxos.Leader).HandleDecided},
		{Replica, (*paxos.Replica).HandleDecided}},
	"ReceivePreempted": {{Leader, (*paxos.Leader).HandlePreempted}, {Replica, (*paxos.Replica).HandleAccepting}},
	"ReceiveDecision": {{Replica, (*paxos.Replica).HandleDecision}, {Leader, (*paxos.Leader).HandleDecision},
		{Bootstrap, (*paxos.Bootstrap).HandleDecision}},
	"ReceiveActive":  {{Replica, (*paxos.Replica).HandleActive}, {Leader, (*paxos.Leader).HandleActive}},
	"ReceiveStalled": {{Replica, (*paxos.Replica).HandleStalled}},
	"ReceiveJoin":    {{Replica, (*paxos.Replica).HandleJoin}, {Seed, (*paxos.Seed).HandleJoin}},
	"ReceiveAsk":     {{Acceptor, (*paxos.Acceptor).HandleAsk}},
	"ReceiveTold":    {{Replica, (*paxos.Replica).HandleTold}},
	"ReceiveWelcome": {{Replica, (*paxos.Replica).HandleWelcome}, {Leader, (*paxos.Leader).HandleWelcome},
		{Bootstrap, (*paxos.Bootstrap).HandleWelcome}},
	"RequesterSendInvoke": {{Requesters, (*paxos.Node).Invoke}, {Replica, (*paxos.Replica).HandleInvoke},
		{Answers, (*paxos.Requester).HandleInvoked}},
	"Remove":                 {{Replica, (*paxos.Replica).Remove}},
	"Cancel":                 {{Requesters, (*paxos.Node).Cancel}},
	"Read":                   {{Replica, (*paxos.Replica).Read}},
	"AskAhead":               {{Replica, (*paxos.Replica).AskAhead}},
	"ReplicaSendAsk":         {{Replica, (*paxos.Replica).SendAsk}},
	"ReplicaFollowNext":      {{Replica, (*paxos.Replica).FollowNext}},
	"ReplicaCampaign":        {{Leader, (*paxos.Replica).Campaign}},
	"ReplicaAskMissing":      {{Replica, (*paxos.Replica).AskMissing}},
	"ReplicaFillGap":         {{Replica, (*paxos.Replica).FillGap}},
	"ReplicaWriteCheckpoint": {{Replica, (*paxos.Replica).WriteCheckpoint}, {"", (*paxos.Replica).WriteState}},
	compactKey:               {{Replica, (*paxos.Node).Compact}, {"", (*paxos.Node).Snapshot}},
	"LeaderSendActive":       {{Leader, (*paxos.Leader).SendActive}},
	"LeaderRepeatDecisions":  {{Leader, (*paxos.Leader).RepeatDecisions}},
	"ScoutSendPrepare":       {{Scout, (*paxos.Scout).SendPrepare}},
	"CommanderSendAccept":    {{Commanders, (*paxos.Commander).SendAccept}},
	"BootstrapSendJoin":      {{Bootstrap, (*paxos.Bootstrap).SendJoin}},
	"Start": {{Acceptor, paxos.NewAcceptor}, {Replica, paxos.NewReplica}, {Leader, paxos.NewLeader},
		{Bootstrap, paxos.NewBootstrap}, {Seed, paxos.NewSeed}, {"", paxos.NewNode}},
}

// compactKey is the key of methods for a checkpoint that was written in the background. Its action
// is ReplicaWriteCheckpoint, but it runs other code.
const compactKey = "Compact"

// methodsKey returns the key of methods for a step.
func methodsKey(e *trace.Event) string {
	if e.Action == "ReplicaWriteCheckpoint" && e.Timer != nil && e.Timer.Slot != 0 {
		return compactKey
	}
	return e.Action
}

// absentRoles names the roles that a node does not run. It leaves out the short-lived ones: the
// Scout, the Commanders and the Requesters.
func absentRoles(x *model.Node) (names []string) {
	for name, isRunning := range map[string]bool{
		"Acceptor": x.Acceptor.Running, "Replica": x.Replica.Running, "Leader": x.Leader.Running,
		"Bootstrap": x.Bootstrap.Running, "Seed": x.Seed.Running,
	} {
		if !isRunning {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// MethodsOf lists the methods of a step, with file and line.
func MethodsOf(e *trace.Event) []string { return codeOf(methodsKey(e), "") }

// Methods lists the methods of an action, with file and line.
func Methods(action string) []string { return codeOf(action, "") }

// codeOf lists the methods of an action. The one responsible for the conjunct comes first.
func codeOf(action, conjunct string) (list []string) {
	for _, m := range methods[action] {
		text := describe(m.code)
		if m.conjunct == conjunct && len(list) > 0 {
			list = append([]string{text}, list...)
		} else {
			list = append(list, text)
		}
	}
	return list
}

// describe returns the name of a function, with file and line.
func describe(function any) string {
	f := runtime.FuncForPC(reflect.ValueOf(function).Pointer())
	file, line := f.FileLine(f.Entry())
	if i := strings.LastIndex(file, "impl/paxos/"); i >= 0 {
		file = file[i:]
	}
	_, name, _ := strings.Cut(f.Name(), "/impl/paxos.")
	return fmt.Sprintf("%s (%s:%d)", name, file, line)
}
