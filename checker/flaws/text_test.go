package flaws

const head = `# What breaks without each rule

Each model of ` + "`spec/Flaws.tla`" + ` leaves one rule out of ` + "`spec/MultiPaxos.tla`" + `, and TLC finds the shortest run that breaks a
property. The control is the same model with the rule in place; it passes. ` + "`check spec --tier flaws`" + ` runs them all.

This page is generated: ` + "`make docs`" + ` writes it. ` + "`go test ./checker/flaws -ladders`" + ` has TLC find the runs again.

To read a ladder: each column is a node. ● is the node that takes the step, an arrow is a message that arrives in this step, x a message
that is lost, C a crash with its restart. The lines below a step show what changed and what was sent. A message that never arrives
was lost or is late. (1,N2) is a ballot, c1#1 the first command of client c1, and "c1#1 in (1,N2)" a vote.

`

const halves = `
Some rules back each other up: nothing breaks when only one of the two is left out. These models show it, and pass:

`

const absent = `
S6, L11, L16, L18 and L19 have no model, because the specification has no state for them. They are planted in the Go code only: ` + "`fuzz/zoo/bugs`" + `.
` + "`LeaderMay`" + ` and ` + "`LeaderFenced`" + ` have none either: since each disk has its own ballots, they matter for safety only with ballots of earlier releases.
`

// how says in a sentence or two what happens in the ladder.
var how = map[string]string{
	"Half":      "With three nodes one is a quorum. N1 and N2 each lead on their own promise, and each decides its own command.",
	"View":      "N1 leads and decides with itself alone; the majority of N2, which is N2 and N3, knows nothing of it.",
	"Lowest":    "N1 finds two votes when it leads again: its own old one, and the one of N2's ballot, which is decided. It takes the old one.",
	"Ignored":   "N3 tells N2 what it accepted, and N2 proposes its own command all the same.",
	"S1":        "N1 has promises for (1,N1), is refused, moves on to (2,N1), and takes the old promises for that ballot. N2 decided in between, and nobody who promised (1,N1) knew of it.",
	"S2":        "N3 is in both majorities. After its crash it neither knows that it voted for N1's command, nor tells N2.",
	"Promise":   "N3 promised (1,N2) and voted in it. After its crash it accepts from N1 in (1,N1), whose promises are from before; N1 saw no vote. N2 decided, and N1 decides otherwise.",
	"Remembers": "N1 voted for its own command, learns that N2's was decided, and executes that. Its disk takes slot 1 for decided, and has the old vote there. After the crash N1 executes its own command.",
	"Overrules": "N1 knows that N2's command was decided, and has it on disk. Then its own Accept of a lower ballot arrives. The vote takes the place of the decision, and after the crash N1 executes it.",
	"S3":        "The second life of N1 uses (1,N1) again. Promises and acceptances of the first life count, though they were for another command. Taking out the durable ballot is enough for this.",
	"B":         "N1 asks again, in its second life. What is left of the first is refused, and both refusals count as acceptances in the second: decided, and no Acceptor has a vote.",
	"C":         "N3 refused N1's first ballot, and the message arrives twice. The second time N1 leads already, with a ballot above; it gives that up and takes the same one again. The old promises count again, for another command.",
	"D":         "N3 tells N2 that it accepted N1's command, which is decided. N2's own waits, and comes first.",
	"Order":     "N2 has the decision of slot 2 and not that of slot 1, which N1 executed first.",
	"Twice":     "A command that was proposed for two slots, as after a crash of its Replica, is decided in both, which is right, and executed in both.",
	"S5":        "The client calls the same command again. It is executed again, and answered with another slot.",
	"S4":        "N1 founds a cluster with N3, crashes, and founds another one with the Join of N3 that still travels. Its first ballot and its votes are forgotten; what N3 said in the first cluster counts in the second.",
	"L1":        "In its second life N1 adopts what was accepted in its first, and asks nobody to accept it again. It holds the slot for taken and ignores every Propose for it.",
	"L2":        "N1 is refused by N3, which promised N2, which is down. When the command is proposed again N1 knows the slot, and does nothing.",
	"L4":        "The Decision for N2 is lost. N2 learns that there is one, and asks, and is not answered.",
	"L5":        "N1's command lost slot 1. It stays noted for slot 1, so that every retry, the first one at once, goes there again and never to slot 2.",
	"L6":        "Slot 2 is decided, slot 1 is not, and nobody proposes for it.",
	"L7":        "N1 and N2 of five are down. The other three turn from N1 to N2, and then no further.",
	"L8":        "N1 answers N3's Join, and then slot 1 is decided. The Decision arrives first. (Decisions and Joins arrive once in this model, and nothing tells N3 of slot 1. With heartbeats it asks for it, a little later.)",
	"L9":        "The slot of N1's command was decided otherwise. N1 notes that and proposes nothing until the client's Requester asks again, and then perhaps for another slot that it knows to be decided. It is late and not stuck: each retry moves one slot up.",
	"L10":       "The client calls again what was executed, because it never saw the answer. It is never answered.",

	"Ahead":      "N1 does not know that it left, and decides slot 3 alone. So does N2, which knows.",
	"AtOnce":     "N1 works on three slots at once, and decides slot 3 before it executes the changes. For N2 they count there.",
	"NextOnly":   "N1 decided slot 5 alone. N2 votes alone in slot 3, asks itself, and has N1 accept another command for slot 5 in a higher ballot.",
	"GoesOn":     "N2 leads from before N1 came, and so never asked N1 what it accepted. N1 decided slot 3 alone, and accepts another command from N2.",
	"AnyDisk":    "N3 voted for N2's command, which is decided, and lost its disk. It votes again with the next one, and after a crash no longer knows the decision. N1 does not know of that disk, and counts it.",
	"Returns":    "The second disk of N3 asks for the votes from slot 2 on. The first disk returns, uses the same ballot, and counts the late Promise, which omits the vote in slot 1.",
	"NobodyLeft": "Slot 1 has the only member leave, and nobody can decide slot 2.",
}
