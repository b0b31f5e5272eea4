package scenario

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file carries out the moves of a scenario that act on nodes, clients and messages.
//
// A move is one line, such as "crash N3". Its first word selects a method in the table of verbs.go,
// here doCrash, which gets the remaining words. A method first checks its words. An error from
// failf means that the line is valid but fails, and any other error that the line is invalid. The
// method then announces the move to the program that watches the run, if there is one
// (World.announceMove), prints what happens (World.print), and runs the node's step (World.step).
// The World is the scenario's cluster, and a Member is one of its nodes with that node's disk.

func (w *World) doStart(words []string) error {
	m, err := w.member(words[0])
	if err != nil {
		return err
	}
	seed := len(words) > 1
	if seed && words[1] != "seed" {
		return fmt.Errorf("unexpected %q after %v: only \"seed\" may follow", words[1], m.Address)
	}
	return w.start(m, seed)
}

func (w *World) doCrash(words []string) error {
	m, err := w.runningMember(words[0])
	if err == nil {
		w.announceMove("crash %v", m.Address)
		w.crash(m)
	}
	return err
}

func (w *World) doWipe(words []string) error {
	m, err := w.member(words[0])
	if err == nil {
		w.announceMove("wipe %v", m.Address)
		w.unmount(m)
		m.otherDisks = append(m.otherDisks, m.Disk)
		m.format()
	}
	return err
}

// doSwap gives a node one of its earlier disks back: by default the one that it had last.
func (w *World) doSwap(words []string) error {
	m, err := w.member(words[0])
	if err != nil {
		return err
	}
	if len(m.otherDisks) == 0 {
		return fmt.Errorf("%v has had no other disk: wipe it first", m.Address)
	}
	i := len(m.otherDisks) - 1
	if len(words) > 1 {
		isNamed := func(d paxos.Durable) bool { return words[1] == fmt.Sprintf("disk=%x", uint64(d.Disk)) }
		if i = slices.IndexFunc(m.otherDisks, isNamed); i < 0 {
			return fmt.Errorf("%q is no earlier disk of %v, such as disk=%x", truncate(words[1]), m.Address,
				uint64(m.otherDisks[0].Disk))
		}
	}

	w.announceMove("swap %s", strings.Join(words, " "))
	w.unmount(m)
	earlier := m.otherDisks[i]
	m.otherDisks = append(slices.Delete(m.otherDisks, i, i+1), m.Disk)
	m.Disk = earlier
	return nil
}

// doCompact writes a checkpoint of an earlier state, as a driver does in the background.
func (w *World) doCompact(words []string) error {
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	f, rest := parseFields(words[1:], "slot", "window")
	if len(rest) > 0 {
		f.fail("unexpected %q: options look like slot=2 or window=1", truncate(rest[0]))
	}
	slot, window := paxos.Slot(f.number("slot")), paxos.Slot(f.number("window"))
	if f.err != nil {
		return f.err
	}
	snapshot := m.Node.SnapshotBelow(slot)
	if snapshot == nil {
		return failf("%v does not have the state before slot %d", m.Address, slot)
	}

	w.announceMove("compact %s", strings.Join(words, " "))
	w.print("%v compacts its log", m.Address)
	timer := paxos.Timer{Role: m.Node.Replica.ID(), Kind: paxos.CheckpointTimeout}
	m.Alarms = slices.DeleteFunc(m.Alarms, func(t paxos.Timer) bool { return t == timer })
	action, fired := trace.TimerAction(m.Node, timer)
	fired.Slot = slot
	return w.step(m, &trace.Cause{Action: action, Timer: &fired}, func(out *paxos.Out) {
		m.Node.Compact(slot, window, snapshot.State(), out)
	})
}

// doDefer keeps a learner from asking for a vote, or allows that again.
func (w *World) doDefer(words []string) error {
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	if words[1] != "on" && words[1] != "off" {
		return fmt.Errorf(`unexpected %q after %v: must be "on" or "off"`, truncate(words[1]), m.Address)
	}
	w.announceMove("defer %v %s", m.Address, words[1])
	m.Node.DeferVote = words[1] == "on"
	return nil
}

// unmount crashes m, and records that it loses its disk. The caller replaces the disk.
func (w *World) unmount(m *Member) {
	w.crash(m)
	if m.started { // a trace knows a node's disk only from its first start
		w.record(func(r *trace.Recorder) { r.Wipe(w.now(), m.Address) })
	}
}

func (w *World) doRemove(words []string) error {
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	other, err := w.member(words[1])
	if err != nil {
		return err
	}
	w.announceMove("remove %v %v", m.Address, other.Address)
	w.print("%v is to remove %v", m.Address, other.Address)
	var cause trace.Cause
	if m.Node.Replica != nil { // otherwise the node does nothing
		cause = trace.Cause{Action: trace.Remove, Member: other.Address}
	}
	return w.step(m, &cause, func(out *paxos.Out) { m.Node.Remove(other.Address, out) })
}

// parseCall parses a node and a request, such as "N2 c1#1".
func (w *World) parseCall(words []string) (m *Member, client paxos.ClientID, seq uint64, err error) {
	if m, err = w.runningMember(words[0]); err != nil {
		return m, 0, 0, err
	}
	_, err = fmt.Sscanf(words[1], "c%d#%d", &client, &seq)
	if err != nil || client == 0 || seq == 0 || words[1] != fmt.Sprintf("c%d#%d", client, seq) {
		err = fmt.Errorf("invalid request %q: give a client and a sequence number, such as c1#1", words[1])
	} else if max(uint64(client), seq) > math.MaxInt64 { // the validator would report a wrong step
		err = fmt.Errorf("invalid request %q: its numbers must be below 2^63", words[1])
	}
	return m, client, seq, err
}

func (w *World) doInvoke(words []string) error {
	m, client, seq, err := w.parseCall(words)
	if err != nil {
		return err
	}
	input, err := unquote(words[2:])
	if err != nil {
		return err
	}
	request := trace.Request{Client: client, Seq: seq}
	if c := w.byRequest[request]; c != nil && c.Input != input { // the specification assumes that no client does
		return fmt.Errorf("%s is already the command %q: repeat that text to retry it, or use a new number",
			words[1], truncate(c.Input))
	}
	w.announceMove("invoke %s", strings.Join(words, " "))
	w.print("%v invokes c%d#%d %q", m.Address, client, seq, input)
	w.beginCall(m, request, input)
	cause := trace.Cause{Action: "RequesterSendInvoke", Command: &trace.Command{Client: client, Seq: seq, Input: input}}
	return w.step(m, &cause, func(out *paxos.Out) { m.Node.Invoke(client, seq, input, out) })
}

func unquote(words []string) (input string, err error) {
	quoted := strings.Join(words, " ")
	if input, err = strconv.Unquote(quoted); err != nil {
		return "", fmt.Errorf("invalid command %s: put it in quotes, such as %q", quoted, "add x 5")
	}
	return input, nil
}

func (w *World) doRead(words []string) error {
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	query, err := unquote(words[1:])
	if err != nil {
		return err
	}
	if r := m.Node.Replica; r == nil || r.Reading != 0 {
		return failf("%v cannot read: it has no state yet, or a read is in flight", m.Address)
	}
	// A read has a number, but no client. It must see the slots that any node has executed by now,
	// which are those below w.reached.
	w.reads++
	m.read, m.reachedAtRead = w.beginCall(m, trace.Request{Seq: w.reads}, query), w.reached
	w.announceMove("read %s", strings.Join(words, " "))
	w.print("%v reads %q", m.Address, query)
	cause := trace.Cause{Action: trace.BeginRead, Read: w.reads}
	return w.step(m, &cause, func(out *paxos.Out) { m.Node.Read(w.reads, out) })
}

// doAbandon makes a client stop waiting for its response at a node.
func (w *World) doAbandon(words []string) error {
	m, client, seq, err := w.parseCall(words)
	if err != nil {
		return err
	}
	c := w.byRequest[trace.Request{Client: client, Seq: seq}]
	if c == nil {
		return failf("no client has invoked %s", words[1])
	}
	w.announceMove("abandon %s", strings.Join(words, " "))
	m.Node.Cancel(client, seq)
	c.waitsAt &^= paxos.AddressesOf(m.Address)
	cause := trace.Cause{Action: trace.Cancel, Command: &trace.Command{Client: client, Seq: seq}}
	w.recordStep(m, cause, &paxos.Out{})
	return nil
}

// doDeliver delivers the selected messages. After an error, the rest of them are lost. Each message
// that leaves the network lowers the indices of the later ones by one.
func (w *World) doDeliver(words []string) error {
	indices, err := w.selectMessages(words)
	for taken, i := range indices {
		if err == nil {
			err = w.deliver(i - taken)
		} else {
			w.lose(i - taken)
		}
	}
	return err
}

func (w *World) doDrop(words []string) error { return w.removeMessages("dropped", words) }

func (w *World) doLeave(words []string) error {
	if len(w.Flight) == 0 && slices.Equal(words, []string{"all"}) {
		return nil // "leave all" is valid even if nothing is in flight
	}
	return w.removeMessages("left in flight", words)
}

// removeMessages removes the selected messages from the network. It prints each message, followed
// by fate.
func (w *World) removeMessages(fate string, words []string) error {
	indices, err := w.selectMessages(words)
	for taken, i := range indices {
		w.print("%v %s", w.lose(i-taken), fate)
	}
	return err
}

func (w *World) doDuplicate(words []string) error {
	indices, err := w.selectMessages(words)
	for _, i := range indices {
		// Each copy counts as a step, or repeating the move would exhaust the memory.
		if err := w.countStep(); err != nil {
			return err
		}
		w.duplicate(i)
	}
	return err
}

func (w *World) doCut(words []string) error  { return w.setLink("cut", words) }
func (w *World) doHeal(words []string) error { return w.setLink("heal", words) }

// doSettle delivers messages among the named nodes, or among all, until none is in flight.
func (w *World) doSettle(words []string) error {
	among := w.config.Contacts
	if len(words) > 0 {
		among = nil
		for _, word := range words {
			m, err := w.member(word)
			if err != nil {
				return err
			}
			among = append(among, m.Address)
		}
	}
	return w.settle(among)
}

func (w *World) doFire(words []string) error {
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	return w.fire(m, words[1:])
}

func (w *World) doCampaign(words []string) error {
	m, err := w.runningMember(words[0])
	switch {
	case err != nil:
		return err
	case len(words) == 1:
		return w.campaignWhenStalled(m)
	case words[1] != "now":
		return fmt.Errorf("unexpected %q after %v: only \"now\" may follow", truncate(words[1]), m.Address)
	case m.Node.Leader == nil:
		return failf("%v cannot lead: it has no vote", m.Address)
	}
	w.announceMove("campaign %v now", m.Address)
	w.print("%v campaigns", m.Address)
	return w.expire(m, paxos.Timer{Role: m.Node.Replica.ID(), Kind: paxos.ElectionTimeout})
}

// campaignWhenStalled makes a majority of running followers report to m that they are stalled,
// which means that they see no progress of a leader.
func (w *World) campaignWhenStalled(m *Member) error {
	var stalled []paxos.Address
	for _, other := range w.Members {
		n := other.Node
		if n == nil || n.Replica == nil {
			continue
		}
		if n.Leader == nil || !n.Leader.Active {
			stalled = append(stalled, other.Address)
		}
	}
	quorum := w.config.Quorum()
	if r := m.Node.Replica; r != nil {
		quorum = r.Voters.Members(r.Slot).Len()/2 + 1
	}
	if len(stalled) < quorum {
		return failf("a campaign needs %d running followers, but there are only %v", quorum, stalled)
	}
	return w.compoundMove("campaign "+m.Address.String(), func() error {
		for _, from := range stalled[:quorum] {
			// Nobody has sent these, so they are in no trace. The specification has no Stalled.
			e := paxos.Envelope{Config: w.config.ID, From: from, To: m.Address, Message: paxos.Stalled{}}
			if err := w.receive(e, trace.Cause{}); err != nil {
				return err
			}
		}
		return w.fireElection(m)
	})
}

// fireElection fires the ElectionTimeout that a stalled majority has caused at m. While the node
// still gives a new ballot time to succeed, it ignores reports of stalls, and sets no such timer.
// fireElection then adds the timer itself.
func (w *World) fireElection(m *Member) error {
	n, kind := m.Node, []string{paxos.ElectionTimeout.String()}
	mayLead := n.Leader != nil && !n.Leader.Leads() && n.Replica.Voters.Votes(n.Self, n.Disk, n.Replica.Slot)
	if mayLead {
		// A timer that the node has not set always starts a campaign. But if the node has set the
		// timer itself, it may have called that campaign off since.
		timer := paxos.Timer{Role: n.Replica.ID(), Kind: paxos.ElectionTimeout}
		if !slices.Contains(m.Alarms, timer) {
			m.Alarms = append(m.Alarms, timer)
		} else {
			resetPendingElection(n)
		}
	}
	return w.fire(m, kind)
}

// resetPendingElection makes a pending ElectionTimeout start a campaign even if the node has called
// the campaign off. The Replica remembers that in a private field, which it resets when it handles
// the timer. So the Replica gets the timer once, with the Leader role taken away so that no
// campaign starts yet.
func resetPendingElection(n *paxos.Node) {
	leader := n.Leader
	n.Leader = nil
	n.Replica.Fire(new(paxos.Out), paxos.ElectionTimeout)
	n.Leader = leader
}

func (w *World) doStatus(words []string) error {
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	if !w.printRoles(m, words[1:]...) {
		invalid := w.checkPattern(vocabulary{noun: "role's name", forms: roleNameForms()}, newPattern(words[1:]))
		return cmp.Or(invalid, failf("no such role; the node has %s", m.describeRoles(nil)))
	}
	return nil
}

// printRoles prints the roles of m whose names have all words.
func (w *World) printRoles(m *Member, words ...string) (found bool) {
	for _, r := range m.Node.Roles() {
		if hasAll(roleName(r), words) {
			w.print("%v %s", m.Address, Describe(r))
			found = true
		}
	}
	return found
}
