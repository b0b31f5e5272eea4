package member

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A turnCluster runs three members turn by turn, without goroutines. A test chooses which inputs
// share a turn, and sees in which order the output leaves.
type turnCluster struct {
	t         *testing.T
	now       time.Time
	cores     [4]*Core
	journals  [4]*journal.Recorder
	inboxes   [4][]Input
	stamp     peermsg.Stamp // of the latest frame
	results   map[*Call]error
	fsyncTime time.Duration // how long an fsync takes at N2; the others sync meanwhile

	output   turnOutput // what the current turn has produced
	onOutput func()     // is called before each frame and each fsync
	onAnswer func(output string)
}

// turnOutput is what a member has done in a turn. A *Call stands for its response.
type turnOutput struct {
	all    []any
	early  []any   // the part of all that has waited for no fsync
	frames [][]any // those for N1
	synced bool
}

func (o *turnOutput) add(messages ...any) {
	if o.all = append(o.all, messages...); !o.synced {
		o.early = o.all
	}
}

// allOfType returns the messages of one type.
func allOfType[T any](messages []any) (found []T) {
	for _, message := range messages {
		if m, ok := message.(T); ok {
			found = append(found, m)
		}
	}
	return found
}

type turnClusterLink struct {
	silentNetwork
	s    *turnCluster
	self paxos.NodeID
}

func (l turnClusterLink) Send(to paxos.NodeID, frame []byte, _ bool) bool {
	s := l.s
	s.onOutput()
	inputs, err := ReadFrame(l.self, frame)
	require.NoError(s.t, err)
	s.inboxes[to] = append(s.inboxes[to], inputs...)

	var messages []any
	parts, _ := peermsg.Decode(l.self, frame)
	for _, part := range parts {
		s.stamp = part.Stamp
		messages = append(messages, cmp.Or[any](part.Message, part.Paxos))
	}
	if s.output.add(messages...); to == 1 {
		s.output.frames = append(s.output.frames, messages)
	}
	return true
}

// newTurnCluster returns an idle cluster that N2 leads.
func newTurnCluster(t *testing.T, options func(*Options)) *turnCluster {
	s := &turnCluster{t: t, now: time.Unix(1e9, 0), results: map[*Call]error{}, onOutput: func() {},
		onAnswer: func(string) {}}
	for a := paxos.NodeID(1); a <= 3; a++ {
		s.open(newCluster(t, 3, options).optionsOf(a))
	}
	s.runUntil("all votes", func() bool { return s.cores[2].Report().Votes && s.cores[3].Report().Votes })
	s.elect(2)
	s.runFor(10 * DefaultLeaderTimeout)
	return s
}

// open starts a member on an empty data directory, which replaces its first one if it has run.
func (s *turnCluster) open(o Options) {
	a, diskID := o.Self, paxos.DiskID(o.Self)
	if s.cores[a] != nil {
		diskID += 10
	}
	files := membertest.HookFiles(new(disk.Memory), func(operation, _ string) error {
		if operation == "sync" {
			s.onOutput()
			s.output.synced = true
			if a == 2 {
				s.now = s.now.Add(s.fsyncTime)
			}
		}
		return nil
	})
	core, err := Open(o, World{
		Files: files, Disk: diskID, Network: turnClusterLink{s: s, self: a},
		Clock:  func() time.Time { return s.now },
		Beside: func(task func() Input) { s.inboxes[a] = append(s.inboxes[a], task()) },
		Answer: func(c *Call, output string, err error) {
			s.results[c] = err
			s.output.add(c)
			s.onAnswer(output)
		},
		Record: func(h journal.Header) (_ *journal.Recorder, err error) {
			s.journals[a], err = journal.Create(o.Journal, h, 0)
			s.t.Cleanup(func() { _ = s.journals[a].Close() })
			return s.journals[a], err
		},
	})
	require.NoError(s.t, err)
	core.Start(s.now)
	s.cores[a] = core
}

// post puts messages in a member's inbox.
func (s *turnCluster) post(from, to paxos.NodeID, messages ...any) {
	inputs, err := ReadFrame(from, s.stamp.Append(unstampedFrame(messages...)))
	require.NoError(s.t, err)
	s.inboxes[to] = append(s.inboxes[to], inputs...)
}

func unstampedFrame(messages ...any) []byte {
	frame := frameOf(nil)
	for _, message := range messages {
		if m, ok := message.(peermsg.Message); ok {
			frame = m.Append(frame)
		} else {
			frame = wire.AppendMessage(frame, message.(paxos.Message))
		}
	}
	return frame
}

func (s *turnCluster) command(a paxos.NodeID, text string) *Call {
	c, in := NewCall(batch.Command{Input: text}, true)
	s.inboxes[a] = append(s.inboxes[a], in)
	return c
}

func (s *turnCluster) query(a paxos.NodeID, staleness time.Duration) *Call {
	c, in := NewQuery("anne", staleness)
	s.inboxes[a] = append(s.inboxes[a], in)
	return c
}

func (s *turnCluster) tryTurn(a paxos.NodeID) error {
	inputs := s.inboxes[a]
	s.inboxes[a], s.output, s.now = nil, turnOutput{}, s.now.Add(time.Microsecond)
	return s.cores[a].Turn(s.now, inputs)
}

// turn gives each of some members a turn, and returns the output of the last.
func (s *turnCluster) turn(members ...paxos.NodeID) turnOutput {
	for _, a := range members {
		require.NoError(s.t, s.tryTurn(a))
	}
	return s.output
}

// turnClusterTick is the time that passes in a round without inputs.
const turnClusterTick = DefaultLeaderTimeout / 20

// round gives all members a turn, and returns the output of N2, which comes last.
func (s *turnCluster) round() turnOutput {
	if len(s.inboxes[1])+len(s.inboxes[2])+len(s.inboxes[3]) == 0 {
		s.now = s.now.Add(turnClusterTick)
	}
	return s.turn(1, 3, 2)
}

func (s *turnCluster) runUntil(what string, done func() bool) {
	for rounds := 0; !done(); rounds++ {
		if rounds > 10_000 {
			s.t.Fatal("still waiting for", what)
		}
		s.round()
	}
}

func (s *turnCluster) runFor(d time.Duration) {
	end := s.now.Add(d)
	s.runUntil("the time", func() bool { return s.now.After(end) })
}

// runAlone runs one member whose frames are all lost, and returns its output.
func (s *turnCluster) runAlone(a paxos.NodeID, d time.Duration) (all []any) {
	for range d / turnClusterTick {
		s.now = s.now.Add(turnClusterTick)
		all = append(all, s.turn(a).all...)
	}
	s.inboxes[a%3+1], s.inboxes[(a+1)%3+1] = nil, nil
	return all
}

// serve runs the cluster until some calls have succeeded.
func (s *turnCluster) serve(calls ...*Call) {
	for _, c := range calls {
		s.runUntil("a response", func() bool { _, ok := s.results[c]; return ok })
		require.NoError(s.t, s.results[c])
	}
}

func (s *turnCluster) elect(a paxos.NodeID) {
	s.inboxes[a] = append(s.inboxes[a], Lead(a, func(error) {}))
	s.runUntil("the election", func() bool { return s.cores[a].Report().Leads })
}
