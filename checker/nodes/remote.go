package nodes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/subprocess"
)

// This file drives nodes that are subprocesses. Each line is a message in Maelstrom's envelope,
// {"src": "n1", "dest": "n2", "body": {"type": …}}, and the checker is the client "c0". Every input
// is followed by a status request, whose response marks the end of the step. To return to an
// earlier state, the checker sends init and repeats the inputs.

const checkerID = "c0"

// A cluster owns the processes of one model: one for each node, started on demand.
type cluster struct {
	ctx      context.Context
	dir      string
	spec     *modelSpec
	children map[int]*child
}

type child struct {
	*subprocess.Process
	inputs  []string  // inputs holds the lines since and including init. It is nil if unknown.
	initial *response // initial is the response to the first init.
}

// A childError means that a subprocess crashed, hung or broke the protocol.
type childError struct {
	id  int
	err error
}

func (e *childError) Error() string { return fmt.Sprintf("no verdict: node n%d %v", e.id, e.err) }
func (e *childError) Unwrap() error { return e.err }

func (c *cluster) close() {
	for _, child := range c.children {
		child.Close()
	}
}

func (c *cluster) model() Model {
	s := c.spec
	m := Model{Name: s.Name, Size: s.Size, New: c.newNode, Before: s.Before, May: s.May, Always: s.Always,
		Often: s.Often, Steps: s.Steps, Crashes: s.Crashes, Once: s.Once, FIFO: s.FIFO, Raft: s.Raft, Finds: s.Finds,
		Sometimes: c.conditions(s.Sometimes), Eventually: c.conditions(s.Eventually)}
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
	request := checkerLine(1, map[string]any{"type": "evaluate", "condition": name, "states": states})
	r := c.exchange(1, request+statusLine(1), 1)[0]
	if r.holds == nil {
		abort(&childError{1, fmt.Errorf(`did not send "evaluate_ok" with "holds" for the condition %q`, name)})
	}
	return *r.holds
}

func (c *cluster) newNode(id int) Node {
	ids := make([]string, c.spec.Size)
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
		n.replayAndSend(n.missingInputs(), true, "")
	}
	return n.status
}

func (n *remote) step(input string, out *Out) bool {
	if out.replaying {
		n.inputs, n.current = append(n.inputs, input), false
		return true
	}
	missing := n.missingInputs()
	r, child := n.replayAndSend(missing, len(missing) > 0 || !n.current, input), n.child(n.id)
	if r.failure != "" {
		child.inputs = nil
		panic(verdictPanic{fmt.Errorf("assertion: %s", r.failure)})
	}
	if r.refused {
		if n.state == "" || r.state != n.state { // The refusal may have changed the process.
			child.inputs = nil
		}
		return false
	}
	n.inputs, child.inputs = append(n.inputs, input), append(child.inputs, input)
	n.status, n.state = r.status, r.state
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
	return n.inputs[len(child.inputs):]
}

// replayAndSend replays the missing inputs, if replay is set, and then sends input, if it is not
// empty. One write carries both, to save a round trip. It returns the response to input.
func (n *remote) replayAndSend(missing []string, replay bool, input string) *response {
	var batches []string
	if replay {
		batches = append(batches, strings.Join(missing, "")+statusLine(n.id))
	}
	if input != "" {
		batches = append(batches, input+statusLine(n.id))
	}
	responses := n.exchange(n.id, strings.Join(batches, ""), len(batches))
	if r, child := responses[0], n.child(n.id); replay {
		if len(n.inputs) == 1 && child.initial != nil {
			n.status, n.state, n.current = child.initial.status, child.initial.state, true
		} else if len(n.inputs) == 1 {
			child.initial = r
		}
		switch {
		case len(n.inputs) == 1 && (len(r.sent)+len(r.answers) > 0 || r.refused || r.failure != ""):
			abort(&childError{n.id, errors.New(`must respond to "init" with nothing but "init_ok"; ` +
				`to send messages at the start, put an order in "before"`)})
		case r.refused || r.failure != "" || n.current && (r.state != n.state || !r.status.equal(&n.status)):
			abort(&childError{n.id, errors.New(`behaves differently when its inputs are repeated: ` +
				`"init" must reset everything, and steps must be deterministic`)})
		}
		child.inputs = append(child.inputs, missing...)
		n.status, n.state, n.current = r.status, r.state, true
	}
	return responses[len(responses)-1]
}

func (c *cluster) child(id int) *child {
	if c.children[id] == nil {
		p, err := subprocess.Start(c.dir, c.spec.Command)
		if err != nil {
			abort(&childError{id, fmt.Errorf("cannot be started: %w", err)})
		}
		if c.children == nil {
			c.children = map[int]*child{}
		}
		c.children[id] = &child{Process: p}
	}
	return c.children[id]
}

// A response is everything that a node wrote up to and including a status_ok.
type response struct {
	sent    []message
	answers []answer
	refused bool
	failure string // failure is the text of an error that the node reported.
	holds   *bool
	status  Status
	state   string
}

// exchange sends lines to a node, and reads the given number of responses.
func (c *cluster) exchange(id int, lines string, count int) (responses []*response) {
	r := new(response)
	err := c.child(id).Exchange(c.ctx, c.spec.timeout(), lines, func(line []byte) (bool, error) {
		complete, err := r.add(id, line)
		if err != nil {
			return false, fmt.Errorf("wrote an invalid line: %s: %s", describeJSONError(err),
				printable(truncate(string(line), 2*maxNote)))
		}
		if complete {
			responses, r = append(responses, r), new(response)
		}
		return len(responses) == count, nil
	})
	if errors.Is(err, subprocess.ErrTimeout) {
		err = fmt.Errorf(`must respond to "status" with "status_ok" and flush its output, but %w`, err)
	}
	if err != nil {
		abort(&childError{id, err})
	}
	return responses
}

// add parses a line that node id wrote, and reports whether it completes the response.
func (r *response) add(id int, line []byte) (complete bool, err error) {
	var envelope struct {
		Src, Dest string
		Body      json.RawMessage
	}
	if err := json.Unmarshal(line, &envelope); err != nil {
		return false, err
	}
	if self := "n" + strconv.Itoa(id); envelope.Src != self {
		return false, fmt.Errorf(`"src" is %q, want %q`, envelope.Src, self)
	}
	if len(envelope.Body) == 0 {
		return false, errors.New(`there is no "body"`)
	}
	if envelope.Dest == checkerID {
		return r.addReport(envelope.Body)
	}
	to, err := strconv.Atoi(strings.TrimPrefix(envelope.Dest, "n"))
	if err != nil || envelope.Dest != "n"+strconv.Itoa(to) {
		return false, fmt.Errorf(`"dest" must be a node such as "n1", or %q`, checkerID)
	}
	var body map[string]any
	if err := decode(envelope.Body, &body); err != nil {
		return false, err
	}
	kind, _ := body["type"].(string)
	switch kind {
	case "":
		return false, errors.New(`the body has no "type"`)
	case "init", "order", "status", "evaluate":
		return false, fmt.Errorf("the type %q is reserved for the checker", kind)
	}
	text := kind
	for _, key := range slices.Sorted(maps.Keys(body)) {
		if key != "type" {
			text += " " + key + "=" + canonical(body[key])
		}
	}
	r.sent = append(r.sent, message{from: id, to: to, body: canonical(body), text: text})
	return false, nil
}

// decode is strict, because a misspelled field would silently turn a rule off.
func decode(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// addReport parses a body that is addressed to the checker.
func (r *response) addReport(data []byte) (complete bool, err error) {
	var body struct {
		Type      string `json:"type"`
		MsgID     any    `json:"msg_id"`
		InReplyTo any    `json:"in_reply_to"`

		Call  *string `json:"call"`  // answer
		Index *uint64 `json:"index"` // answer
		Text  string  `json:"text"`  // error
		Holds *bool   `json:"holds"` // evaluate_ok
		State any     `json:"state"` // status_ok
		Status
	}
	if err := decode(data, &body); err != nil {
		return false, err
	}
	switch body.Type {
	case "init_ok":
	case "refuse":
		r.refused = true
	case "error":
		r.failure = cmp.Or(r.failure, body.Text, "the node reports an error")
	case "evaluate_ok":
		r.holds = body.Holds
	case "answer":
		if body.Call == nil || body.Index == nil {
			return false, errors.New(`an answer needs "call" and "index"`)
		}
		r.answers = append(r.answers, answer{*body.Call, *body.Index})
	case "status_ok":
		if r.status = body.Status; body.State != nil {
			r.state = canonical(body.State)
		}
		return true, nil
	default:
		return false, fmt.Errorf("unknown type %q for the checker", body.Type)
	}
	return false, nil
}
