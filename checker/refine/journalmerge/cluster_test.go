package journalmerge

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

// A cluster drives nodes in memory as a real server does: a node handles its pending inputs as one
// batch, journals them, syncs its disk once, and only then sends messages and responses. Nodes are
// killed at any point of that.
type cluster struct {
	t          testing.TB
	dir        string
	random     *rand.Rand
	inputs     sim.Chooser
	next       func(sim.Chooser, int) string
	config     paxos.Config
	machine    string
	now        time.Duration
	nodes      []*testNode
	packets    []packet
	clients    []*client
	remaining  int // the number of commands that the clients have yet to submit
	disks      paxos.DiskID
	history    *linear.Recorder
	kills      int           // the number of kills still to come
	leaves     paxos.Address // the member to remove after two seconds
	removing   bool          // a removal is pending; wiping a disk now could leave too few voters
	bug        string
	bugEffects int   // how often the bug had an effect
	limit      int64 // the size limit of new journals
	released   bool  // journals claim to be from release 5
}

// A testNode is a node of the cluster.
type testNode struct {
	address  paxos.Address
	node     *paxos.Node // nil while it is down
	disk     paxos.Durable
	before   paxos.Durable // the disk before the last batch that wrote
	journal  *journal.Recorder
	timers   []pendingTimer
	up       time.Duration // when it restarts
	skew     time.Duration // its clock's offset, which is set back at each restart on the same disk
	lifetime uint64        // the number of starts from this disk

	snapshot *paxos.Snapshot // the pending checkpoint
}

type pendingTimer struct {
	at    time.Duration
	timer paxos.Timer
}

type packet struct {
	at time.Duration
	paxos.Envelope
}

type client struct {
	id    uint64
	seq   uint64
	input string
	open  bool
	at    int // the index of the node that it calls
	since time.Duration
}

// learner is the node that joins later, and defers its vote at first.
const learner = 4

// newCluster returns a cluster of three nodes. A fourth joins later, and one of the four is
// removed. With the bug "answers" there is a single node, because others would know what it
// forgets.
func newCluster(t testing.TB, seed uint64, commands int, bug string) *cluster {
	w, err := workload.New(workload.Machines[seed%2])
	require.NoError(t, err)
	c := &cluster{t: t, dir: t.TempDir(), random: rand.New(rand.NewPCG(seed, 7)), inputs: sim.Seeded(seed),
		next: w.Next, machine: w.Machine, remaining: commands, kills: 6, bug: bug}
	c.leaves = paxos.Address(1 + c.random.IntN(4))
	members, all := []paxos.Address{1, 2, 3}, []paxos.Address{1, 2, 3, 4}
	if bug == "answers" {
		members, all, c.leaves = members[:1], all[:1], 0
	}
	c.config = paxos.Config{ID: 9, Members: members, NewMachine: w.NewMachine, CheckpointEvery: 8, Window: 4, Alpha: 5}
	if bug == "impure" {
		c.config.Roles = paxos.DefaultRoles()
		c.config.Roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			return &flakyAcceptor{paxos.NewAcceptor(n, d), c}
		}
	}
	c.history = linear.NewRecorder(linear.Header{Machine: w.Machine, Initial: w.NewMachine().Snapshot(),
		Nodes: []string{"N1", "N2", "N3", "N4"}})
	for _, a := range all {
		c.disks++
		n := &testNode{address: a, disk: paxos.Durable{Disk: c.disks},
			skew: time.Duration(c.random.IntN(4000)-2000) * time.Millisecond}
		if !slices.Contains(members, a) {
			n.up = time.Second
		}
		c.nodes = append(c.nodes, n)
	}
	for i := range 4 {
		c.clients = append(c.clients, &client{id: uint64(i + 1), at: i % len(members)})
	}
	return c
}

// A flakyAcceptor is a nondeterministic Acceptor: it ignores Accepts at random.
type flakyAcceptor struct {
	*paxos.Acceptor
	c *cluster
}

func (m *flakyAcceptor) Deliver(out *paxos.Out, from paxos.Address, message paxos.Message) {
	if _, ok := message.(paxos.Accept); ok && m.c.random.IntN(20) == 0 {
		m.c.bugEffects++
		return
	}
	m.Acceptor.Deliver(out, from, message)
}

// run runs the cluster until all commands have responses, and closes the journals. An injected bug
// may end it earlier.
func (c *cluster) run() {
	defer func() {
		if found := recover(); found != nil && c.bug == "" {
			panic(found)
		}
		for _, n := range c.nodes {
			require.NoError(c.t, n.journal.Close())
		}
		require.NoError(c.t, linear.WriteFile(filepath.Join(c.dir, "history.ndjson"), c.history.History()))
	}()
	for c.remaining > 0 || slices.ContainsFunc(c.clients, func(k *client) bool { return k.open }) {
		c.now += time.Millisecond
		if c.now > 5*time.Minute {
			panic("the cluster made no progress in five simulated minutes")
		}
		for _, n := range c.nodes {
			if n.node == nil && c.now >= n.up {
				c.start(n)
			} else if n.node != nil {
				c.runBatch(n, c.dueSteps(n))
			}
		}
	}
}

// A step passes one input to a node, and journals it.
type step func(n *testNode, at time.Time, out *paxos.Out)

func (c *cluster) start(n *testNode) {
	var err error
	h := journal.HeaderOf(&c.config, "test", n.address, c.machine)
	n.lifetime++
	h.Life = n.lifetime
	if c.released {
		h.Roles = 0
	}
	n.journal, err = journal.Create(filepath.Join(c.dir, n.address.String()), h, c.limit)
	require.NoError(c.t, err)
	n.timers, n.snapshot = nil, nil
	c.runBatch(n, []step{func(n *testNode, at time.Time, out *paxos.Out) {
		d := n.disk
		founds := d.Disk == 1 // only N1's first disk bootstraps: a wiped node must not create a second cluster
		n.node = paxos.NewNode(&c.config, n.address, d, founds, out)
		n.journal.Started(at, &d, founds, out)
	}})
}

// dueSteps returns a node's pending inputs: messages, timers and client commands.
func (c *cluster) dueSteps(n *testNode) (steps []step) {
	if deferred := n.address == learner && c.now < 3*time.Second; deferred != n.node.DeferVote {
		steps = append(steps, func(n *testNode, at time.Time, _ *paxos.Out) {
			n.node.DeferVote = deferred
			n.journal.VoteDeferred(at, deferred)
		})
	}
	c.packets = slices.DeleteFunc(c.packets, func(p packet) bool {
		due := p.To == n.address && p.at <= c.now
		if due {
			steps = append(steps, receive(p.Envelope))
		}
		return due
	})
	n.timers = slices.DeleteFunc(n.timers, func(a pendingTimer) bool {
		if a.at <= c.now {
			steps = append(steps, c.fire(a.timer))
		}
		return a.at <= c.now
	})
	for _, k := range c.clients {
		steps = append(steps, c.clientSteps(k, n)...)
	}
	if c.leaves != 0 && c.now > 2*time.Second && c.now%(100*time.Millisecond) == 0 && n.node.Replica != nil &&
		(c.removing || c.allVote()) {
		steps = append(steps, c.remove)
	}
	return steps
}

// fire fires a timer. A checkpoint is delayed, so that the node executes further slots while its
// snapshot is taken.
func (c *cluster) fire(t paxos.Timer) step {
	return func(n *testNode, at time.Time, out *paxos.Out) {
		s := n.snapshot
		switch {
		case t.Kind != paxos.CheckpointTimeout || s == nil && n.takeSnapshot() == nil:
			if n.node.Fire(t, out) {
				n.journal.Fired(at, t, out)
			}
		case s == nil:
			n.timers = append(n.timers, pendingTimer{c.now + time.Duration(c.random.IntN(200))*time.Millisecond, t})
		default:
			n.snapshot = nil
			state := s.State()
			if now := n.node.Replica.Machine.Snapshot(); c.bug == "newer" && now != state.Machine {
				state.Machine = now
				c.bugEffects++
			}
			if window := s.Slot % 7; window != c.config.Window {
				n.node.Compact(s.Slot, window, state, out)
				n.journal.Compacted(at, s.Slot, window, journal.SumText(state.Machine), out)
			} else {
				n.node.WriteState(s.Slot, state, out)
				n.journal.Written(at, s.Slot, journal.SumText(state.Machine), out)
			}
		}
	}
}

func (n *testNode) takeSnapshot() *paxos.Snapshot {
	n.snapshot = n.node.Snapshot()
	return n.snapshot
}

// remove asks a node to remove a member, until that has taken effect.
func (c *cluster) remove(n *testNode, at time.Time, out *paxos.Out) {
	if r := n.node.Replica; r.Voters.Turn(c.leaves) > 0 && !r.Voters.MembersFrom(r.Slot).Has(c.leaves) {
		c.leaves, c.removing = 0, false
	} else {
		c.removing = true
		n.node.Remove(c.leaves, out)
		n.journal.Removed(at, c.leaves, out)
	}
}

func receive(e paxos.Envelope) step {
	return func(n *testNode, at time.Time, out *paxos.Out) {
		if n.node.Receive(e, out) == nil {
			n.journal.Received(at, e.From, e.Message, out)
		}
	}
}

// clientSteps has a client submit a command, retry it at another node after a timeout, or do
// nothing.
func (c *cluster) clientSteps(k *client, n *testNode) (steps []step) {
	id := paxos.ClientID(k.id)
	switch {
	case c.nodes[k.at] != n:
		return nil
	case !k.open && c.remaining > 0 && c.random.IntN(10) == 0:
		c.remaining--
		k.seq, k.open, k.input = k.seq+1, true, c.next(c.inputs, int(k.id))
		c.history.Call(c.now, k.id, k.seq, n.address.String(), k.input)
	case k.open && c.now > k.since+2*time.Second:
		steps = append(steps, func(n *testNode, at time.Time, out *paxos.Out) {
			n.node.Cancel(id, k.seq)
			n.journal.Cancelled(at, id, k.seq)
		})
		k.at = c.random.IntN(len(c.nodes))
		c.history.Retry(c.now, k.id, k.seq, c.nodes[k.at].address.String())
		if c.nodes[k.at] != n {
			k.since = 0
			return steps
		}
	case !k.open || k.since != 0:
		return nil
	}
	k.since = c.now
	seq, input := k.seq, k.input
	return append(steps, func(n *testNode, at time.Time, out *paxos.Out) {
		n.node.Invoke(id, seq, input, out)
		n.journal.Invoked(at, id, seq, input, out)
	})
}

// runBatch executes steps, and those caused by the node's messages to itself. Then the node
// journals, syncs and sends, or is killed.
func (c *cluster) runBatch(n *testNode, steps []step) {
	if len(steps) == 0 {
		return
	}
	var outs []paxos.Out
	for i := 0; i < len(steps); i++ {
		out := paxos.Out{}
		steps[i](n, time.Unix(1000, 0).Add(c.now+n.skew), &out)
		for _, a := range out.Alarms {
			n.timers = append(n.timers, pendingTimer{c.now + a.After*time.Duration(90+c.random.IntN(20))/100, a.Timer})
		}
		toOthers := out.Messages[:0:0]
		for _, e := range out.Messages {
			if e.To == n.address {
				steps = append(steps, receive(e))
				copied := new(trace.Header).IsCopied(&e)
				if e.To = learner; copied && len(c.nodes) > 1 && !slices.Contains(out.Messages, e) {
					toOthers = append(toOthers, e)
				}
			} else {
				toOthers = append(toOthers, e)
			}
		}
		out.Messages = toOthers
		outs = append(outs, out)
	}
	if err := n.journal.Flush(); c.limit == 0 {
		require.NoError(c.t, err)
	}
	writes := 0
	for i := range outs {
		writes += len(outs[i].Writes)
	}
	killed := c.kills > 0 && c.random.IntN(200) < 1+8*writes // more likely during writes
	synced := len(outs)
	if killed {
		synced = c.random.IntN(len(outs) + 1)
	}
	if c.write(n, outs[:synced]); !killed {
		n.journal.Synced(time.Unix(1000, 0).Add(c.now + n.skew))
	}
	c.release(n, outs, killed, synced)
	if killed {
		c.kill(n)
	}
}

func (c *cluster) write(n *testNode, outs []paxos.Out) {
	before := n.disk
	for i := range outs {
		for _, w := range outs[i].Writes {
			n.disk.Apply(w)
			n.before = before
		}
	}
}

// release sends messages and responses. Those of steps before the first write need not wait for the
// disk.
func (c *cluster) release(n *testNode, outs []paxos.Out, killed bool, synced int) {
	for i := range outs {
		wrote := slices.ContainsFunc(outs[:i+1], func(o paxos.Out) bool { return len(o.Writes) > 0 })
		waits := killed && wrote && c.bug != "early"
		if waits && c.bug != "answers" {
			return
		}
		if killed && i >= synced {
			c.bugEffects++
		}
		for _, e := range outs[i].Messages {
			if !waits {
				c.send(e)
			}
		}
		for _, a := range outs[i].Answers {
			c.answer(n, a)
		}
	}
}

func (c *cluster) send(e paxos.Envelope) {
	if c.random.IntN(100) < 3 {
		return
	}
	if m, ok := e.Message.(paxos.Decision); ok && c.bug == "changed" && m.Proposal.Input != "" &&
		c.random.IntN(50) == 0 {
		m.Proposal.Input += "0"
		e.Message = m
		c.bugEffects++
	}
	if m, ok := e.Message.(paxos.Decision); ok && c.bug == "repeats" && m.Slot == 20 {
		c.packets = append(c.packets, packet{c.now, e})
	}
	c.packets = append(c.packets, packet{c.now + time.Duration(1+c.random.IntN(8))*time.Millisecond, e})
	slices.SortStableFunc(c.packets, func(a, b packet) int { return cmp.Compare(a.at, b.at) })
}

func (c *cluster) answer(n *testNode, a paxos.Answer) {
	k := c.clients[a.ClientID-1]
	if k.open && k.seq == a.Seq {
		c.history.Return(c.now, k.id, k.seq, n.address.String(), a.Output, 0)
		k.open, k.since = false, 0
	}
}

func (c *cluster) kill(n *testNode) {
	c.kills--
	require.NoError(c.t, n.journal.Close())
	n.journal = nil
	n.node, n.up = nil, c.now+time.Duration(c.random.IntN(3000))*time.Millisecond
	for _, k := range c.clients {
		if c.nodes[k.at] == n && k.open {
			k.at, k.since = (k.at+1)%len(c.nodes), 0
			c.history.Retry(c.now, k.id, k.seq, c.nodes[k.at].address.String())
		}
	}
	switch {
	case c.bug == "forgets" && n.before.Disk != 0:
		n.disk = n.before
		c.bugEffects++
	case !c.removing && c.allVote() && n.disk.State.Voters.MembersFrom(n.disk.Slot).Len() > 2 && c.random.IntN(3) == 0:
		c.disks++
		n.disk = paxos.Durable{Disk: c.disks}
		n.skew, n.lifetime = 2*time.Second, 0
	default:
		n.skew -= time.Minute
	}
	c.history.Note(c.now, n.address.String(), linear.NoteCrash, fmt.Sprint(n.address, " is killed"))
}

// allVote reports whether every node's disk is a voter and knows the last membership change, and
// that change is in force. Only then may a disk be wiped.
func (c *cluster) allVote() bool {
	voters := c.nodes[0].disk.State.Voters
	if len(voters) < 2 {
		return false // nobody else would know the log
	}
	for _, n := range c.nodes {
		d := &n.disk
		if d.Slot != 0 && !slices.Equal(d.State.Voters, voters) || voters.DiskOf(n.address) != 0 &&
			voters.DiskOf(n.address) != d.Disk {
			return false
		}
	}
	return !slices.ContainsFunc(voters, func(v paxos.Voter) bool {
		return v.From > c.nodes[0].disk.Slot || v == paxos.Voter{Address: v.Address}
	})
}
