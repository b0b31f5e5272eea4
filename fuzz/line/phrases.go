package line

// This file is the vocabulary from which draw.go makes random schedules. Single random moves seldom
// add up to anything, so it has phrases: usual sequences of moves. In a phrase, A, B and C stand
// for different nodes, and the small letter after a node is its move. So "Ap Be ." partitions A,
// lets B begin an election, and delivers the messages. A phrase that is listed twice is drawn twice
// as often. docs/verify/fuzzing.md describes the moves:
//
//	nodes     b lead, e campaign, s take a snapshot, t and i fire a timer, k, u and x crash
//	clients   c write, q read, a abandon the call, y retry at another node
//	messages  "." deliver until quiet, "," deliver one hop, m lose all;
//	          the node's next message: n deliver, l lose, d duplicate, z hold back
//	links     p partition the node, o cut one link, h heal all and release held messages
//	members   w wipe the disk, v bring back a previous disk, r remove, j join

// Several lists share these phrases. Each begins by losing all messages, so that no news spreads.
const (
	takeover      = "m h Ap Be . Bc ."            // the others elect B, and decide a write without A
	quietElection = "m Ae Bn An"                  // A is elected, and only B hears of it
	quietWrite    = "m Ac Bn An"                  // A decides a write, and only B has voted for it
	leftBehind    = "m Ap Bb Bc . Bc . Bs Bs m h" // A misses two writes, which B then trims from its log
)

// basics are the phrases that most schedules use.
var basics = []string{
	"Ac", "Ac .", "Ac Bn An", // writes
	"Ae", "Ae .", "Ae . Ac .", "Ae Bn An " + quietWrite, // elections
	".", ".", ",", "m", // deliveries and losses
	"Ap", "h", "h Ap", "m h Ap", // partitions
	takeover, "h Ap Be . Bc .", "m h Ap Be Be . Bc .", // a second election has a higher ballot
}

// topics add to the basics. A rare bug needs much of one thing and none of another, so each part of
// a schedule uses only some topics.
var topics = [][]string{
	{"Ap Ac", "Ap Ac Be .", "h Ap Bc .", "ABo", "h ABo", "Ac Bn", "Ae Bn An"},               // minorities
	{"An", "An", "Az", "Al", "Az Az", "Al Al", ","},                                         // single messages
	{"Ad", "Ad An", "Ad Az", "Ac Bd", "Ae Bd"},                                              // duplicates
	{"Ak", "Ak", "Ak Bk", "Ak Ae .", "Au", "Ax", "Ab Bc Ax"},                                // crashes
	{"Aq", "Aq .", "Aq Bn An", "m h Ap Bq .", "Aq Bd", "Aa", "Aa Aq"},                       // reads
	{"As", "As Ak", "As Bs", "Ab", leftBehind, leftBehind + " Ae Bn An Ac Bn An"},           // snapshots
	{"At", "At .", "i", "i .", "i . i . i .", "At At At"},                                   // timers
	{"Aw", "Aw .", "Aw Bb", "Ab", "Av", "Aj", "Aw Bb Av"},                                   // disks
	{"ABr", "ABr .", "ABr . Ab", "Ab", "Aj", "Aj Bb", "Cp ABr . Ac .", "Ap BAr . Bb"},       // members
	{"Ac Bc Cc", "Ac Bc Cc ,", "Ac Bc Cc .", "Ac Bc , , Al .", "Ac Bc , Cl", "Ac , , Bl ."}, // concurrent calls
	{"ABy", "Ac ABy", "Aa"}, // retries
}

// quietRounds replace the basics in some parts of a schedule. Most bugs of promises and votes need
// several such rounds in a row, and almost any other phrase would spread the news in between.
var quietRounds = []string{
	quietElection, quietElection, quietWrite, quietWrite, quietElection + " " + quietWrite,
	quietElection + " m Ac", "m Ac Bn", "m Ac", "m Ae Bn", // rounds that are cut short
	"m Aq Bn An", "Ak", // a read, and a crash
}

// A lateMessage has the phrases that delay one kind of message. Such a message does harm if its
// receiver takes it for a current one. So one phrase holds the message back, some of [meanwhile]
// let the cluster move on, and one releases the message when a newer one is expected.
type lateMessage struct{ hold, release []string }

var lateMessages = []lateMessage{
	{ // the response to a read
		hold:    []string{"Aq , Az .", "Ak Aq , Az .", "Aq Bn Az Ap"},
		release: []string{"Aq h An", "Aa Aq h An", "Ak Aq h An", "Ap Bc . Aq h An", "Ap Bc . Ak Aq h An"},
	},
	{ // a Promise
		hold:    []string{"Ae , Az .", "Ae Bn Ad Az .", "Ae Bn Az Ap"},
		release: []string{"Ae h An", "Ae h An Ac ,", "Ae h An Ac Cn An"},
	},
	{ // an Accepted; after the crash x, the leader lacks its own vote
		hold:    []string{"Ac , Az .", "Ac Bn Az Ap", "Ab Cc Ax Bn Az"},
		release: []string{"Ac h An", "Ae Cn An Ac h An", "h An"},
	},
	{ // a request
		hold:    []string{"Ac Bz", "Ac Bz .", "Ac Bz ACo", "Ae Bz .", "Ap Ac"},
		release: []string{"h Bn An", "Ac h Bn An", "Ae Bn An h Bn An", "Ak Ae Bn An h Bn An", "Ae Bn An Ac h Bn An"},
	},
}

// meanwhile are phrases that neither release nor lose a message that is held back.
var meanwhile = []string{
	"Ak", "Ak", "Ak Ae .", "Ae .", "Ac", "Aa", // the node that waits for the message moves on
	"Be .", "Ce .", "Bc .", "Cc .", "Ap Bc .", "Ap Cc .", "Ap Be . Bc .", "Ap Ce . Cc .", // the others do
}
