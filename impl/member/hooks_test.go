package member

import (
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/leadership"
	"multipaxos/impl/internal/member/membership"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// This file lets a test drive the core of a member turn by turn; see turn_cluster_test.go.

// Core is the logic of a [Member] without its goroutines, clock and sockets.
// Call [Open] and Start, and then Turn whenever there are inputs or the time from Next has come.
type Core struct{ core *core }

// World is the environment of a [Core], which uses it only within Open, Start,
// Turn and End.
type World struct {
	Files   disk.Files
	Disk    paxos.DiskID // Disk is the ID of a new data directory.
	Network Network
	// Answer delivers a response to a client of this member.
	Answer func(c *Call, output string, err error)
	// Beside runs a task in the background. Its result must be an input of a later turn.
	Beside func(task func() Input)
	// Record creates a journal, if the options ask for one.
	Record func(h journal.Header) (*journal.Recorder, error)
	// Clock returns the time, which may advance within a turn.
	Clock func() time.Time
}

// Input is an input of a turn.
type Input = input

// Call is a command or query that awaits its response.
type Call = call.Call

// Open opens a member's data directory.
func Open(o Options, w World) (*Core, error) {
	o.files, o.diskID = w.Files, w.Disk
	if err := o.Validate(); err != nil {
		return nil, err
	}

	d := driver{
		createJournal: w.Record,
		clock:         w.Clock,
		background:    taskRunner(w.Beside),
		chunkIO:       taskRunner(w.Beside),
	}
	d.deliver = func() {} // respond holds nothing back

	respond := func(c *call.Call, r call.Response) {
		output, err := r.Result()
		w.Answer(c, output, err)
	}

	m, err := openCore(o, d)
	if err != nil {
		return nil, err
	}
	m.connect(w.Network, respond)
	return &Core{m}, nil
}

func taskRunner(run func(task func() Input)) base.TaskRunner {
	return func(task func() (finish func())) {
		run(func() Input { return input{event: taskFinished(task())} })
	}
}

// Start takes the node's first step.
func (m *Core) Start(now time.Time) { m.core.start(now) }

// Turn handles a batch of inputs and the expired timers. After an error, only End may be called.
func (m *Core) Turn(now time.Time, inputs []Input) error {
	m.core.beginTurn(now, inputs)
	for j := m.core.nextJob(); j != nil; j = m.core.nextJob() {
		j.Run(m.core.driver.clock)
		m.core.finishJob(j)
	}
	return m.core.endTurn()
}

// Next returns when the next turn is due if no input arrives, or idle if nothing is pending.
func (m *Core) Next(idle time.Time) time.Time { return m.core.nextDeadline(idle) }

// Gathers reports whether commands of local clients can wait for the next turn.
func (m *Core) Gathers() bool { return m.core.defersCommands() }

// End fails all pending calls and the calls among inputs, which are those of the failed turn and
// all later ones.
func (m *Core) End(why error, inputs []Input) { m.core.stop(why, inputs) }

// Report returns the member's status.
func (m *Core) Report() Status { return m.core.status() }

// Durable returns the state that the member's log holds after all its writes, synced or not.
func (m *Core) Durable() paxos.Durable { return m.core.wal.Durable() }

// Node returns the Paxos node. The caller must not modify it.
func (m *Core) Node() *paxos.Node { return membertest.Steps(m.core.node) }

// ReadFrame decodes a frame into inputs.
func ReadFrame(from paxos.NodeID, frame []byte) ([]Input, error) {
	parts, err := peermsg.Decode(from, frame)
	var inputs []Input
	for _, part := range parts {
		inputs = append(inputs, input{part: part})
	}
	return inputs, err
}

// NewCall stands for Member.Execute or, if own is set, Member.Invoke.
func NewCall(c batch.Command, own bool) (*Call, Input) {
	call := &call.Call{Command: c, MemberSession: own}
	return call, input{event: callRequest{call}}
}

// NewQuery stands for Member.ReadWithin.
func NewQuery(query string, age time.Duration) (*Call, Input) {
	call := &call.Call{Command: batch.Command{Input: query}, Query: true, MaxStaleness: age}
	return call, input{event: callRequest{call}}
}

// Leave stands for Member.Remove.
func Leave(a paxos.NodeID, done func(err error)) Input {
	return input{event: action(func(m *core) { m.remover.Add(&membership.Removal{Member: a, Done: done}) })}
}

// Lead stands for Member.TransferLeadership.
func Lead(a paxos.NodeID, done func(err error)) Input {
	return input{event: action(func(m *core) { m.transfers.Add(&leadership.Request{Target: a, Done: done}) })}
}
