package fuzz

import (
	"fmt"
	"strings"
	"testing"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// cluster is a few nodes and the messages between them, for FuzzRoles.
type cluster struct {
	t        *testing.T
	config   paxos.Config
	nodes    []*paxos.Node
	disks    []paxos.Durable
	timers   [][]paxos.Timer
	inFlight []paxos.Envelope
	reads    uint64
	out      paxos.Out
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, config: paxos.Config{
		ID: 1, Members: []paxos.Address{1, 2, 3}, CheckpointEvery: 2, Window: 1,
		NewMachine: func() paxos.Machine { return kv.New() },
	}}
	c.nodes, c.disks, c.timers = make([]*paxos.Node, 4), make([]paxos.Durable, 4), make([][]paxos.Timer, 4)
	for _, a := range c.config.Members {
		c.disks[a].Disk = paxos.DiskID(a)
		c.start(a)
	}
	return c
}

func (c *cluster) start(a paxos.Address) {
	c.out.Reset()
	c.timers[a] = nil
	c.nodes[a] = paxos.NewNode(&c.config, a, c.disks[a], a == 1, &c.out)
	c.applyEffects(a)
}

// applyEffects applies the output of a step, and checks that no promise or ballot decreases.
func (c *cluster) applyEffects(a paxos.Address) {
	for _, w := range c.out.Writes {
		before := c.disks[a]
		c.disks[a].Apply(w)
		switch after := &c.disks[a]; {
		case after.BallotNum.Less(before.BallotNum):
			c.t.Fatalf("%v promises %v after %v", a, after.BallotNum, before.BallotNum)
		case after.Scouted.Less(before.Scouted):
			c.t.Fatalf("%v scouts at %v after %v", a, after.Scouted, before.Scouted)
		case after.Slot < before.Slot:
			c.t.Fatalf("%v writes a checkpoint of slot %v after one of %v", a, after.Slot, before.Slot)
		}
	}
	if acceptor, disk := c.nodes[a].Acceptor, &c.disks[a]; acceptor != nil {
		if disk.BallotNum != acceptor.BallotNum {
			c.t.Fatalf("%v: the promise is %v on disk, and %v in memory", a, disk.BallotNum, acceptor.BallotNum)
		}
		if onDisk, inMemory := disk.Accepted.String(), acceptor.Accepted.String(); onDisk != inMemory {
			c.t.Fatalf("%v: the votes are %s on disk, and %s in memory", a, onDisk, inMemory)
		}
	}
	for _, e := range c.out.Messages {
		if int(e.To) < len(c.nodes) { // a forged state may name other members
			c.inFlight = append(c.inFlight, e)
		}
	}
	for _, alarm := range c.out.Alarms {
		c.timers[a] = append(c.timers[a], alarm.Timer)
	}
}

// act performs one action chosen by the fuzzer, and reports whether a node accepted a forged
// message.
func (c *cluster) act(b *runs.Bytes, m messages) (forged bool) {
	a := paxos.Address(1 + b.Choose(3))
	node := c.nodes[a]
	c.out.Reset()
	switch kind := b.Choose(16); {
	case kind < 8 && len(c.inFlight) > 0:
		i := b.Choose(len(c.inFlight))
		e := c.inFlight[i]
		c.inFlight = append(c.inFlight[:i], c.inFlight[i+1:]...)
		a = e.To
		_ = c.nodes[a].Receive(e, &c.out)
	case kind < 10 && len(c.timers[a]) > 0:
		i := b.Choose(len(c.timers[a]))
		t := c.timers[a][i]
		c.timers[a] = append(c.timers[a][:i], c.timers[a][i+1:]...)
		node.Fire(t, &c.out)
	case kind < 11:
		c.reads++
		node.Read(c.reads, &c.out)
	case kind < 12:
		node.Invoke(paxos.ClientID(1+b.Choose(3)), uint64(1+b.Choose(3)), "put x 1", &c.out)
	case kind < 13:
		c.start(a)
		return false
	default:
		e := m.envelope(a)
		forged = node.Receive(e, &c.out) == nil
	}
	c.applyEffects(a)
	return forged
}

// run acts until the input ends, or until a node panics because forged messages have broken
// agreement. Any other panic is a failure. It returns the number of forged messages that were
// accepted.
func (c *cluster) run(input []byte) (forged int) {
	defer func() {
		if p := recover(); p != nil && !strings.Contains(fmt.Sprint(p), "broken invariant") {
			panic(p)
		}
	}()
	b, m := runs.NewBytes(input), newMessages(input)
	for step := 0; b.Left() > 0 && step < 500; step++ {
		if c.act(b, m) {
			forged++
		}
		if len(c.inFlight) > 200 {
			c.inFlight = c.inFlight[:100] // the network loses the rest
		}
	}
	return forged
}

// FuzzRoles delivers arbitrary messages among real ones, timers, calls and restarts. Nothing may
// panic, durable promises must not decrease, and memory and disk must agree.
func FuzzRoles(f *testing.F) {
	f.Fuzz(func(t *testing.T, input []byte) {
		newCluster(t).run(input)
	})
}

// Some forged messages must pass validation, or FuzzRoles would test nothing else.
func TestForgedMessagesReachTheRoles(t *testing.T) {
	accepted := 0
	for seed := range uint64(200) {
		input := make([]byte, 600)
		draw := sim.Seeded(seed)
		for i := range input {
			input[i] = byte(draw.Choose(256))
		}
		accepted += newCluster(t).run(input)
	}
	if accepted <= 200 {
		t.Errorf("only %d forged messages were accepted", accepted)
	}
}
