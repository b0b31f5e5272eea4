package sim

// This file lists the properties that the simulator checks, and says for each whether it is harm,
// which is wrong in any design, or a rule, which only today's design keeps. Someone who changes the
// protocol may drop a rule, so that runs go on when they break it.

// A Class says what the failure of a property means for a changed protocol.
type Class uint8

const (
	// Harm matters in any design: responses that no order explains, different executed values or
	// states, a call that never ends, a panic.
	Harm Class = iota

	// A Rule is something that today's design keeps in order to prevent harm. Another design may
	// break it, and still be safe.
	Rule
)

// A Property declares the name under which a check fails.
type Property struct {
	Class Class

	// PartOf is set for a rule that shares its check with a harm, and names that harm. For example,
	// the check at the end of a run fails Liveness if a call is open, and AllCatchUp if a node is
	// only behind. Such failures are shrunk and explained in the same way.
	PartOf string
}

// The properties that other packages refer to.
const (
	// Progress is the property that a connected majority serves its clients. Probes, which make one
	// call while some faults stay, check it, and so does Options.MaxSilence.
	Progress = "Progress"

	// CallsKeepBound is the rule that a probe's call ends within the time that today's timers
	// allow.
	CallsKeepBound = "CallsKeepBound"

	// ToleratesMinority is the rule that the cluster tolerates the failure of any minority. It
	// fails in place of Progress or Liveness if the majority that is stuck is too small for one of
	// the protocol's quorums. A design with larger quorums drops it.
	ToleratesMinority = "ToleratesMinority"

	// ReadsSeeAll is the rule that a read sees the effects of all slots that any node executed
	// before the read began.
	ReadsSeeAll = "ReadsSeeAll"
)

// Properties declares each property that the simulator checks. One name never stands for both harm
// and a rule. A name that is missing here counts as harm, so that no option can switch it off.
var Properties = map[string]Property{
	"Agreement":   {Class: Harm}, // no two nodes execute different values in a slot
	"SameState":   {Class: Harm}, // nodes that have executed the same slots have the same state
	"Durability":  {Class: Harm}, // a node can open its log
	"NoPanic":     {Class: Harm},
	"Termination": {Class: Harm}, // each step returns
	"Liveness":    {Class: Harm}, // each call ends once the faults have ended
	"Budget":      {Class: Harm}, // the run ends within its number of steps
	Progress:      {Class: Harm},
	"Partition":   {Class: Harm}, // a cut link carries no message, or else the simulator is at fault

	"PromisesNeverFall":  {Class: Rule},
	"BallotsNeverFall":   {Class: Rule}, // each campaign of a node has a higher ballot
	"OneValuePerBallot":  {Class: Rule},
	"OneLeaderPerBallot": {Class: Rule},
	ReadsSeeAll:          {Class: Rule},
	"StagesAdvance":      {Class: Rule}, // a disk that has had a vote is never a learner's again
	"ExecutedIsStored":   {Class: Rule}, // a learner stores each slot that it executes
	"OneAlarmOfAKind":    {Class: Rule}, // a role sets no timer that is already pending
	"DurableAgrees":      {Class: Rule}, // Node.Durable equals the node's disk

	"DecisionsOutliveStep": {Rule, "Agreement"},  // the first node to execute a slot keeps its decision
	"RecoversWrites":       {Rule, "Durability"}, // a node recovers exactly what it has written
	"AllCatchUp":           {Rule, "Liveness"},   // a node catches up even if no client calls there
	CallsKeepBound:         {Rule, Progress},
	ToleratesMinority:      {Rule, Progress},
	"FallsQuiet":           {Rule, Progress}, // a cluster without clients stops voting
	"SendsHeartbeats":      {Rule, Progress},
}
