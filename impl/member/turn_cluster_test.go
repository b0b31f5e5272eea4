package member

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/leadership"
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
	cores     [4]*core
	journals  [4]*journal.Recorder
	inboxes   [4][]input
	stamp     peermsg.Stamp // of the latest frame
	results   map[*call.Call]error
	fsyncTime time.Duration // how long an fsync takes at N2; the others sync meanwhile

	output   turnOutput // what the current turn has produced
	onOutput func()     // is called before each frame and each fsync
	onAnswer func(output string)
}

// turnOutput is what a member has done in a turn. A *call.Call stands for its response.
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
	var messages []any
	for _, part := range s.deliver(l.self, to, frame) {
		s.stamp = part.Stamp
		messages = append(messages, cmp.Or[any](part.Message, part.Paxos))
	}
	if s.output.add(messages...); to == 1 {
		s.output.frames = append(s.output.frames, messages)
	}
	return true
}

// deliver puts the parts of a frame in a member's inbox, and returns them.
func (s *turnCluster) deliver(from, to paxos.NodeID, frame []byte) []peermsg.Part {
	parts, err := peermsg.Decode(from, frame)
	require.NoError(s.t, err)
	for _, part := range parts {
		s.inboxes[to] = append(s.inboxes[to], input{part: part})
	}
	return parts
}

// enqueue puts an event in a member's inbox.
func (s *turnCluster) enqueue(a paxos.NodeID, e event) {
	s.inboxes[a] = append(s.inboxes[a], input{event: e})
}

// newTurnCluster returns an idle cluster that N2 leads.
func newTurnCluster(t *testing.T, options func(*Options)) *turnCluster {
	s := &turnCluster{t: t, now: time.Unix(1e9, 0), results: map[*call.Call]error{}, onOutput: func() {},
		onAnswer: func(string) {}}
	for a := paxos.NodeID(1); a <= 3; a++ {
		s.open(newCluster(t, 3, options).optionsOf(a))
	}
	s.runUntil("all votes", func() bool { return s.cores[2].status().Votes && s.cores[3].status().Votes })
	s.elect(2)
	s.runFor(10 * DefaultLeaderTimeout)
	return s
}

// open starts a member on an empty data directory, which replaces its first one if it has run.
func (s *turnCluster) open(o Options) {
	a := o.Self
	o.diskID = paxos.DiskID(a)
	if s.cores[a] != nil {
		o.diskID += 10
	}
	o.files = membertest.HookFiles(new(disk.Memory), func(operation, _ string) error {
		if operation == "sync" {
			s.onOutput()
			s.output.synced = true
			if a == 2 {
				s.now = s.now.Add(s.fsyncTime)
			}
		}
		return nil
	})
	runTask := func(task func() (finish func())) { s.enqueue(a, taskFinished(task())) }
	m, err := openCore(o, driver{
		clock:      func() time.Time { return s.now },
		background: runTask,
		chunkIO:    runTask,
		deliver:    func() {}, // respond holds nothing back
		createJournal: func(h journal.Header) (_ *journal.Recorder, err error) {
			s.journals[a], err = journal.Create(o.Journal, h, 0)
			s.t.Cleanup(func() { _ = s.journals[a].Close() })
			return s.journals[a], err
		},
	})
	require.NoError(s.t, err)
	m.connect(turnClusterLink{s: s, self: a}, s.respond)
	m.start(s.now)
	s.cores[a] = m
}

func (s *turnCluster) respond(c *call.Call, r call.Response) {
	output, err := r.Result()
	s.results[c] = err
	s.output.add(c)
	s.onAnswer(output)
}

// post puts messages in a member's inbox.
func (s *turnCluster) post(from, to paxos.NodeID, messages ...any) {
	s.deliver(from, to, s.stamp.Append(unstampedFrame(messages...)))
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

func (s *turnCluster) command(a paxos.NodeID, text string) *call.Call {
	c := &call.Call{Command: batch.Command{Input: text}, MemberSession: true}
	s.enqueue(a, callRequest{c})
	return c
}

func (s *turnCluster) query(a paxos.NodeID, staleness time.Duration) *call.Call {
	c := &call.Call{Command: batch.Command{Input: "anne"}, Query: true, MaxStaleness: staleness}
	s.enqueue(a, callRequest{c})
	return c
}

func (s *turnCluster) tryTurn(a paxos.NodeID) error {
	inputs := s.inboxes[a]
	s.inboxes[a], s.output, s.now = nil, turnOutput{}, s.now.Add(time.Microsecond)
	return runTurn(s.cores[a], s.now, inputs)
}

// runTurn handles some inputs and the expired timers, and runs the state machine's jobs at once.
func runTurn(m *core, now time.Time, inputs []input) error {
	m.beginTurn(now, inputs)
	for j := m.nextJob(); j != nil; j = m.nextJob() {
		j.Run(m.driver.clock)
		m.finishJob(j)
	}
	return m.endTurn()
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
func (s *turnCluster) serve(calls ...*call.Call) {
	for _, c := range calls {
		s.runUntil("a response", func() bool { _, ok := s.results[c]; return ok })
		require.NoError(s.t, s.results[c])
	}
}

// elect transfers the leadership to a member. It reports whether the transfer has returned by the
// turn in which the member leads.
func (s *turnCluster) elect(a paxos.NodeID) (hasReturned bool) {
	request := &leadership.Request{Target: a, Done: func(err error) { hasReturned = err == nil }}
	s.enqueue(a, action(func(m *core) { m.transfers.Add(request) }))
	s.runUntil("the election", func() bool { return s.cores[a].status().Leads })
	return hasReturned
}
