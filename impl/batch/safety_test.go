package batch_test

import (
	"strconv"
	"strings"
	"testing"

	"multipaxos/impl/batch"
)

// Each test sets up a rare situation in which a plausible mistake would break safety.

// A tallyMachine counts its commands. Each output fills a quarter of the response cache.
type tallyMachine struct{ applied int }

func (m *tallyMachine) Apply(input string) string {
	m.applied++
	if input == "panic" {
		panic("failure after a partial effect")
	}
	return strings.Repeat("x", batch.MaxResponseBytes/4)
}

func (m *tallyMachine) Snapshot() string { return strconv.Itoa(m.applied) }

func (m *tallyMachine) Restore(snapshot string) (err error) {
	m.applied, err = strconv.Atoi(snapshot)
	return err
}

// A sessionDriver applies one command per batch, under session protocol 2.
type sessionDriver struct {
	t       *testing.T
	tally   tallyMachine
	machine *batch.Machine
}

func newSessionDriver(t *testing.T) *sessionDriver {
	s := &sessionDriver{t: t}
	s.machine = batch.New(&s.tally)
	s.apply(batch.UpgradeSessions(1))
	return s
}

func (s *sessionDriver) apply(c batch.Command) batch.Answer {
	output := s.machine.Apply(batch.Encode([]batch.Command{c}))
	answers, err := batch.Answers(output, 1)
	if err != nil {
		s.t.Fatal(err)
	}
	return answers[0]
}

func (s *sessionDriver) openSession() uint64 {
	answer := s.apply(batch.Command{})
	id, err := strconv.ParseUint(answer.Output, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

func (s *sessionDriver) wantApplied(want int) {
	s.t.Helper()
	if s.tally.applied != want {
		s.t.Fatalf("applied %d commands, want %d", s.tally.applied, want)
	}
}

func TestSafetyRetryAfterReorderedEviction(t *testing.T) {
	s := newSessionDriver(t)
	session := s.openSession()
	other := s.openSession()
	for _, seq := range []uint64{2, 3, 4, 5, 1} { // the last evicts 2 and 3
		s.apply(batch.Command{Session: session, Seq: seq, Low: 1})
	}
	s.apply(batch.Command{Session: other, Seq: 1, Low: 1})
	s.apply(batch.Command{Session: session, Seq: 6, Low: 1}) // evicts 1 in both sessions
	s.wantApplied(7)
	s.apply(batch.Command{Session: session, Seq: 2, Low: 1})
	s.wantApplied(7)
}

func TestSafetyRetryAfterMachinePanic(t *testing.T) {
	s := newSessionDriver(t)
	session := s.openSession()
	command := batch.Command{Session: session, Seq: 1, Low: 1, Input: "panic"}
	s.apply(command)
	s.apply(command)
	s.wantApplied(1)
}
