package sim

// This file lists the properties that the simulator checks, and says for each whether it is harm or
// a rule. Someone who changes the protocol may drop a rule, so that runs go on when they break it.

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

	// PartOf is set for a rule whose check also finds harm, and names that harm. The two fail at
	// the same point of a run, so they are shrunk and explained in the same way.
	PartOf string
}

// The properties that other packages refer to.
const (
	// Progress is the property that a connected majority serves its clients. Probes check it, and
	// so does Options.MaxSilence.
	Progress = "Progress"

	// CallsKeepBound is the rule that a probe's call ends within the time that today's timers
	// allow.
	CallsKeepBound = "CallsKeepBound"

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
	"BallotsNeverFall":   {Class: Rule},
	"OneValuePerBallot":  {Class: Rule},
	"OneLeaderPerBallot": {Class: Rule},
	ReadsSeeAll:          {Class: Rule},
	"StagesAdvance":      {Class: Rule},
	"ExecutedIsStored":   {Class: Rule},
	"OneAlarmOfAKind":    {Class: Rule},
	"DurableAgrees":      {Class: Rule},

	"DecisionsOutliveStep": {Rule, "Agreement"},  // the first node to execute a slot keeps its decision
	"RecoversWrites":       {Rule, "Durability"}, // a node recovers exactly what it has written
	"AllCatchUp":           {Rule, "Liveness"},   // a node catches up even if no client calls there
	CallsKeepBound:         {Rule, Progress},
	"FallsQuiet":           {Rule, Progress}, // a cluster without clients stops voting
	"SendsHeartbeats":      {Rule, Progress},
}
