package scenario

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/bank"
	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/impl/trace/ballots"
)

// This file has the moves with which a scenario begins.
//
// "cluster 3" defines the nodes, which are all down and have empty disks. "machine" may then select
// another state machine than the default, a set of named integers. "bootstrap" starts the nodes,
// and runs the protocol without faults until they all vote. "bootstrap clean" reaches such a state
// without any message. The table in verbs.go calls each method with the words after the move's
// name.

func (w *World) doCluster(words []string) error {
	if w.Members != nil {
		return errors.New("the cluster is already defined")
	}
	n, err := strconv.Atoi(words[0])
	if err != nil || n < 1 || n > int(paxos.MaxAddress) {
		return fmt.Errorf("invalid cluster size %q: must be 1 to %d", words[0], paxos.MaxAddress)
	}
	f, rest := parseFields(words[1:], "checkpoint", "window", "alpha", "founders", "sessions", "catchup", "release")
	if len(rest) > 0 {
		f.fail("unexpected %q: options look like checkpoint=2, window=1, alpha=2 or founders=3", rest[0])
	}
	slots := func(key string) paxos.Slot { return paxos.Slot(f.number(key)) }
	c := paxos.Config{
		ID: 1, NewMachine: machines["registers"],
		Sessions: int(f.number("sessions")), CatchupWindow: int(f.number("catchup")),
		CheckpointEvery: max(slots("checkpoint"), 1), Window: slots("window"), Alpha: slots("alpha"),
	}
	founders := min(f.number("founders"), uint64(n))
	release := f.release()
	if f.err != nil {
		return f.err
	}

	w.config, w.release, w.machine = c, release, "registers"
	if err := w.createCluster(n, int(founders)); err != nil {
		return err
	}
	w.announceMove("cluster %s", strings.Join(words, " "))
	w.beginTrace()
	return nil
}

func (w *World) doBootstrap(words []string) error {
	if len(words) > 0 {
		if words[0] != "clean" {
			return fmt.Errorf(`unexpected %q: only "clean" may follow`, truncate(words[0]))
		}
		return w.startClean()
	}
	first, err := w.member("N1")
	if err != nil {
		return err
	}
	if first.Node != nil {
		return failf("N1 is already running")
	}
	// The many steps of a bootstrap are not printed, only the roles that result.
	quiet := w.quiet
	w.quiet = true
	err = w.compoundMove("bootstrap", w.bootstrap)
	w.quiet = quiet
	if err != nil {
		return err
	}
	for _, m := range w.initialMembers() {
		w.printRoles(m, "Replica")
	}
	w.printRoles(w.Members[0], "Leader")
	return nil
}

// startClean starts the initial members from disks that already name them all as voters. Unlike a
// bootstrap, that takes no message, ballot or slot, so a bug in a handler does not change it.
func (w *World) startClean() error {
	if err := w.requireUnstarted(); err != nil {
		return err
	}
	state := paxos.State{Machine: w.NewMachine().Snapshot()}
	for _, m := range w.initialMembers() {
		state.Voters = append(state.Voters, paxos.Voter{Address: m.Address, Disk: m.Disk.Disk})
	}
	return w.compoundMove("bootstrap clean", func() error {
		for _, m := range w.initialMembers() {
			m.Disk.Apply(paxos.Checkpointed{Slot: 1, First: 1, State: state, Retained: true})
			if err := w.start(m, false); err != nil { // no node needs to be the seed
				return err
			}
		}
		return nil
	})
}

func (w *World) requireUnstarted() error {
	if _, err := w.member("N1"); err != nil {
		return err
	}
	if w.started {
		return failf("a node has already started")
	}
	return nil
}

// verifier spares the nodes from verifying one deposit again and again.
var verifier = bank.NewVerifier(1 << 8)

// machines creates the state machines that a scenario can select, by name.
var machines = map[string]func() paxos.Machine{
	"registers": func() paxos.Machine { return registers.Registers{} },
	"kv":        func() paxos.Machine { return kv.New() },
	"bank": func() paxos.Machine { // the snapshot replaces this key of zeros
		return bank.New(make(ed25519.PublicKey, ed25519.PublicKeySize), bank.WithVerifier(verifier))
	},
}

func (w *World) doMachine(words []string) error {
	create := machines[words[0]]
	if create == nil {
		return fmt.Errorf("unknown state machine %q: must be registers, bank or kv", truncate(words[0]))
	}
	snapshot, err := strconv.Unquote(strings.Join(words[1:], " "))
	if err == nil {
		err = create().Restore(snapshot)
	}
	if err != nil {
		return fmt.Errorf("the first state must be a snapshot in quotes: %w", err)
	}
	if err := w.requireUnstarted(); err != nil {
		return err
	}

	w.announceMove("machine %s", strings.Join(words, " "))
	w.machine = words[0]
	w.config.NewMachine = func() paxos.Machine {
		m := create()
		_ = m.Restore(snapshot) // it has succeeded above
		return m
	}
	return nil
}

// Machine returns the name of the cluster's state machine.
func (w *World) Machine() string { return w.machine }

// NewMachine returns the cluster's state machine, in its first state.
func (w *World) NewMachine() paxos.Machine { return w.config.NewMachine() }

// initialMembers returns the members that bootstrap the cluster.
func (w *World) initialMembers() []*Member { return w.Members[:len(w.config.Members)] }

// bootstrap starts a cluster without faults, with N1 as its seed, the node that creates the cluster
// once a majority has asked to join. It runs the cluster until all members vote, and writes the
// checkpoints that are due.
func (w *World) bootstrap() error {
	for _, m := range w.initialMembers() {
		if err := w.start(m, m.Address == 1); err != nil {
			return err
		}
	}
	for last := -1; ; { // last is the index of the member that asked to join last
		if err := w.settle(w.config.Members); err != nil {
			return err
		}
		joining := slices.IndexFunc(w.initialMembers(), w.mustAskToJoin)
		if joining < 0 {
			break
		}
		if joining != last {
			last, w.steps = joining, 0 // each member may take maxSteps steps to join
		}
		if err := w.fire(w.Members[joining], []string{"Bootstrap"}); err != nil {
			return err
		}
	}
	for _, m := range w.initialMembers() {
		if err := w.fire(m, []string{"CheckpointTimeout"}); err != nil {
			return err
		}
	}
	return nil
}

// mustAskToJoin reports whether a bootstrap waits for a Join of m. A node that the seed has counted
// gains nothing by asking again: the seed needs the others for its majority.
func (w *World) mustAskToJoin(m *Member) bool {
	for _, r := range w.Members[0].Node.Roles() {
		if seed, ok := r.(*paxos.Seed); ok && seed.Disks.DiskOf(m.Address) != 0 {
			return false
		}
	}
	return m.Address != 1 && m.Node.Replica == nil
}

// createCluster sets up n nodes with empty disks. The first founders nodes are the initial members,
// or all nodes if founders is 0.
func (w *World) createCluster(n, founders int) error {
	w.ballots = ballots.Record{}
	for a := paxos.Address(1); a <= paxos.Address(n); a++ {
		w.config.Contacts = append(w.config.Contacts, a)
		m := &Member{Address: a, delays: map[paxos.TimerKind]time.Duration{}}
		m.format()
		w.Members = append(w.Members, m)
	}
	w.config.Members = w.config.Contacts[:cmp.Or(founders, n)]
	return w.config.Validate()
}
