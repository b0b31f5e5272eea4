package member

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// A script plays N1, the leader, and N3 to a real N2. It builds situations that real members pass
// through only by chance.
type script struct {
	*cluster
	member    *Member
	ballot    paxos.Ballot      // N1's
	slot      paxos.Slot        // the first that was unused when the script took over
	condition peermsg.Condition // what the peers respond to urgent pings
	stamp     peermsg.Stamp     // guarded by cluster.mu

	sent     []sentMessage // by N2; guarded by cluster.mu
	answered int           // pings
}

type sentMessage struct {
	to      paxos.NodeID
	message any
}

func newScript(t *testing.T, options func(*Options)) *script {
	s := &script{cluster: ledBy(t, 1, options)}
	s.setFilter(func(from, to paxos.NodeID, frame []byte) bool {
		parts, _ := peermsg.Decode(from, frame)
		for _, part := range parts {
			if from == 2 {
				s.stamp = part.Stamp
				s.sent = append(s.sent, sentMessage{to, cmp.Or[any](part.Message, part.Paxos)})
			}
		}
		return false
	})
	s.invoke(2, "first")
	time.Sleep(DefaultLeaderTimeout)
	s.kill(1)
	s.kill(3)
	synctest.Wait()

	s.member = s.nodes[2]
	s.ballot, s.slot = s.member.Status().Ballot, s.member.Status().Slot
	s.condition = peermsg.Condition{Promised: s.ballot, Recoverable: s.slot, KnowsDeadlines: true}
	s.mu.Lock()
	defer s.mu.Unlock()
	ignore := func(paxos.NodeID, []byte) {}
	s.receive[1], s.receive[3], s.sent = ignore, ignore, nil
	return s
}

// send gives N2 one frame, and lets it do all that takes no time.
func (s *script) send(from paxos.NodeID, messages ...any) {
	synctest.Wait()
	s.receive[2](from, s.currentStamp().Append(unstampedFrame(messages...)))
	synctest.Wait()
}

// repeat keeps sending a frame for some leader timeouts. Both peers answer urgent pings meanwhile.
func (s *script) repeat(timeouts int, from paxos.NodeID, messages ...any) {
	for range 4 * timeouts {
		s.send(from, messages...)
		time.Sleep(DefaultLeaderTimeout / 4)
		for pings, to := sentOf[peermsg.Ping](s); s.answered < len(pings); s.answered++ {
			if n := pings[s.answered].Number; n&peermsg.UrgentPing != 0 {
				s.send(to[s.answered], peermsg.PongLatency{Number: n},
					peermsg.PongCondition{Number: n, Condition: s.condition})
			}
		}
	}
}

// lead has N1 send heartbeats, which say that it has applied so many further slots.
func (s *script) lead(timeouts int, applied paxos.Slot) {
	s.repeat(timeouts, 1, paxos.Active{BallotNum: s.ballot, Slot: s.slot + applied})
}

func (s *script) accept(offset paxos.Slot, size int) paxos.Accept {
	a := membertest.AcceptOfSize(s.slot+offset, size)
	a.BallotNum = s.ballot
	return a
}

func (s *script) offer(slot paxos.Slot) peermsg.SnapshotOffer {
	return peermsg.SnapshotOffer{Offer: chunked.NewState(paxos.Welcome{Slot: slot,
		State: paxos.State{Machine: "text", Voters: s.member.Status().Voters}}).Offer}
}

func (s *script) decideNoop() {
	s.send(1, paxos.Decision{Slot: s.slot})
	time.Sleep(10 * time.Millisecond) // for the fsync
}

// forward calls Invoke at N2, and returns the command that it forwards.
func (s *script) forward(input string) (_ *peermsg.Command, result <-chan error) {
	result = inBackground(func() error { return errorOf(s.member.Invoke(s.t.Context(), input)) })
	commands, _ := sentOf[*peermsg.Command](s)
	require.NotEmpty(s.t, commands)
	return commands[len(commands)-1], result
}

// decideCommand has N2 forward a command, and sends its decision but no response.
func (s *script) decideCommand(input string) {
	command, _ := s.forward(input)
	s.send(1, paxos.Decision{Slot: s.slot, Proposal: paxos.Proposal{Caller: 1, ClientID: 7, Seq: 1,
		Input: batch.Encode([]batch.Command{command.Command})}})
}

// probe returns the condition that N2 reports.
func (s *script) probe() peermsg.Condition {
	s.send(1, peermsg.Ping{Number: peermsg.UrgentPing})
	pongs, _ := sentOf[peermsg.PongCondition](s)
	require.NotEmpty(s.t, pongs)
	return pongs[len(pongs)-1].Condition
}

// sentOf returns N2's messages of one type, and their receivers.
func sentOf[T any](s *script) (messages []T, to []paxos.NodeID) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sent := range s.sent {
		if m, ok := sent.message.(T); ok {
			messages, to = append(messages, m), append(to, sent.to)
		}
	}
	return messages, to
}

func countOf[T any](s *script) int {
	messages, _ := sentOf[T](s)
	return len(messages)
}

// withLowLimits also lets a member answer on the goroutine of the network, as it does with TCP.
func withLowLimits(o *Options) {
	o.simulation = &simhook.Env{LowLimits: true, BeforeSnapshotTask: func() {}}
}

// withSlowCalls makes the command or query "slow" take many leader timeouts.
var withSlowCalls = withHook(func(_ paxos.NodeID, _, input string) error {
	if input == "slow" {
		time.Sleep(time.Minute)
	}
	return nil
})
