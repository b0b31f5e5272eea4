package nodes

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A plan is a validated Model with its orders parsed.
type plan struct {
	*Model
	before   []action
	actions  []action        // actions holds the orders of May, Always, Crashes and Often, in this order.
	calls    map[string]bool // calls maps the name of each call in Before and May to whether it reads.
	hasReads bool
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
	fromBefore  source = "Before"
	fromMay     source = "May"
	fromAlways  source = "Always"
	fromCrashes source = "Crashes"
	fromOften   source = "Often"
)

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
	p := &plan{Model: m, calls: map[string]bool{}}
	if err := p.parse(); err != nil {
		return nil, fmt.Errorf("model %s: %w", m.Name, err)
	}
	return p, nil
}

func (p *plan) parse() error {
	switch {
	case p.New == nil:
		return errors.New("no New function")
	case p.Size < 1 || p.Size > maxSize:
		return fmt.Errorf("size is %d, but must be between 1 and %d", p.Size, maxSize)
	case p.Crashes < 0 || p.Steps < 0:
		return errors.New("the numbers of crashes and steps must not be negative")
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
		add(fromMay, slices.Sorted(slices.Values(p.May))...), // Equal orders must be adjacent.
		add(fromAlways, p.Always...),
		add(fromCrashes, slices.Repeat([]string{Crash}, min(p.Crashes, 1))...),
		add(fromOften, p.Often...),
	} {
		if err != nil {
			return err
		}
	}
	for _, a := range p.actions { // Linearizability needs to tell the calls apart.
		repeats := a.source == fromAlways || a.source == fromOften && !strings.Contains(a.order, "*")
		if _, _, isCall := parseCall(a.order); isCall && repeats && p.hasReads {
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
	id, err := strconv.Atoi(strings.TrimPrefix(first, "N"))
	hasNode := err == nil && first == fmt.Sprint("N", id) && rest != ""
	needsNode := from == fromBefore || from == fromMay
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
	name, read, isCall := parseCall(a.order)
	p.hasReads = p.hasReads || read
	if isCall && needsNode {
		if _, used := p.calls[name]; used {
			return a, errors.New("another read or write has the same name")
		}
		p.calls[name] = read
	}
	return a, nil
}

// parseCall reports whether an order is a client call, and returns its name.
func parseCall(order string) (name string, read, ok bool) {
	verb, name, _ := strings.Cut(order, " ")
	return name, verb == "read", verb == "read" || verb == "write"
}

// pending reports whether the action i of May is due next at its node, given those that are done.
// Of equal orders, only the first that is not done is.
func (p *plan) pending(i int, done []bool) bool {
	return !done[i] && (i == 0 || p.actions[i-1] != p.actions[i] || done[i-1])
}

// duplicates reports whether the network can deliver a message more than once.
func (m *Model) duplicates() bool { return !m.Once && !m.FIFO }
