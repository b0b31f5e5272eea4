package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc/tlavalue"
)

// A schedule is a behavior of TLC that is stored in a file (see schedule.go). This file keeps the
// schedules of earlier releases readable. It lists their formats, and adds to their TLA+ values
// what the specification has gained since.

const (
	// In firstFormat, a member never changed its disk, and votes did not name the disk.
	firstFormat = "multipaxos replay 1"
	// In secondFormat, nodes did not store decisions on disk.
	secondFormat = "multipaxos replay 2"
	// In thirdFormat, a learner had no log.
	thirdFormat = "multipaxos replay 3"
	// In fourthFormat, a Replica ignored the slots that its Leader had given away.
	fourthFormat = "multipaxos replay 4"
	// In fifthFormat, the roles had the rules of trace version 10.
	fifthFormat = "multipaxos replay 5"
	// In sixthFormat, the roles had the rules of trace version 11.
	sixthFormat = "multipaxos replay 6"
	// In seventhFormat, the roles had the rules of trace version 12.
	seventhFormat = "multipaxos replay 7"
	// In eighthFormat, the roles had the rules of trace version 13.
	eighthFormat = "multipaxos replay 8"
	// In ninthFormat, the roles had the rules of trace version 14.
	ninthFormat = "multipaxos replay 9"
)

// A formatUpgrader converts the values of a schedule in firstFormat to the current specification.
type formatUpgrader struct {
	model *Model
	disks map[string]string // the current disk of each node
	texts map[string]string // the converted form of each message
}

// convert converts the line of a step, which has the new values of variables (Becomes), and the
// messages that are sent and discarded (Sent, Gone). Lines must come in order, because a message
// names the disk that its sender had when it was sent.
func (c *formatUpgrader) convert(l *line) {
	for _, key := range slices.Sorted(maps.Keys(l.Becomes)) {
		v := mustParse(l.Becomes[key])
		if node, ok := strings.CutPrefix(key, "disk["); ok {
			c.disks[strings.TrimSuffix(node, "]")] = atomOf(v, "disk")
		}
		l.Becomes[key] = c.value(v).Canonical()
	}
	for i, text := range l.Sent {
		l.Sent[i] = c.value(mustParse(text)).Canonical()
		c.texts[text] = l.Sent[i]
	}
	for i, text := range l.Gone {
		l.Gone[i] = c.sentMessage(text)
	}
	l.Message = c.sentMessage(l.Message)
}

// sentMessage returns the converted form of a message that was sent earlier.
func (c *formatUpgrader) sentMessage(text string) string {
	if converted, ok := c.texts[text]; ok {
		return converted
	}
	return text
}

// value converts a value recursively.
func (c *formatUpgrader) value(v tlavalue.Value) tlavalue.Value {
	items := make([]tlavalue.Value, len(v.Items))
	for i, item := range v.Items {
		if v.Kind == tlavalue.Record && v.Keys[i].Atom == "voters" {
			items[i] = c.voters(item)
		} else {
			items[i] = c.value(item)
		}
	}
	v.Items = items
	if v.Kind != tlavalue.Record {
		return v
	}
	if kind := atomOf(v, "type"); kind == `"Promise"` || kind == `"Accepted"` {
		v.Keys = slices.Clone(v.Keys)
		v = withField(v, "disk", tlavalue.Value{Atom: c.disks[atomOf(v, "from")]})
	}
	return v
}

// voters converts the table of voters. The first format maps a member to its one disk. Now a member
// has a list of disks, each with the slot from which it votes. A member that has not joined yet
// gets disk 0.
func (c *formatUpgrader) voters(v tlavalue.Value) tlavalue.Value {
	if len(v.Items) == 0 {
		return v // the node is not part of the cluster yet
	}
	voters := tlavalue.Value{Kind: tlavalue.Function}
	for _, a := range c.model.initialMembers() {
		disk := tlavalue.Value{Atom: cmp.Or(atomOf(v, fmt.Sprint(a)), "0")}
		voter := withField(tlavalue.Value{Kind: tlavalue.Record}, "disk", disk)
		voters.Keys = append(voters.Keys, number(a))
		voters.Items = append(voters.Items, tlavalue.Value{Kind: tlavalue.Sequence,
			Items: []tlavalue.Value{withField(voter, "from", number(0))}})
	}
	return voters
}

// dropStoredDecisions removes the decisions stored on disk, which schedules of the first two
// formats lack. A stored decision is an entry of the log without a ballot.
func dropStoredDecisions(x *model.Node) {
	x.Acceptor.Decided = 0
	x.Acceptor.Accepted = slices.DeleteFunc(slices.Clone(x.Acceptor.Accepted), func(e model.Entry[model.Vote]) bool {
		return e.Value.BallotNum == model.NullBallot
	})
}

// withEmptyLogs adds log |-> None to each disk in v. Only a disk's record has the field scouted.
func withEmptyLogs(v tlavalue.Value) tlavalue.Value {
	if indexOf(v, "scouted") >= 0 {
		return withField(v, "log", tlavalue.Value{Atom: "None"})
	}
	for i, item := range v.Items {
		v.Items[i] = withEmptyLogs(item)
	}
	return v
}
