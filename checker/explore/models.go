package explore

import "multipaxos/impl/paxos"

// commands returns the commands 1 to seqs of each of the clients 1 to clients.
func commands(clients, seqs int) (list []Command) {
	for c := 1; c <= clients; c++ {
		for s := 1; s <= seqs; s++ {
			list = append(list, Command{paxos.ClientID(c), uint64(s)})
		}
	}
	return list
}

// These aliases keep the table below short.
type (
	addresses = []paxos.Address
	slotList  = []paxos.Slot
	rounds    = []uint64
	kinds     = []string
)

// Models lists the small clusters that "check dev explore" can search; [Model] explains the fields.
// Each model enables only the actions that one part of the protocol needs, so that all its states
// can be visited.
//
// If About begins with the name of a model in spec/, such as MCVotes, this is the same model. But
// it keeps the messages that can have no further effect, which TLC discards. An About such as
// "duel, where ..." begins with the name of another model in this table. Steps lists the enabled
// actions, Sometimes the events that the search must reach, and States the number of states that it
// must find.
var Models = []Model{
	{Name: "clients", About: "MCClients: one command is called at two nodes, again and again",
		Nodes: 3, Commands: commands(1, 1), Callers: addresses{1, 2}, Candidates: addresses{1}, CheckpointEvery: 1,
		Window: 1, MaxSlot: 2, MaxBallot: rounds{1, 0, 0}, Steps: kinds{"ReceiveDecision", "Invoke"}, Live: true,
		Sometimes: kinds{valueDecided, clientAnswered}, States: 11_684},
	{Name: "single", About: "one node leads with two commands for one slot, and all learn",
		Nodes: 3, Commands: commands(2, 1), Candidates: addresses{1}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 1, MaxBallot: rounds{1, 0, 0}, Proposed: slotList{1}, Steps: kinds{"ReceiveDecision"}, Live: true,
		Sometimes: kinds{valueDecided}, States: 4625},
	{Name: "history", About: "two clients call at one node, and what they see is linearizable", Nodes: 3,
		Commands: commands(2, 1), Callers: addresses{1}, Candidates: addresses{1}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 2, MaxBallot: rounds{1, 0, 0}, Steps: kinds{"ReceiveDecision", "Invoke"}, History: true,
		InFlight: true, Sometimes: kinds{valueDecided, clientAnswered}, States: 414_043},
	{Name: "read", About: "two nodes read while a command is decided, and what clients see is linearizable",
		Nodes: 2, Commands: commands(1, 1), Callers: addresses{1, 2}, Candidates: addresses{1}, CheckpointEvery: 9,
		Window: 1, MaxSlot: 1, MaxBallot: rounds{1, 0}, Proposed: slotList{1},
		Steps: kinds{"ReceiveDecision", "ReceiveAsk", "ReceiveTold", "Read"}, Reads: []uint64{1}, History: true,
		Sometimes: kinds{valueDecided, clientAnswered}, States: 214_508},
	{Name: "once", About: "clients, where messages are delivered once or never", Nodes: 3,
		Commands: commands(1, 1), Callers: addresses{1, 2}, Candidates: addresses{1}, CheckpointEvery: 1,
		Window: 1, MaxSlot: 2, MaxBallot: rounds{1, 0, 0}, Steps: kinds{"ReceiveDecision", "Invoke"}, InFlight: true,
		Sometimes: kinds{valueDecided}, States: 3980},
	{Name: "returns", About: "N3 leads on its second disk, and then on its first, which has missed the replacement",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{3}, CheckpointEvery: 9, Window: 1, Alpha: 1,
		Replaced: 3, DisksReturn: true, MaxCrashes: 1, MaxSlot: 2, MaxBallot: rounds{0, 0, 1}, Proposed: slotList{1, 2},
		Steps: kinds{"ReceiveDecision", "ReturnRestart"}, InFlight: true,
		Sometimes: kinds{valueDecided, adoptedReproposed}, States: 551_539, Slow: true},
	{Name: "duel", About: "two nodes compete for one slot with one command",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 1, MaxBallot: rounds{1, 1, 0}, Proposed: slotList{1},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed}, Slow: true},
	{Name: "adopt",
		About: "duel, where messages are delivered once or never, and what a leader adopts is decided in the end",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1, MaxSlot: 1,
		MaxBallot: rounds{1, 1, 0}, Proposed: slotList{1}, Steps: kinds{"ReceiveDecision"}, InFlight: true, Live: true,
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed}, States: 2_671_890},
	{Name: "forget", About: "one node leads before and after a crash, with one command",
		Nodes: 3, Commands: commands(1, 1),
		Candidates: addresses{1}, CheckpointEvery: 1, Window: 1, MaxCrashes: 1, MaxSlot: 1, MaxBallot: rounds{2, 0, 0},
		Proposed: slotList{1}, Steps: kinds{"CrashRestart"}, Sometimes: kinds{valueDecided, adoptedReproposed,
			promiseSurvives, voteSurvives}, States: 3_925_658, Slow: true},
	{Name: "lead", About: "one node leads with two commands for two slots, and the others learn",
		Nodes: 3, Commands: commands(2, 1), Candidates: addresses{1}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 2, MaxBallot: rounds{1, 0, 0}, Proposed: slotList{1, 2}, Steps: kinds{"ReceiveDecision"},
		Sometimes: kinds{valueDecided, duplicateSkipped}, States: 2_035_201, Slow: true},
	{Name: "reborn", About: "MCReborn: one node leads before and after a crash", Nodes: 3, Commands: commands(2, 1),
		Candidates: addresses{1}, CheckpointEvery: 1, Window: 1, MaxCrashes: 1, MaxSlot: 1, MaxBallot: rounds{2, 0, 0},
		Proposed: slotList{1}, Steps: kinds{"CrashRestart"}, Sometimes: kinds{valueDecided, adoptedReproposed,
			promiseSurvives, voteSurvives}, States: 8_752_098, Slow: true},
	{Name: "relive", About: "reborn, and Decisions are learned", Nodes: 3, Commands: commands(2, 1),
		Candidates: addresses{1}, CheckpointEvery: 1, Window: 1, MaxCrashes: 1, MaxSlot: 1, MaxBallot: rounds{2, 0, 0},
		Proposed: slotList{1}, Steps: kinds{"ReceiveDecision", "CrashRestart"}, Sometimes: kinds{valueDecided,
			adoptedReproposed, promiseSurvives, voteSurvives}, States: 26_681_922, Slow: true},
	{Name: "votes", About: "MCVotes: two nodes compete for one slot with two commands",
		Nodes: 3, Commands: commands(2, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 1, MaxBallot: rounds{1, 1, 0}, Proposed: slotList{1},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed}, States: 29_506_721, Slow: true},
	{Name: "ballots", About: "MCBallots: three ballots, node 1, node 2, node 1 again",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 1, MaxBallot: rounds{2, 1, 0}, Proposed: slotList{1},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed}, Slow: true},
	{Name: "rivals",
		About: "two nodes compete with two ballots each, and any one node crashes; far too large to exhaust",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1,
		MaxCrashes: 1, MaxSlot: 1, MaxBallot: rounds{2, 2, 0}, Proposed: slotList{1}, Steps: kinds{"CrashRestart"},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed, promiseSurvives, voteSurvives}, Slow: true},
	{Name: "learn", About: "MCLearn: as votes, and Decisions are learned",
		Nodes: 3, Commands: commands(2, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 1, MaxBallot: rounds{1, 1, 0}, Proposed: slotList{1}, Steps: kinds{"ReceiveDecision"},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed}, States: 104_191_457, Slow: true},
	{Name: "crash", About: "MCCrash: as votes, and any one node crashes",
		Nodes: 3, Commands: commands(2, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1, MaxCrashes: 1,
		MaxSlot: 1, MaxBallot: rounds{1, 1, 0}, Proposed: slotList{1}, Steps: kinds{"CrashRestart"},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed, promiseSurvives, voteSurvives}, Slow: true},
	{Name: "gap", About: "MCGap: slot 2 is proposed for, and slot 1 is filled with a no-op",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1, 2}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 2, MaxBallot: rounds{1, 1, 0}, Proposed: slotList{2},
		Steps:     kinds{"ReceiveDecision", "FireReplicaAskMissing", "FireScoutSendPrepare"},
		Sometimes: kinds{valueDecided, leaderPreempted, adoptedReproposed, gapFilled}, Slow: true},
	{Name: "fill", About: "one node leads, and fills slot 1 with a no-op when it is asked",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 2, MaxBallot: rounds{1, 0, 0}, Proposed: slotList{2},
		Steps:     kinds{"ReceiveDecision", "FireReplicaAskMissing", "FireScoutSendPrepare"},
		Sometimes: kinds{valueDecided, gapFilled}, States: 1_855_161},
	{Name: "checkpoint", About: "one node leads, and all write checkpoints",
		Nodes: 3, Commands: commands(1, 1), Candidates: addresses{1}, CheckpointEvery: 1, Window: 1,
		MaxSlot: 1, MaxBallot: rounds{1, 0, 0}, Proposed: slotList{1},
		Steps:     kinds{"ReceiveDecision", "ReceiveWelcome", "FireReplicaAskMissing", "FireReplicaWriteCheckpoint"},
		Sometimes: kinds{valueDecided}, States: 9065},
	{Name: "welcome", About: "MCWelcome: checkpoints, and a node brought up to date by one", Nodes: 3,
		Commands: commands(1, 1), Candidates: addresses{1}, CheckpointEvery: 1, Window: 1, MaxCrashes: 1, MaxSlot: 2,
		MaxBallot: rounds{1, 0, 0}, Proposed: slotList{1, 2}, Steps: kinds{"ReceiveDecision", "ReceiveWelcome",
			"FireReplicaAskMissing", "FireReplicaWriteCheckpoint", "CrashRestart"}, Sometimes: kinds{valueDecided,
			duplicateSkipped, gapFilled, slotsForgotten, nodeWelcomed, voteSurvives}, Slow: true}}
