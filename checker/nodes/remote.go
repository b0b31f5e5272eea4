package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/checker/nodes/internal/subprocess"
	"multipaxos/internal/text/seqdiagram"
)

// This file drives nodes that are subprocesses. Each line is a message in Maelstrom's envelope,
// {"src": "n1", "dest": "n2", "body": {"type": …}}, and the checker is the client "c0". Every input
// is followed by a status request, whose response marks the end of the step. To return to an
// earlier state, the checker sends init and repeats the inputs, each with its status request.

const checkerID = "c0"

// A cluster owns the processes of one model: one for each node, started on demand, and again after
// a failure.
type cluster struct {
	ctx      context.Context
	command  subprocess.Command
	size     int
	timeout  time.Duration
	deadline time.Time // deadline, if set, is the end of the search. It shortens the timeout.
	children map[int]*child
	initial  map[int]*response // initial holds each node's response to its first init.

	serves bool   // serves reports whether the children are this program, and run Servers.
	temp   string // temp is the temporary directory of such children.
}

type child struct {
	*subprocess.Process
	inputs []string  // inputs holds the lines since and including init. It is nil if unknown.
	last   *response // last is the response to the last of them.
	inits  int
}

// A childError means that a subprocess crashed, hung or broke the protocol.
type childError struct {
	id  int
	err error
}

func (e *childError) Error() string { return fmt.Sprintf("no verdict: node n%d %v", e.id, e.err) }
func (e *childError) Unwrap() error { return e.err }

func (c *cluster) close() {
	for id := range c.children {
		c.stop(id)
	}
	if c.temp != "" {
		_ = os.RemoveAll(c.temp)
	}
}

func (c *cluster) stop(id int) {
	c.children[id].Close()
	delete(c.children, id)
}

// model returns the model of a file, with the nodes of this cluster.
func (c *cluster) model(s *modelSpec) Model {
	m := Model{Name: s.Name, Size: s.Size, New: c.newNode, Workload: s.Workload, Before: s.Before, May: s.May,
		Timeouts: s.Timeouts, Always: s.Always, Often: s.Often, Steps: s.Steps, Crashes: s.Crashes, Once: s.Once,
		FIFO: s.FIFO, TCP: s.TCP, Raft: s.Raft, Finds: s.Finds, Sometimes: c.conditions(s.Sometimes),
		Eventually: c.conditions(s.Eventually), Recoverable: c.conditions(s.Recoverable)}
	if len(s.Invariants) > 0 {
		m.Invariant = func(nodes []Node) error {
			for _, name := range s.Invariants {
				if !c.evaluate(name, nodes) {
					return fmt.Errorf("%q does not hold", name)
				}
			}
			return nil
		}
	}
	return m
}

func (c *cluster) conditions(names []string) map[string]func([]Node) bool {
	conditions := map[string]func([]Node) bool{}
	for _, name := range names {
		conditions[name] = func(nodes []Node) bool { return c.evaluate(name, nodes) }
	}
	return conditions
}

// evaluate asks the process of n1 whether a condition holds for the states of all nodes.
func (c *cluster) evaluate(name string, nodes []Node) bool {
	var states []json.RawMessage
	for _, n := range nodes {
		r := n.(*remote)
		if r.Status(); r.state == "" {
			abort(&childError{r.id, fmt.Errorf(`reports no "state", which the condition %q needs`, name)})
		}
		states = append(states, json.RawMessage(r.state))
	}
	if c.child(1).last == nil { // A new process must get init first.
		nodes[0].(*remote).send("")
	}
	request := checkerLine(1, map[string]any{"type": "evaluate", "condition": name, "states": states})
	r := c.exchange(1, request+statusLine(1), 0, 1)[0]
	if r.holds == nil {
		abort(&childError{1, fmt.Errorf(`did not send "evaluate_ok" with "holds" for the condition %q`, name)})
	}
	return *r.holds
}

func (c *cluster) newNode(id int) Node {
	ids := make([]string, c.size)
	for i := range ids {
		ids[i] = fmt.Sprint("n", i+1)
	}
	init := checkerLine(id, map[string]any{"type": "init", "node_id": ids[id-1], "node_ids": ids})
	return &remote{cluster: c, id: id, inputs: []string{init}}
}

func line(src string, dest int, body string) string {
	return `{"src":"` + src + `","dest":"n` + strconv.Itoa(dest) + `","body":` + body + "}\n"
}

func checkerLine(dest int, body map[string]any) string { return line(checkerID, dest, canonical(body)) }
func statusLine(dest int) string                       { return line(checkerID, dest, `{"type":"status"}`) }

// canonical encodes a value with sorted keys, so that equal values have equal encodings.
func canonical(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		abort(err)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// A remote is a Node in a subprocess. Many remotes share one process, so replayed inputs are only
// recorded, and sent when the node is next asked something.
type remote struct {
	*cluster
	id     int
	inputs []string // inputs holds the accepted lines, starting with init.

	current bool // current reports whether status and state reflect all inputs.
	status  Status
	state   string // state is canonical JSON. It is empty if the node reports none.
}

func isRemote(n Node) bool {
	_, ok := unwrap(n).(*remote)
	return ok
}

func isServer(n Node) bool {
	r, ok := unwrap(n).(*remote)
	return ok && r.serves
}

// identity returns what identifies the node's state. Without a reported state, nothing is merged.
func (n *remote) identity() []string {
	if n.Status(); n.state != "" {
		return []string{n.state}
	}
	return n.inputs
}

func (n *remote) Do(order string, out *Out) bool {
	return n.step(checkerLine(n.id, map[string]any{"type": "order", "order": order}), out)
}

func (n *remote) Receive(from int, message string, out *Out) bool {
	return n.step(line("n"+strconv.Itoa(from), n.id, message), out)
}

func (n *remote) Status() Status {
	if !n.current {
		n.send("")
	}
	return n.status
}

func (n *remote) step(input string, out *Out) bool {
	if out.replaying {
		n.inputs, n.current = append(n.inputs, input), false
		return true
	}
	r := n.send(input)
	child := n.child(n.id)
	if r.failure != "" {
		child.inputs = nil
		panic(verdictPanic{fmt.Errorf("assertion: %s", r.failure)})
	}
	if r.refused {
		// The refusal may have changed the process. A Server is trusted, as a Node is, because a
		// replay of its goroutines may take another course.
		if !n.serves && (n.state == "" || r.state != n.state) {
			child.inputs = nil
		}
		return false
	}
	n.inputs, child.inputs = append(n.inputs, input), append(child.inputs, input)
	n.status, n.state, child.last = r.status, r.state, r
	for _, m := range r.sent {
		out.Send(m.to, m.body, m.text)
	}
	out.answers = append(out.answers, r.answers...)
	return true
}

// missingInputs returns the lines that bring the process to this node's state.
func (n *remote) missingInputs() []string {
	child := n.child(n.id)
	if len(child.inputs) > len(n.inputs) || !slices.Equal(child.inputs, n.inputs[:len(child.inputs)]) {
		child.inputs = nil
	}
	if child.inputs == nil {
		if child.inits++; n.serves && child.inits > maxServerInits {
			n.stop(n.id)
		}
	}
	return n.inputs[len(child.inputs):]
}

// send brings the process to this node's state, and then sends input, unless it is empty. One write
// carries all lines, to save round trips. It returns the last response.
func (n *remote) send(input string) *response {
	missing, status := n.missingInputs(), statusLine(n.id)
	skimmedStatus := status
	if n.serves {
		skimmedStatus = line(checkerID, n.id, `{"type":"status","quiet":true}`)
	}
	var lines strings.Builder
	skimmed, parsed := max(0, len(missing)-1), 0
	for _, replayed := range missing[:skimmed] {
		lines.WriteString(replayed)
		lines.WriteString(skimmedStatus)
	}
	for _, text := range []string{strings.Join(missing[skimmed:], ""), input} {
		if text != "" {
			lines.WriteString(text + status)
			parsed++
		}
	}
	child := n.child(n.id)
	responses := []*response{child.last}
	if parsed > 0 {
		responses = n.exchange(n.id, lines.String(), skimmed, parsed)
	}
	if len(missing) > 0 {
		child.inputs = nil // It stays unknown if the replay has gone wrong.
		n.checkReplay(responses[0])
		child.inputs, child.last = slices.Clone(n.inputs), responses[0]
	}
	n.status, n.state, n.current = child.last.status, child.last.state, true
	return responses[len(responses)-1]
}

// checkReplay compares the response to the last of the node's inputs with what is known about it.
func (n *remote) checkReplay(r *response) {
	if len(n.inputs) == 1 {
		if len(r.sent)+len(r.answers) > 0 || r.refused || r.failure != "" {
			abort(&childError{n.id, errors.New(`must respond to "init" with nothing but "init_ok"; ` +
				`to send messages at the start, put an order in "before"`)})
		}
		if n.initial[n.id] == nil {
			n.initial[n.id] = r
		}
		n.status, n.state, n.current = n.initial[n.id].status, n.initial[n.id].state, true
	}
	if r.refused || r.failure != "" || n.current && (r.state != n.state || !r.status.equal(&n.status)) {
		abort(&childError{n.id, errors.New("behaves differently when its inputs are repeated: " + n.advice())})
	}
}

// advice says where to look for the cause of nondeterminism.
func (c *cluster) advice() string {
	if c.serves {
		return "look for timers that expire together, a select with several ready cases, map iteration order, " +
			"unseeded random numbers and global variables, or use random runs"
	}
	return `check that "state" covers every variable, that "init" resets all of them, ` +
		"and that no step depends on random numbers, clocks or hash order"
}

func newCluster(ctx context.Context, command subprocess.Command, size int, timeout time.Duration) *cluster {
	return &cluster{ctx: ctx, command: command, size: size, timeout: timeout, children: map[int]*child{},
		initial: map[int]*response{}}
}

func (c *cluster) child(id int) *child {
	if c.children[id] == nil {
		p, err := subprocess.Start(c.command)
		if err != nil {
			abort(&childError{id, fmt.Errorf("cannot be started: %w", err)})
		}
		c.children[id] = &child{Process: p}
	}
	return c.children[id]
}

// exchange sends lines to a node, and returns the responses that it parses. They follow others that
// it only skims, because they repeat steps: a refusal or an error in those counts for the next.
func (c *cluster) exchange(id int, lines string, skimmed, parsed int) (responses []*response) {
	r, describe := new(response), allFields
	if c.serves {
		describe = mainFields
	}
	timeout := c.timeout
	if !c.deadline.IsZero() {
		timeout = min(timeout, max(0, time.Until(c.deadline)).Round(time.Second/10)+grace)
	}
	err := c.child(id).Exchange(c.ctx, timeout, lines, skimmed+parsed, func(line []byte) (complete bool, err error) {
		if skimmed > 0 {
			if complete, err = r.skim(line); complete {
				skimmed--
			}
		} else if complete, err = r.add(id, line, describe); complete {
			responses, r = append(responses, r), new(response)
		}
		if err != nil {
			err = fmt.Errorf("wrote an invalid line: %s: %s", describeJSONError(err),
				printable(seqdiagram.Truncate(string(line), 2*maxNote)))
		}
		return complete, err
	})
	if err == nil {
		return responses
	}
	c.stop(id)
	switch timedOut := errors.Is(err, subprocess.ErrTimeout); {
	case timedOut && timeout < c.timeout:
		err = fmt.Errorf("was still in a step at the limit of time: it %w", err)
	case timedOut && c.serves:
		err = fmt.Errorf("has a goroutine that spins, or waits for a mutex or for I/O, and so %w", err)
	case timedOut:
		err = fmt.Errorf(`must respond to "status" with "status_ok" and flush its output, but %w`, err)
	case c.serves:
		if found := c.takePanic(); found != nil {
			panic(verdictPanic{found})
		}
	}
	abort(&childError{id, err})
	return nil
}
