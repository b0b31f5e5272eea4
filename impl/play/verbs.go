package play

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Verb is a command of scenarios.
type Verb struct {
	Name    string
	Example string // the examples of all verbs, in order, are a scenario
	Does    string

	least, most int // number of words after the name
	run         func(w *World, words []string) error
}

// Verbs lists the commands of scenarios.
func Verbs() []Verb {
	const more = math.MaxInt
	return []Verb{
		{"cluster", "cluster 3",
			"three formatted disks, all nodes down; checkpoint=2 window=1 set when logs are cut, alpha=2 when members change, founders=2 how many found it",
			1, 5, (*World).doCluster},
		{"found", "found", "start the cluster without a fault: N1 leads, all vote", 0, 0, (*World).doFound},
		{"invoke", `invoke N2 c1#1 "add x 5"`, `call as client 1, for the first time: "add x 5" or "get x"`,
			3, more, (*World).doInvoke},
		{"read", `read N2 "get x"`, "read the state of N2, once it includes all slots executed before",
			2, more, (*World).doRead},
		{"deliver", "deliver Propose N2->N1", "deliver the messages in flight that have all these words",
			1, more, (*World).doDeliver},
		{"drop", "drop Accept *->N3", "lose these messages; * is any node", 1, more, (*World).doDrop},
		{"duplicate", "duplicate slot=2 N1->N2", "add a copy of these messages", 1, more, (*World).doDuplicate},
		{"settle", "settle N1 N2", "deliver among these nodes, or all, until nothing is in flight",
			0, more, (*World).doSettle},
		{"expect", `expect answer c1#1 slot=2 "x=5"`, "fail unless the client has this answer", 2,
			more, (*World).doExpect},
		{"expect", `expect N1 Replica machine="x=5"`, "fail unless the state of a role has these words", 2,
			more, (*World).doExpect},
		{"expect", "expect N1 no Commander", "fail if there is such a role or alarm", 2, more, (*World).doExpect},
		{"expect", "expect no Accept", "fail if such a message is in flight", 2, more, (*World).doExpect},
		{"status", "status N1 Leader", "print the state of one role of a node, or of all", 1, more, (*World).doStatus},
		{"crash", "crash N3", "end a node; its disk stays", 1, 1, (*World).doCrash},
		{"start", "start N3", `start it again; "start N1 seed" founds a cluster`, 1, 2, (*World).doStart},
		{"fire", "fire N3 Replica CatchupTimeout", "fire the alarms that have these words",
			1, more, (*World).doFire},
		{"campaign", "campaign N2", "a majority tells N2 that it is stalled, so that N2 tries to lead", 1,
			1, (*World).doCampaign},
		{"inject", "inject N3->N2 Prepare bal=(7,N3) slot=1", "deliver a message that no node has sent",
			2, more, (*World).doInject},
		{"wipe", "wipe N3", "end a node, and format its disk", 1, 1, (*World).doWipe},
		{"swap", "swap N3", "end a node if it is up, and give it its previous disk", 1, 1, (*World).doSwap},
		{"remove", "remove N1 N3", "an operator tells N1 to remove N3 from the cluster", 2, 2, (*World).doRemove},
		{"abandon", "abandon N2 c1#1", "the client stops waiting", 2, 2, (*World).doAbandon},
		{"quietly", "quietly settle", "run a command without printing the effects", 1, more, (*World).doQuietly},
		{"times", "4 times fire N2 FollowTimeout", "run a command several times", 0, more, nil},
		{"leave", "leave all", "end with these messages in flight on purpose; all is every message",
			1, more, (*World).doLeave},
	}
}

// Command runs one line of a scenario.
func (w *World) Command(line string) error {
	if w.printed == nil {
		w.printed = &strings.Builder{}
	}
	words := strings.Fields(line)
	if len(words) > 2 && words[1] == "times" {
		return w.repeat(words[0], strings.Join(words[2:], " "))
	}
	var known []string
	for _, v := range Verbs() {
		switch n := len(words) - 1; {
		case n < 0 || words[0] != v.Name || v.run == nil:
			if len(known) == 0 || known[len(known)-1] != v.Name {
				known = append(known, v.Name)
			}
		case n < v.least || n > v.most:
			return fmt.Errorf("want words as in %s, found %d after %s", v.Example, n, v.Name)
		default:
			return v.run(w, words[1:])
		}
	}
	return fmt.Errorf("want one of %s, found %q", strings.Join(known, ", "), short(words[0]))
}

// repeat runs a line several times, but stops at the first error.
func (w *World) repeat(times, line string) error {
	n, err := strconv.Atoi(times)
	if err != nil || n < 1 {
		return fmt.Errorf("want a number of times from 1 on, found %q", times)
	}
	for ; err == nil && n > 0; n-- {
		if err = w.count(); err == nil {
			err = w.Command(line)
		}
	}
	return err
}

func (w *World) doQuietly(words []string) error {
	defer func(quiet bool) { w.quiet = quiet }(w.quiet)
	w.quiet = true
	return w.Command(strings.Join(words, " "))
}
