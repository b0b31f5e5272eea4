package scenario

import (
	"cmp"
	"slices"
	"strings"

	"multipaxos/impl/internal/seats"
	"multipaxos/impl/paxos"
)

// This file defines the rule Progress: once the faults end, every waiting client gets a response.
// The move "recover" of a scenario checks it. That move heals all links, starts all nodes, and then
// works in rounds. Each round fires the pending timers, and settles the network: it delivers
// messages until none is in flight.

// RecoveryRounds is how often each timer may fire before a client counts as stuck. An election
// takes about five rounds.
const RecoveryRounds = 40

// doRecover ends all faults, and runs the cluster until no client waits.
func (w *World) doRecover([]string) error {
	for _, link := range slices.Clone(w.cuts) {
		if err := w.setLink("heal", []string{link.From.String(), link.To.String()}); err != nil {
			return err
		}
	}
	for _, m := range w.Members {
		if m.Node != nil {
			continue
		}
		if err := w.start(m, false); err != nil { // not as the seed of a new cluster
			return err
		}
	}
	if err := w.settle(w.config.Contacts); err != nil {
		return err
	}

	for round := 0; round < RecoveryRounds && w.WaitingCall() != nil; round++ {
		w.steps = 0 // each round may take maxSteps steps
		if err := w.fireAllTimers(); err != nil {
			return err
		}
	}
	c := w.WaitingCall()
	switch {
	case c == nil:
		return nil
	case !w.hasVotingMajority():
		return failf("the cluster cannot recover: no majority has the disks with which it votes")
	}
	return w.violatef("Progress", "%s still waits for a response to %q, although all nodes are up, "+
		"no message is lost, and every timer has fired %d times", c.Caller(), c.Input, RecoveryRounds)
}

// fireAllTimers fires each pending timer, and delivers what it sends, while a client waits.
func (w *World) fireAllTimers() error {
	for _, m := range w.Members {
		for _, t := range slices.Clone(m.Alarms) {
			if !slices.Contains(m.Alarms, t) || m.hasStoppedRole(t) || w.WaitingCall() == nil {
				continue
			}
			words := strings.Fields(w.SelectTimer(m, t))[1:] // without the node's name
			if err := cmp.Or(w.fire(m, words), w.settle(w.config.Contacts)); err != nil {
				return err
			}
		}
	}
	return nil
}

// WaitingCall returns a call to which some member owes a response, or nil. A client stops waiting
// when any node responds, when its node crashes, and when it goes on to a later command.
func (w *World) WaitingCall() *Call {
	latest := map[paxos.ClientID]uint64{}
	for _, c := range w.calls {
		latest[c.Request.Client] = max(latest[c.Request.Client], c.Request.Seq)
	}
	members := seats.Members(w.ballots.Voters, w.reached) // as of the first slot that no node has executed
	for _, c := range w.calls {
		isCurrent := c.IsRead() || c.Request.Seq == latest[c.Request.Client]
		if isCurrent && c.waitsAt&members != 0 {
			return c
		}
	}
	return nil
}

// hasVotingMajority reports whether a majority still has the disks on which it got its votes.
func (w *World) hasVotingMajority() bool {
	var intact paxos.Addresses
	for _, m := range w.Members {
		if seats.LatestDisk(w.ballots.Voters, m.Address) == m.Disk.Disk {
			intact = intact.With(m.Address)
		}
	}
	return seats.IsMajorityFrom(w.ballots.Voters, intact, w.reached)
}
