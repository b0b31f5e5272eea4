package main

// A roleKind is a type that a field of a role can have. Its code has the placeholders of a kind,
// and NEW stands for the condition that a trace must have the field although it has not changed.
// Of the embedded kind, roles use goType, modelType, codec, encode, rename, clip, toModel,
// fromModel and stream.
type roleKind struct {
	kind

	value    string // impl/trace: the function that reads or writes a value
	delta    string // impl/trace: codes the change from # to $; empty unless it is a table or a list
	list     string // impl/trace: adds its entries to l; empty unless it is a table or a list
	jsonType string // impl/trace: its change, as encoding/json reads it

	text string // checker/model: its text for people

	same string // checker/refine: the model's $ equals the code's #; empty if it is compared by hand

	stateKey string // checker/explore: adds it to the key of a state

	tlcValue  string // checker/tracetlc: its value in TLA+
	tlcChange string // checker/tracetlc: adds the change from # to $ as a patch; empty for a whole value
}

// roleKinds are the types that any field of a role can have.
var roleKinds = []roleKind{roleSlot, roleBallot, roleProposal, roleBool, roleCounter, roleAddress, roleAddresses,
	roleDisk, roleVotes, roleProposals}

var roleSlot = roleKind{
	kind:  *slotKind,
	value: "integer", jsonType: "paxos.Slot",
	text:     "fmt.Sprint($)",
	same:     "$ == int(#)",
	stateKey: "e.num(uint64($))",
	tlcValue: "w.slot($)",
}

var roleBallot = roleKind{
	kind:  *ballotKind,
	value: "(*codec).ballot", jsonType: "paxos.Ballot",
	text:     "p.ballot($)",
	same:     "sameBallot($, #)",
	stateKey: "e.message(paxos.Active{BallotNum: $})",
	tlcValue: "w.ballot($)",
}

var roleProposal = roleKind{
	kind:  *proposalKind,
	value: "(*codec).proposal", jsonType: "paxos.Proposal",
	text:     "p.proposal($)",
	same:     "sameProposal(&$, #)",
	stateKey: "e.message(paxos.Decision{Proposal: $})",
	tlcValue: "w.proposal($)",
}

var roleBool = roleKind{
	kind: kind{
		goType: "bool", modelType: "bool",
		encode:  "appendBool(b, $)",
		toModel: "$", fromModel: "$",
		stream: "w.tag('b', bit($))",
	},
	value: "(*codec).boolean", jsonType: "bool",
	text:     "fmt.Sprint($)",
	same:     "$ == #",
	stateKey: "e.flag($)",
	tlcValue: "tlaBool($)",
}

var roleCounter = roleKind{
	kind: kind{
		goType: "uint64", modelType: "int",
		toModel: "int($)", fromModel: "uint64($)",
		stream: "w.ints($)",
	},
	value: "integer", jsonType: "uint64",
	text:     "fmt.Sprint($)",
	same:     "$ == int(#)",
	stateKey: "e.num($)",
	tlcValue: "w.number($)",
}

var roleAddress = roleKind{
	kind: kind{
		goType: "Address", modelType: "Address",
		toModel: "model.Address($)", fromModel: "paxos.Address($)",
		stream: "w.ints(w.node($))",
	},
	value: "(*codec).address", jsonType: "paxos.Address",
	text:     "fmt.Sprint($)",
	same:     "$ == int(#)",
	stateKey: "e.num(uint64($))",
	tlcValue: "w.address($)",
}

var roleAddresses = roleKind{
	kind: kind{
		goType: "Addresses", modelType: "Nodes",
		codec:   `c.key("@"); c.addresses(&$)`,
		encode:  "appendNumber(b, int($))",
		toModel: "model.Nodes($)", fromModel: "paxos.Addresses($)",
		stream: "w.nodes($)",
	},
	value: "(*codec).addresses", jsonType: "addresses",
	text:     "$.String()",
	same:     "$ == model.Nodes(#)",
	stateKey: "e.num(uint64($))",
	tlcValue: "w.set($)",
}

var roleDisk = roleKind{
	kind:  *diskKind,
	value: "integer", jsonType: "paxos.DiskID",
	text:     "fmt.Sprint($)",
	same:     "$ == int(#)",
	stateKey: "e.num(uint64($))",
	tlcValue: "w.disk($)",
}

var roleVotes = roleKind{
	kind:      *votesKind,
	delta:     `changeSlots(c, "@", NEW, &#, $, (*codec).vote)`,
	list:      `addSlots(l, "@", $)`,
	jsonType:  "slotsDelta[paxos.Vote]",
	text:      "formatTable($, p.vote)",
	same:      "sameVotes($, &#)",
	stateKey:  "e.message(paxos.Promise{AcceptedProposals: $})",
	tlcChange: `addTableChange(w, &r, isNew, "@", #, $, w.vote, w.votes)`,
}

var roleProposals = roleKind{
	kind:      *decisionsKind,
	delta:     `changeSlots(c, "@", NEW, &#, $, (*codec).proposal)`,
	list:      `addSlots(l, "@", $)`,
	jsonType:  "slotsDelta[paxos.Proposal]",
	text:      "formatTable($, p.proposal)",
	same:      "sameProposals($, &#)",
	stateKey:  "e.proposals($)",
	tlcChange: `addTableChange(w, &r, isNew, "@", #, $, w.proposal, w.decisions)`,
}

// with returns a changed copy of k.
func (k roleKind) with(change func(*roleKind)) roleKind {
	change(&k)
	return k
}

// ownKinds are for the fields whose type does not say how to handle them.
var ownKinds = map[string]roleKind{
	// These two tables are long, so the validator compares them through a cache.
	"Acceptor.Accepted": roleVotes.with(func(k *roleKind) { k.same = "" }),
	"Replica.Decisions": roleProposals.with(func(k *roleKind) { k.same, k.delta = "", "c.decided = "+k.delta }),

	// For TLC, the reads of each node are renumbered.
	"Replica.Reading": roleCounter.with(func(k *roleKind) {
		k.stream, k.tlcValue = "w.ints(w.reads[[2]int{w.self, $}])", "w.read(w.node, $)"
	}),
	"Replica.Told": {
		kind: kind{
			goType: "[]Open", modelType: "Table[Unused]",
			encode:  "appendTable(b, $, Unused.encode)",
			clip:    "slices.Clip($)",
			toModel: "Told($)", fromModel: "ToldOf($)",
			stream: "w.told($)",
		},
		delta:    `changeList(c, "@", NEW, &#, $, senderOf, cmp.Compare, (*codec).readResponse, (*codec).address)`,
		list:     `addTold(l, "@", $)`,
		jsonType: "listDelta[paxos.Address, paxos.Open]",
		text:     "formatTold($)",
		same:     "slices.EqualFunc($, #, sameTold)",
		tlcValue: "w.told($)",
	},
	"Seed.Disks": {
		kind: kind{
			goType: "Voters", modelType: "Table[int]",
			encode:  "appendTable(b, $, encodeNumber)",
			clip:    "slices.Clip($)",
			toModel: "SeedDisks($)", fromModel: "SeedDisksOf($)",
			stream: "w.seedDisks($)",
		},
		delta:    `changeList(c, "@", NEW, &#, $, addressOf, cmp.Compare, (*codec).voter, (*codec).address)`,
		list:     `addVoters(l, "@", $)`,
		jsonType: "listDelta[paxos.Address, paxos.Voter]",
		text:     "formatDisks($)",
		same:     "slices.Equal($, projection.SeedDisks(#))",
		tlcValue: "w.seedDisks($)",
	},

	// These two have no modelType, because the model keeps them in a MachineState.
	"Replica.Sessions": {
		kind:      kind{goType: "Sessions"},
		delta:     `changeList(c, "@", NEW, &#, $, clientOf, cmp.Compare, (*codec).session, integer)`,
		list:      `addSessions(l, "@", $)`,
		jsonType:  "listDelta[paxos.ClientID, paxos.Session]",
		text:      "p.sessions($)",
		tlcChange: `w.addSessionChange(&r, isNew, "@", #, $)`,
	},
	"Replica.Voters": {
		kind:     kind{goType: "Voters"},
		delta:    `c.changeVoters("@", NEW, &#, $)`,
		list:     `addVoters(l, "@", $)`,
		jsonType: "listDelta[voterKey, paxos.Voter]",
		text:     "formatVoters(r.Voters)",
		tlcValue: "w.voters($)",
	},
}
