package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// This file lists the moves of the scenario language, and runs one line of a scenario.
//
// A line such as "crash N3" begins with a verb, which selects a method of the World, the scenario's
// cluster. The table in Verbs is also the help text of check play.

// A Verb is a kind of move.
type Verb struct {
	Name    string
	Example string // Example is a valid line. The examples of all verbs, in order, form a scenario.
	Does    string // Does is the help text.

	minArgs, maxArgs int // number of words after the name
	run              func(w *World, words []string) error
}

// Verbs lists the moves of scenarios. "expect" has an entry for each of its forms. "times" has no
// method, because it is the second word of its line.
func Verbs() []Verb {
	const many = math.MaxInt // any number of words
	return []Verb{
		{"cluster", "cluster 3",
			"define a cluster, with all nodes down; options: checkpoint=2 window=1 (log compaction), " +
				"alpha=2 (delay of membership changes), founders=2 (initial members), " +
				"sessions=2 (clients remembered), catchup=512 (bytes of missed decisions in a response)",
			1, 8, (*World).doCluster},
		{"machine", `machine registers ""`, "select registers, bank or kv, and the snapshot of its first state",
			2, many, (*World).doMachine},
		{"bootstrap", "bootstrap", "bootstrap the cluster without faults: N1 leads, all vote; " +
			`after "bootstrap clean", all vote, but no ballot or slot has been used`,
			0, 1, (*World).doBootstrap},
		{"invoke", `invoke N2 c1#1 "add x 5"`, `submit command 1 of client 1: "add x 5" or "get x"`,
			3, many, (*World).doInvoke},
		{"read", `read N2 "get x"`, "start a linearizable read at N2",
			2, many, (*World).doRead},
		{"deliver", "deliver Propose N2->N1",
			"deliver the messages in flight that have all these words; a last word nth=2 selects only the second",
			1, many, (*World).doDeliver},
		{"drop", "drop Accept *->N3", "drop these messages; * is any node", 1, many, (*World).doDrop},
		{"duplicate", "duplicate slot=2 N1->N2", "add a copy of these messages", 1, many, (*World).doDuplicate},
		{"settle", "settle N1 N2", "deliver among these nodes, or all, until nothing is in flight",
			0, many, (*World).doSettle},
		{"expect", `expect answer c1#1 slot=2 "x=5"`,
			`fail unless a client has got a response with these words; the run's first read is "read 1"`,
			2, many, (*World).doExpect},
		{"expect", "expect no answer c1#1 slot=3", "fail if a client has got such a response",
			2, many, (*World).doExpect},
		{"expect", `expect chosen slot=2 "add x 5"`, "fail unless a majority has voted for this in one ballot",
			2, many, (*World).doExpect},
		{"expect", "expect no chosen slot=3", "fail if a majority has voted for this in one ballot",
			2, many, (*World).doExpect},
		{"expect", "expect sent N2->N1 Accepted", "fail unless such a message was ever sent",
			2, many, (*World).doExpect},
		{"expect", "expect no sent Accept slot=3", "fail if such a message was ever sent", 2, many, (*World).doExpect},
		{"expect", "expect no Accept", "fail if such a message is in flight now", 2, many, (*World).doExpect},
		{"expect", `expect N1 Replica machine="x=5"`, "fail unless N1 is up, and has a role or timer with these words",
			2, many, (*World).doExpect},
		{"expect", "expect N1 no Commander", "fail unless N1 is up, and has no role or timer with these words",
			2, many, (*World).doExpect},
		{"expect", "expect timer N2 FollowTimeout 250ms", "fail unless this timer was last set to this time",
			2, many, (*World).doExpect},
		{"compact", "compact N1 slot=3 window=1", "write a checkpoint before this slot, and keep so many slots below it",
			3, 3, (*World).doCompact},
		{"status", "status N1 Leader", "print the state of one role of a node, or of all", 1, many, (*World).doStatus},
		{"crash", "crash N3", "crash a node; its disk survives", 1, 1, (*World).doCrash},
		{"expect", "expect down N3", "fail if the node is running", 2, many, (*World).doExpect},
		{"start", "start N3", `start a node; "start N1 seed" bootstraps a cluster`, 1, 2, (*World).doStart},
		{"fire", "fire N3 Replica CatchupTimeout", "fire the timers that have these words",
			1, many, (*World).doFire},
		{"campaign", "campaign N2",
			`a majority reports Stalled to N2, so that N2 tries to lead; "campaign N2 now" needs no majority`,
			1, 2, (*World).doCampaign},
		{"cut", "cut N1 N3", "cut a link: messages between these nodes are lost when they are delivered",
			2, 2, (*World).doCut},
		{"heal", "heal N1 N3", "restore a link", 2, 2, (*World).doHeal},
		{"recover", "recover", "end all faults, and fire timers until no client waits; fail if one still does",
			0, 0, (*World).doRecover},
		{"defer", "defer N3 on", `keep a learner from asking for a vote, until "off" or a crash`, 2, 2, (*World).doDefer},
		{"inject", "inject N3->N2 Prepare bal=(7,N3) slot=1", "deliver a message that no node has sent",
			2, many, (*World).doInject},
		{"wipe", "wipe N3", "crash a node if it is up, and replace its disk with an empty one", 1, 1, (*World).doWipe},
		{"swap", "swap N3", "crash a node if it is up, and restore its previous disk, or one such as disk=31",
			1, 2, (*World).doSwap},
		{"remove", "remove N1 N3", "an operator tells N1 to remove N3 from the cluster", 2, 2, (*World).doRemove},
		{"abandon", "abandon N2 c1#1", "the client stops waiting", 2, 2, (*World).doAbandon},
		{"quietly", "quietly settle", "run a command without printing the effects", 1, many, (*World).doQuietly},
		{"times", "4 times fire N2 FollowTimeout", "run a command several times", 0, many, nil},
		{"leave", "leave all", "end with these messages in flight on purpose; all is every message",
			1, many, (*World).doLeave},
	}
}

// Command runs one line of a scenario. Each line may take maxSteps steps. Exceeding them is a
// failure of the protocol only if the line has little work; see countStep.
func (w *World) Command(line string) error {
	w.steps, w.isSmallLine = 0, w.hasLittleWork()
	return w.runMove(line)
}

// runMove runs a line, or the rest of a line after "quietly" or "4 times".
func (w *World) runMove(line string) error {
	if w.printed == nil {
		w.printed = &strings.Builder{}
	}
	words := splitWords(line)
	if len(words) == 0 {
		return errors.New("the command is empty")
	}
	if len(words) > 2 && words[1] == "times" {
		return w.repeat(words[0], strings.Join(words[2:], " "))
	}
	var known []string
	for _, v := range Verbs() {
		switch n := len(words) - 1; {
		case words[0] != v.Name || v.run == nil:
			if !slices.Contains(known, v.Name) {
				known = append(known, v.Name)
			}
		case n < v.minArgs || n > v.maxArgs:
			return fmt.Errorf("wrong number of arguments (%d) for %s; for example: %s", n, v.Name, v.Example)
		default:
			err := v.run(w, words[1:])
			// Report a violation of safety that has not interrupted the move.
			err, w.deferred = cmp.Or(err, w.deferred), nil
			return err
		}
	}
	return fmt.Errorf("unknown command %q: must be one of %s", truncate(words[0]), strings.Join(known, ", "))
}

// repeat runs a line several times, but stops at the first error.
func (w *World) repeat(times, line string) error {
	n, err := strconv.Atoi(times)
	if err != nil || n < 1 {
		return fmt.Errorf("invalid count %q: must be a positive integer", times)
	}
	w.isSmallLine = w.isSmallLine && n == 1 // repetition alone may reach maxSteps
	for ; err == nil && n > 0; n-- {
		if err = w.countStep(); err == nil {
			err = w.runMove(line)
		}
	}
	return err
}

func (w *World) doQuietly(words []string) error {
	defer func(quiet bool) { w.quiet = quiet }(w.quiet)
	w.quiet = true
	return w.runMove(strings.Join(words, " "))
}
