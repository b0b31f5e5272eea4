package nodes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// This file validates a Model and parses its orders, which are the inputs other than messages,
// before any search begins.

// A plan is a validated Model with its orders parsed.
type plan struct {
	*Model
	before []action
	// actions holds the orders of May and Timeouts, then those of Always, Crashes and Often.
	actions  []action
	bounded  int               // bounded is the number of orders in May and Timeouts.
	calls    map[string]string // calls maps the name of each call with a fixed node to its verb.
	hasReads bool              // hasReads reports whether clients read from a log.

	interrupt <-chan struct{} // interrupt is closed when the user ends the search.
}

// An action is an order as the model lists it.
type action struct {
	source source
	node   int // node is 0 if any node can be given the order.
	order  string
}

// source is the field of a Model that lists an action.
type source string

const (
	fromBefore   source = "Before"
	fromMay      source = "May"
	fromTimeouts source = "Timeouts"
	fromAlways   source = "Always"
	fromCrashes  source = "Crashes"
	fromOften    source = "Often"
)

// once reports whether a run can take the action only once.
func (a action) once() bool { return a.source == fromMay || a.source == fromTimeouts }

func (a action) String() string {
	if a.node == 0 {
		return a.order
	}
	return fmt.Sprintf("N%d %s", a.node, a.order)
}

const maxSize = 60

func (m *Model) plan() (*plan, error) {
	if m.Name == "" {
		return nil, errors.New("model has no Name")
	}
	if strings.ContainsFunc(m.Name, unicode.IsControl) {
		return nil, fmt.Errorf("the name of model %q has a control character", m.Name)
	}
	p := &plan{Model: m, calls: map[string]string{}, bounded: len(m.May) + len(m.Timeouts)}
	if err := p.parse(); err != nil {
		return nil, fmt.Errorf("model %s: %w", m.Name, err)
	}
	return p, nil
}

func (p *plan) parse() error {
	switch {
	case p.New != nil && p.Start != nil:
		return errors.New("only one of New and Start can be set")
	case p.Start != nil:
		return errors.New("a model with Start needs Main or Test, which run its nodes as subprocesses")
	case p.New == nil:
		return errors.New("no New function")
	case p.Size < 1 || p.Size > maxSize:
		return fmt.Errorf("size is %d, but must be between 1 and %d", p.Size, maxSize)
	case p.Crashes < 0 || p.Steps < 0:
		return errors.New("the numbers of crashes and steps must not be negative")
	case p.Workload != "" && p.Workload != Register && p.Workload != KeyValue:
		return fmt.Errorf("unknown workload %q; the workloads are %q and %q", p.Workload, Register, KeyValue)
	case len(p.Timeouts) > 0 && !p.hasGoals():
		return errors.New("the orders in Timeouts need a condition in Eventually or Recoverable")
	}
	add := func(from source, orders ...string) error {
		for _, text := range orders {
			a, err := p.parseAction(from, text)
			if err != nil {
				return fmt.Errorf("%q in %s: %w", text, from, err)
			}
			if from == fromBefore {
				p.before = append(p.before, a)
			} else {
				p.actions = append(p.actions, a)
			}
		}
		return nil
	}
	for _, err := range []error{
		add(fromBefore, p.Before...),
		add(fromMay, p.May...),
		add(fromTimeouts, p.Timeouts...),
		add(fromAlways, p.Always...),
		add(fromCrashes, slices.Repeat([]string{Crash}, min(p.Crashes, 1))...),
		add(fromOften, p.Often...),
	} {
		if err != nil {
			return err
		}
	}
	// Equal orders must be adjacent, with those of May first.
	slices.SortStableFunc(p.actions[:p.bounded], func(a, b action) int {
		return strings.Compare(a.String(), b.String())
	})
	for _, a := range p.actions { // Linearizability needs to tell the calls apart.
		name, _, isCall := p.callName(a.order)
		repeats := a.source == fromAlways || a.source == fromOften && !strings.Contains(name, "*")
		if isCall && repeats && (p.hasReads || p.Workload != "") {
			return fmt.Errorf(
				`%q in %s: each call needs a name of its own: use May, or "write *" and "read *" in Often`,
				a.order, a.source)
		}
	}
	return nil
}

func (p *plan) parseAction(from source, text string) (action, error) {
	a := action{source: from, order: text}
	first, rest, _ := strings.Cut(text, " ")
	id, isNode := parseNode(first)
	hasNode, needsNode := isNode && rest != "", from == fromBefore || a.once()
	switch {
	case text == "":
		return a, errors.New("empty order")
	case needsNode && !hasNode:
		return a, errors.New(`the order must start with its node, as in "N1 campaign"`)
	case needsNode && (id < 1 || id > p.Size):
		return a, fmt.Errorf("the nodes are N1 to N%d", p.Size)
	case needsNode:
		a.node, a.order = id, rest
	case hasNode:
		return a, errors.New("the order is for any node, so it must not name one")
	}
	if err := cmp.Or(p.checkReconnect(a), p.Workload.checkOrder(a.order)); err != nil {
		return a, err
	}
	name, read, isCall := p.callName(a.order)
	p.hasReads = p.hasReads || read && p.Workload == ""
	if isCall && needsNode {
		if _, used := p.calls[name]; used {
			return a, errors.New("another read or write has the same name")
		}
		p.calls[name] = kind(a.order)
	}
	return a, nil
}

// parseNode parses the name of a node, such as "N1".
func parseNode(name string) (id int, ok bool) {
	id, err := strconv.Atoi(strings.TrimPrefix(name, "N"))
	return id, err == nil && name == "N"+strconv.Itoa(id)
}

// callName reports whether an order is a client call of the model's workload, and returns its name.
func (p *plan) callName(order string) (name string, read, ok bool) {
	if p.Workload == "" {
		return parseCall(order)
	}
	r, ok := p.Workload.parse(order)
	return r.name, r.verb == "read", ok
}

// parseCall reports whether an order is a client call to a log, and returns its name.
func parseCall(order string) (name string, read, ok bool) {
	verb, name, _ := strings.Cut(order, " ")
	return name, verb == "read", verb == "read" || verb == "write"
}

// pending reports whether the action i of May or Timeouts is due next at its node, given those that
// are done. Of equal orders, only the first that is not done is.
func (p *plan) pending(i int, done []bool) bool {
	return !done[i] && (!p.repeats(i) || done[i-1])
}

// repeats reports whether the action i of May or Timeouts is the same order as the one before it.
func (p *plan) repeats(i int) bool {
	return i > 0 && p.actions[i-1].node == p.actions[i].node && p.actions[i-1].order == p.actions[i].order
}

// hasGoals reports whether the model has progress properties.
func (m *Model) hasGoals() bool { return len(m.Eventually)+len(m.Recoverable) > 0 }

// ordered reports whether each link delivers its messages in order.
func (m *Model) ordered() bool { return m.FIFO || m.TCP }

// duplicates reports whether the network can deliver a message more than once.
func (m *Model) duplicates() bool { return !m.Once && !m.ordered() }
