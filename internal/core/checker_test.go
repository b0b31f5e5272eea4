package core

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

type run struct {
	header trace.Header
	events []trace.Event
}

// simulate returns a run with all faults, reads, expiring sessions and reconfigurations.
func simulate(t testing.TB, seed uint64, operations int) run {
	w, err := workload.New("kv")
	require.NoError(t, err)
	o := sim.Options{Nodes: 5, Clients: 4, Operations: operations, Faults: sim.AllFaults(), NewMachine: w.NewMachine,
		Next: w.Next, Reads: w.ReadOnly, CheckpointEvery: 4, Window: 2, Sessions: int(seed % 3)}
	o.Faults.Members = seed%2 == 0
	var text bytes.Buffer
	o.Trace = trace.NewRecorder(&text, o.Header(seed, w.Machine, nil))
	_, err = sim.Run(o, sim.Seeded(seed))
	require.NoError(t, err)
	require.NoError(t, o.Trace.Close())
	return readRun(t, &text)
}

func readRun(t testing.TB, text io.Reader) run {
	r, err := trace.Read(text, "trace")
	require.NoError(t, err)
	all := run{header: r.Header()}
	for {
		e, err := r.Next()
		if err == io.EOF {
			return all
		}
		require.NoError(t, err)
		all.events = append(all.events, e)
	}
}

// check returns the first violation, and the index of its event.
func (r run) check(c *Checker) (*Violation, int) {
	for i := range r.events {
		if v := c.Step(&r.events[i]); v != nil {
			return v, i
		}
	}
	return nil, 0
}

func TestAcceptsSimulatedRuns(t *testing.T) {
	taken := map[string]bool{}
	for seed := range uint64(6) {
		r := simulate(t, seed, 100)
		c := New(r.header)
		c.onAction = func(action string) { taken[action] = true }
		v, _ := r.check(c)
		require.Nil(t, v, "seed %d", seed)
	}
	for name := range embedded().actions {
		require.True(t, taken[name], "no run takes %s", name)
	}
}

func TestAcceptsEarlierTraceVersions(t *testing.T) {
	for _, name := range []string{"checker/refine/testdata/bank.v1", "checker/refine/testdata/kv.v2",
		"impl/trace/testdata/kv.v3", "impl/trace/testdata/kv.v4", "impl/trace/testdata/kv.v5"} {
		compressed, err := os.ReadFile("../../" + name + ".ndjson.gz")
		require.NoError(t, err)
		text, err := gzip.NewReader(bytes.NewReader(compressed))
		require.NoError(t, err)
		r := readRun(t, text)
		c := New(r.header)
		v, _ := r.check(c)
		require.Nil(t, v, name)
		require.Zero(t, c.Skipped(), name)
		require.Greater(t, len(c.states), 1, "%s executes nothing", name)
	}
}

// editSent returns an edit of the first message of type M in an event. f reports whether it
// applies.
func editSent[M paxos.Message](f func(*M) bool) func(*trace.Event) bool {
	return func(e *trace.Event) bool {
		for i, sent := range e.Sent {
			if m, ok := sent.Message.(M); ok && f(&m) {
				e.Sent = slices.Clone(e.Sent)
				e.Sent[i].Message = m
				return true
			}
		}
		return false
	}
}

// editReplica returns an edit of the Replica in an event that starts a node.
func editReplica(f func(*paxos.Replica)) func(*trace.Event) bool {
	return func(e *trace.Event) bool {
		if e.Durable == nil || e.State.Replica == nil || len(e.State.Replica.Sessions) == 0 {
			return false
		}
		r := *e.State.Replica
		r.Sessions, r.Voters = slices.Clone(r.Sessions), slices.Clone(r.Voters)
		f(&r)
		e.State.Replica = &r
		return true
	}
}

// Each edit is rejected in the edited event.
func TestRejectsUnsafeSteps(t *testing.T) {
	original := simulate(t, 3, 300)
	for want, edit := range map[string]func(*trace.Event) bool{
		"guard ReportsVotes of AcceptorHandlePrepare": editSent(func(m *paxos.Promise) bool {
			had := m.AcceptedProposals.Len() > 0
			m.AcceptedProposals = paxos.Slots[paxos.Vote]{}
			return had
		}),
		"guard Sender of AcceptorHandlePrepare": editSent(func(m *paxos.Promise) bool { m.Disk += 100; return true }),
		"guard Sent of AcceptorHandleAccept":    editSent(func(m *paxos.Accepted) bool { m.BallotNum.N++; return true }),
		"guard Near of CommanderSendAccept":     editSent(func(m *paxos.Accept) bool { m.Slot += 1000; return true }),
		"guard NotDiscarded of AcceptorHandleAsk": editSent(func(m *paxos.Told) bool {
			was := m.Slot
			m.Slot = 1
			return was > 10
		}),
		"guard Sent of AcceptorHandleAsk": editSent(func(m *paxos.Told) bool { m.Number += 1000; return true }),
		"message: got Prepare":            editSent(func(m *paxos.Prepare) bool { m.Slot++; return true }),
		"message: got Decision":           editSent(func(m *paxos.Decision) bool { m.Proposal.Seq++; return true }),
		"slot of the state":               editSent(func(m *paxos.Welcome) bool { m.Slot += 1000; return true }),
		"slot: got 0":                     editSent(func(m *paxos.Accept) bool { m.Slot = 0; return true }),
		"guard Majority of CommanderHandleAccepted": func(e *trace.Event) bool {
			// The first Accepted of a run is no majority of five.
			m, ok := received(e).(paxos.Accepted)
			e.Sent = []trace.Message{{Envelope: paxos.Envelope{Message: paxos.Decision{Slot: m.Slot + 1000}}}}
			return ok
		},
		"guard Majority of ReplicaAnswerRead": func(e *trace.Event) bool {
			e.Answers = []paxos.Answer{{Seq: e.Read}}
			return e.Read != 0
		},
		"guard Decided of ReplicaExecute": editReplica(func(r *paxos.Replica) { r.Slot += 1000 }),
		"sessions":                        editReplica(func(r *paxos.Replica) { r.Sessions[0].Slot++ }),
		"voters":                          editReplica(func(r *paxos.Replica) { r.Voters = r.Voters[1:] }),
		"first disk of N1":                editReplica(func(r *paxos.Replica) { r.Voters[0].Disk += 100 }),
		"promised ballot": func(e *trace.Event) bool {
			promised := e.State.Acceptor != nil && e.State.Acceptor.BallotNum != paxos.NullBallot
			e.State.Acceptor = &paxos.Acceptor{}
			return promised && e.Durable != nil
		},
	} {
		t.Run(want, func(t *testing.T) {
			r := run{original.header, slices.Clone(original.events)}
			i := slices.IndexFunc(r.events, func(e trace.Event) bool { return edit(&e) })
			require.NotEqual(t, -1, i, "the run has no event to edit")
			edit(&r.events[i])
			v, at := r.check(New(r.header))
			require.NotNil(t, v)
			require.ErrorContains(t, v, want)
			require.Equal(t, i, at)
		})
	}
}

func received(e *trace.Event) paxos.Message {
	if e.Message == nil {
		return nil
	}
	return e.Message.Message
}

// Two disks that use one ballot are a violation. In a trace of a release that allowed it, the
// rest of the run is reported as not checked.
func TestSharedBallot(t *testing.T) {
	for version, allowed := range map[int]bool{lastSharedBallots: true, lastSharedBallots + 1: false} {
		c := New(trace.Header{Version: version})
		voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 1, Disk: 2, From: 5}}
		c.states = []state{{voters: c.membership(voters, 5)}}
		b := paxos.Ballot{N: 1, Leader: 1}
		c.scout(c.node(1, 1), b, voters, 1)
		require.False(t, c.stopped())
		c.scout(c.node(1, 2), b, voters, 2)
		if allowed {
			require.Nil(t, c.violation)
			require.EqualValues(t, 2, c.Skipped())
		} else {
			require.ErrorContains(t, c.violation, "guard Own of LeaderScout(N1 on disk 2, (1,N1))")
			require.Zero(t, c.Skipped())
		}
	}
}

// BenchmarkStep shows that the cost of an event does not grow with the run.
func BenchmarkStep(b *testing.B) {
	for name, operations := range map[string]int{"operations=200": 200, "operations=2000": 2000} {
		b.Run(name, func(b *testing.B) {
			r := simulate(b, 6, operations)
			for b.Loop() {
				v, _ := r.check(New(r.header))
				require.Nil(b, v)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(r.events)), "ns/event")
		})
	}
}
