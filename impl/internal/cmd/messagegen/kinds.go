package main

// A kind is a type that a field of a message can have, with the code that handles it in each
// package. In that code, $ stands for the field, # for the same field of another message, and @ for
// its name.
type kind struct {
	goType    string
	modelType string

	codec string // impl/trace: reads or writes it

	valid  string // checker/model: it has its type in the specification
	encode string // checker/model: appends it to b; empty for an int
	show   string // checker/model: appends it to text
	rename string // checker/model: with the clients permuted; empty if it has none
	clip   string // checker/model: without spare capacity; empty if it has none

	toModel   string // checker/internal/projection
	fromModel string // checker/internal/projection; empty if the model has only a part of it

	sameInModel string // checker/refine; empty if it is compared elsewhere
	sameInCode  string // checker/refine; empty if == compares it

	stream string // checker/internal/evaluator: writes it for TLC

	tlcArguments  string // checker/tracetlc: the arguments for a constructor of Trace.tla
	tlaParameters string // Trace.tla: the corresponding parameters
	tlaValue      string // Trace.tla: the value that they make
	isTable       bool   // its argument comes last
}

// kinds are in the order in which the model prints the fields of a message.
var kinds = []*kind{slotKind, ballotKind, proposalKind, readKind, diskKind, votesKind, stateKind, decisionsKind}

var slotKind = &kind{
	goType: "Slot", modelType: "int",
	codec:   `number(c, "@", &$)`,
	valid:   "$ > 0",
	show:    `if $ != 0 { text += fmt.Sprintf(" @ %d", $) }`,
	toModel: "int($)", fromModel: "paxos.Slot($)",
	sameInModel:  "$ == #",
	stream:       "w.ints($)",
	tlcArguments: "w.slot($)", tlaParameters: "@", tlaValue: "@",
}

var ballotKind = &kind{
	goType: "Ballot", modelType: "Ballot",
	codec:   `c.ballotField("@", &$)`,
	valid:   "c.isBallot($)",
	encode:  "$.encode(b)",
	show:    `if $ != NullBallot { text += " ballot " + p.ballot($) }`,
	toModel: "Ballot($)", fromModel: "BallotOf($)",
	sameInModel:  "$ == #",
	stream:       "w.ballot($)",
	tlcArguments: "w.ballotParts($)", tlaParameters: "@N, @L", tlaValue: "B(@N, @L)",
}

var proposalKind = &kind{
	goType: "Proposal", modelType: "Proposal",
	codec:   `c.key("@"); c.proposal(&$)`,
	valid:   "c.isProposal($)",
	encode:  "$.encode(b)",
	show:    `text += " " + p.proposal($)`,
	rename:  "to.proposal($)",
	toModel: "p.Proposal($)", fromModel: "ProposalOf($)",
	sameInModel:  "$ == #",
	stream:       "w.proposal($)",
	tlcArguments: "w.proposalParts($)", tlaParameters: "@A, @C, @S, @D", tlaValue: "P(@A, @C, @S, @D)",
}

var readKind = &kind{
	goType: "uint64", modelType: "int",
	codec:   `number(c, "@", &$)`,
	valid:   "slices.Contains(c.Reads, $)",
	show:    `text += fmt.Sprintf(" read %d", $)`,
	toModel: "int($)", fromModel: "uint64($)",
	sameInModel:  "$ == #",
	stream:       "w.ints(w.reads[[2]int{m.READER, $}])",
	tlcArguments: "w.read(e.READER, $)", tlaParameters: "@", tlaValue: "@",
}

var diskKind = &kind{
	goType: "DiskID", modelType: "int",
	codec:   `number(c, "@", &$)`,
	valid:   "c.isDisk($)",
	show:    `text += fmt.Sprintf(" @ %d", $)`,
	toModel: "int($)", fromModel: "paxos.DiskID($)",
	sameInModel:  "$ == #",
	stream:       "w.ints(w.disks[$])",
	tlcArguments: "w.disk($)", tlaParameters: "@ID", tlaValue: "@ID",
}

var votesKind = &kind{
	goType: "Slots[Vote]", modelType: "Table[Vote]",
	codec:   `c.key("@"); slots(c, &$, (*codec).vote)`,
	valid:   "isTable($, c.isVote)",
	encode:  "appendTable(b, $, Vote.encode)",
	show:    `text += " votes " + formatTable($, p.vote)`,
	rename:  "mapValues($, to.vote)",
	clip:    "slices.Clip($)",
	toModel: "Table(&$, p.Vote)", fromModel: "SlotsOf($, VoteOf)",
	sameInModel: "slices.Equal($, #)", sameInCode: "paxos.SameSlots(&$, &#)",
	stream:       "w.votes($)",
	tlcArguments: "w.votes($)", tlaParameters: "@", tlaValue: "@", isTable: true,
}

// A State is the result of the slots below the Slot of its message.
var stateKind = &kind{
	goType: "State", modelType: "MachineState",
	codec:        `c.key("@"); c.stateValue(&$)`,
	valid:        "c.IsState($)",
	encode:       "$.encode(b)",
	show:         `text += " " + p.state($)`,
	rename:       "to.state($)",
	clip:         "$.clipped()",
	toModel:      "p.State($)",
	sameInCode:   "sameState($, #)",
	stream:       "w.record(state); w.state(m.Slot, &$)",
	tlcArguments: "w.state(m.Slot, $)", tlaParameters: "@", tlaValue: "@",
}

var decisionsKind = &kind{
	goType: "Slots[Proposal]", modelType: "Table[Proposal]",
	codec:   `c.key("@"); slots(c, &$, (*codec).proposal)`,
	valid:   "isTable($, c.isProposal)",
	encode:  "appendTable(b, $, Proposal.encode)",
	show:    `text += " @ " + formatTable($, p.proposal)`,
	rename:  "mapValues($, to.proposal)",
	clip:    "slices.Clip($)",
	toModel: "Table(&$, p.Proposal)", fromModel: "SlotsOf($, ProposalOf)",
	sameInModel: "slices.Equal($, #)", sameInCode: "paxos.SameSlots(&$, &#)",
	stream:       "w.proposals($)",
	tlcArguments: "w.decisions($)", tlaParameters: "@", tlaValue: "@", isTable: true,
}
