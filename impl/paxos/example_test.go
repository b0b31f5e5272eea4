package paxos_test

import (
	"fmt"
	"strconv"
	"time"

	"multipaxos/impl/paxos"
)

// sum is a state machine that adds up its inputs.
type sum int

func (s *sum) Apply(input string) string {
	n, _ := strconv.Atoi(input)
	*s += sum(n)
	return s.Snapshot()
}

func (s *sum) Snapshot() string { return strconv.Itoa(int(*s)) }

func (s *sum) Restore(snapshot string) error {
	n, err := strconv.Atoi(snapshot)
	*s = sum(n)
	return err
}

// cluster runs three nodes in memory. Its arrays are indexed by node ID.
type cluster struct {
	nodes    [4]*paxos.Node
	disks    [4]paxos.Durable
	messages []paxos.Envelope
	timers   []pendingTimer
	now      time.Duration
	response string
}

type pendingTimer struct {
	at    time.Duration
	node  paxos.Address
	timer paxos.Timer
}

// step runs one step of a node, and carries out its effects.
func (c *cluster) step(a paxos.Address, take func(out *paxos.Out)) {
	var out paxos.Out
	take(&out)
	for _, w := range out.Writes {
		c.disks[a].Apply(w) // a real driver appends to a log, and syncs it before it continues
	}
	c.messages = append(c.messages, out.Messages...)
	for _, answer := range out.Answers {
		c.response = answer.Output
	}
	for _, set := range out.Alarms {
		c.timers = append(c.timers, pendingTimer{c.now + set.After, a, set.Timer})
	}
}

// next delivers a message or, if none is in flight, fires the earliest timer.
func (c *cluster) next() {
	if len(c.messages) > 0 {
		m := c.messages[0]
		c.messages = c.messages[1:]
		c.step(m.To, func(out *paxos.Out) {
			if err := c.nodes[m.To].Receive(m, out); err != nil {
				fmt.Println("rejected:", err)
			}
		})
		return
	}
	first := 0
	for i := range c.timers {
		if c.timers[i].at < c.timers[first].at {
			first = i
		}
	}
	due := c.timers[first]
	c.timers = append(c.timers[:first], c.timers[first+1:]...)
	c.now = due.at
	c.step(due.node, func(out *paxos.Out) { c.nodes[due.node].Fire(due.timer, out) })
}

// call submits a command, and runs the cluster until there is a response.
func (c *cluster) call(a paxos.Address, client paxos.ClientID, seq uint64, input string) string {
	c.response = ""
	c.step(a, func(out *paxos.Out) { c.nodes[a].Invoke(client, seq, input, out) })
	for c.response == "" {
		c.next()
	}
	return c.response
}

// Three nodes bootstrap a cluster and execute two commands. Then all of them crash, and recover
// from their durable state.
func Example() {
	config := &paxos.Config{ID: 1, Members: []paxos.Address{1, 2, 3}, NewMachine: func() paxos.Machine {
		return new(sum)
	}}
	var c cluster
	start := func(bootstrap bool) {
		for _, a := range config.Members {
			c.step(a, func(out *paxos.Out) {
				c.nodes[a] = paxos.NewNode(config, a, c.disks[a], bootstrap && a == 1, out)
			})
		}
	}
	for _, a := range config.Members {
		c.disks[a].Disk = paxos.DiskID(a) // a real disk gets a random ID when it is formatted
	}
	start(true) // only the first start bootstraps
	for c.nodes[2].Replica == nil || c.nodes[3].Replica == nil {
		c.next() // until all have joined
	}
	fmt.Println(c.call(2, 7, 1, "40"))
	fmt.Println(c.call(3, 7, 2, "2"))

	c.messages, c.timers = nil, nil
	start(false)
	fmt.Println(c.call(1, 7, 3, "0"))
	// Output:
	// 40
	// 42
	// 42
}
