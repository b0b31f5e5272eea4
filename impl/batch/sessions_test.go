package batch

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
	"multipaxos/internal/system/usage"
)

// Sessions are evicted, so 60,000 short-lived clients cost no more memory than the session limit
// allows.
func TestAbandonedSessionsCostNothing(t *testing.T) {
	s := newService(t)
	s.serve(t, 2*paxos.DefaultSessions)
	memory, checkpoint := s.cost()
	s.serve(t, 60_000-2*paxos.DefaultSessions)
	laterMemory, laterCheckpoint := s.cost()
	require.Less(t, laterCheckpoint, checkpoint*5/4, "bytes of a checkpoint")
	require.Less(t, laterMemory, memory*5/4, "bytes of memory")
}

// A command takes as long after a million short-lived clients as it does at the session limit.
func BenchmarkClientsThatLeft(b *testing.B) {
	const most = 2*paxos.DefaultSessions - 100 // just before half of the sessions are evicted
	for _, clients := range []int{1000, most, 1_000_000} {
		b.Run(fmt.Sprint(clients), func(b *testing.B) {
			s := newService(b)
			s.serve(b, clients)
			memory, checkpoint := s.cost()
			session, start := s.open(b), usage.Self().CPU
			for seq := uint64(1); b.Loop(); seq++ {
				s.execute(b, session, seq)
			}
			b.ReportMetric(float64((usage.Self().CPU-start).Nanoseconds())/float64(b.N), "cpu-ns/op")
			b.ReportMetric(float64(memory), "bytes-of-memory")
			b.ReportMetric(float64(checkpoint), "bytes-of-checkpoint")
		})
	}
}

// service is a cluster of one member, which executes batches.
type service struct {
	node       *paxos.Node
	out        paxos.Out
	alarm      paxos.Timer // the checkpoint timer
	checkpoint paxos.State // the last one
	client     paxos.ClientID
}

func newService(t testing.TB) *service {
	s := &service{}
	config := &paxos.Config{ID: 1, Members: []paxos.Address{1}, NewMachine: func() paxos.Machine {
		return New(silent{})
	}}
	s.node = paxos.NewNode(config, 1, paxos.Durable{Disk: 1}, true, &s.out)
	s.settle(t)
	return s
}

// serve runs short-lived clients. Each opens a session and executes one command.
func (s *service) serve(t testing.TB, clients int) {
	for range clients {
		s.execute(t, s.open(t), 1)
	}
}

// open opens a session for a new client.
func (s *service) open(t testing.TB) uint64 {
	s.client++
	s.node.Invoke(s.client, 1, Encode([]Command{{}}), &s.out)
	s.settle(t)
	return uint64(s.client)
}

func (s *service) execute(t testing.TB, session, seq uint64) {
	s.node.Invoke(s.client, 1+seq, Encode([]Command{{Session: session, Seq: seq, Low: seq, Input: "x"}}), &s.out)
	answers, err := Answers(s.settle(t), 1)
	if err != nil || answers[0].Status != Executed {
		t.Fatalf("command %d of session %d was not executed: responses %v, error %v", seq, session, answers, err)
	}
	if s.node.Replica.Slot%1024 < 2 {
		s.node.Fire(s.alarm, &s.out)
		s.settle(t)
	}
}

// settle carries out the effects of a step and of all steps that follow from it.
func (s *service) settle(t testing.TB) (answer string) {
	var messages []paxos.Envelope
	for {
		for _, w := range s.out.Writes {
			if c, ok := w.(paxos.Checkpointed); ok {
				s.checkpoint = c.State
			}
		}
		for _, a := range s.out.Alarms {
			if a.Timer.Kind == paxos.CheckpointTimeout {
				s.alarm = a.Timer
			}
		}
		for _, a := range s.out.Answers {
			answer = a.Output
		}
		messages = append(messages, s.out.Messages...)
		s.out.Reset()
		if len(messages) == 0 {
			return answer
		}
		if err := s.node.Receive(messages[0], &s.out); err != nil {
			t.Fatal(err)
		}
		messages = messages[1:]
	}
}

// cost returns the live heap and the size of the last checkpoint.
func (s *service) cost() (memory, checkpoint int) {
	return usage.LiveBytes(), len(wire.AppendState(nil, &s.checkpoint))
}

func TestOutputIsCachedUntilItIsAcknowledged(t *testing.T) {
	m := New(constant{text: "output"})
	m.Apply(Encode([]Command{{}, {Session: 1, Seq: 1, Low: 1}, {Session: 1, Seq: 2, Low: 2}}))
	require.Equal(t, "output", m.CachedOutput(1, 2))
	require.Empty(t, m.CachedOutput(1, 1), "acknowledged")
	require.Empty(t, m.CachedOutput(1, 3), "not executed")
	require.Empty(t, m.CachedOutput(2, 2), "no such session")
}
