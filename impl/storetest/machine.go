//go:build unix

package storetest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"

	"multipaxos/impl/machinecheck"
	"multipaxos/impl/machinecheck/replicas"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file makes a state machine of a store, for the checks that it shares with package servicetest.

// commitCost is the number of calls in memory that a commit is worth. It limits the shrinking.
const commitCost = 100

func (c *checker) rules() machinecheck.Checker {
	rules := machinecheck.Checker{
		Name:              "the store",
		New:               func() paxos.Machine { return newStoreMachine(c.Options, c.root) },
		Reopen:            func(m paxos.Machine) { m.(*storeMachine).reopen() },
		RestoredInvariant: true,
		SnapshotCost:      commitCost,
	}
	if c.Invariant != nil {
		rules.Invariant = func(before, after paxos.Machine, command, output string) error {
			return c.Invariant(before.(*storeMachine).store, after.(*storeMachine).store, command, output)
		}
	}
	return rules
}

// checkReplicas checks clocks, processes and the Invariant. earlier is the error of the preceding
// checks. A store that reads the clock may fail them by chance, so a report of the clock replaces it.
func (c *checker) checkReplicas(rules machinecheck.Checker, others *replicas.Set, earlier error) error {
	random := rand.New(rand.NewPCG(c.Seed, 2))
	steps, err := rules.Draw(c.Steps, func(paxos.Machine) machinecheck.Step {
		if c.Query != nil && random.IntN(3) == 0 {
			return machinecheck.Step{Kind: machinecheck.Read, Input: c.Query(random)}
		}
		return machinecheck.Step{Kind: machinecheck.Apply, Input: c.Command(random)}
	})
	if err != nil {
		return cmp.Or(earlier, err)
	}

	checked, err := others.CheckClocks(steps)
	if !checked && earlier == nil {
		err = rules.CheckClock(steps)
	}
	if err = cmp.Or(err, earlier); err != nil {
		return err
	}
	if err := others.CheckProcesses(steps); err != nil {
		return err
	}
	return rules.CheckResults(steps)
}

// A storeMachine calls its store only as a member may. It panics if the database fails.
type storeMachine struct {
	open      func(string) (member.Store, error)
	root, dir string
	store     member.Store
	version   uint64
	commits   int
}

func newStoreMachine(o Options, root string) *storeMachine {
	m := &storeMachine{open: o.Open, root: root}
	m.openEmpty()
	if o.Restore != "" {
		must(m.store.RestoreFrom(strings.NewReader(o.Restore)))
	}
	m.commit()
	return m
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (m *storeMachine) openEmpty() {
	var err error
	m.dir, err = os.MkdirTemp(m.root, "machine")
	must(err)
	m.store, err = openNew(m.open, m.dir, m.version)
	must(err)
	lowest, _ := m.Versions()
	m.version = max(m.version, lowest)
}

func (m *storeMachine) commit() {
	m.commits++
	must(commitStore(m.store, fmt.Sprint("commit ", m.commits)))
}

func (m *storeMachine) reopen() {
	m.commit()
	must(closeStore(m.store))
	var err error
	m.store, err = reopen(m.open, m.dir, m.version)
	must(err)
}

func (m *storeMachine) Apply(input string) string { return m.store.Apply(input) }
func (m *storeMachine) Read(query string) string  { return m.store.(reader).Read(query) }

func (m *storeMachine) Versions() (lowest, highest uint64) {
	if v, ok := m.store.(versioned); ok {
		return v.Versions()
	}
	return 1, 1
}

// Begin takes one version at a time, because the store may hold data that it has to migrate.
func (m *storeMachine) Begin(version uint64) {
	for m.version < version {
		m.version++
		m.store.(versioned).Begin(m.version)
		m.commit()
	}
}

func (m *storeMachine) Snapshot() string {
	m.commit()
	snapshot, err := snapshotOf(m.store)
	must(err)
	return snapshot
}

func (m *storeMachine) Restore(snapshot string) error {
	must(m.Close())
	m.openEmpty()
	if err := m.store.RestoreFrom(strings.NewReader(snapshot)); err != nil {
		return err
	}
	m.commit()
	return nil
}

func (m *storeMachine) Close() error { return cmp.Or(closeStore(m.store), os.RemoveAll(m.dir)) }
