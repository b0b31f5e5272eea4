package replay

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/checker/tlc/tlavalue"
)

// This file parses the states that TLC prints, in two stages. A [State] keeps each value as
// canonical TLA+ text, which is what a schedule (a stored behavior) has. A world has the types of
// the Go specification, in which it is compared with the state of the protocol's code. The end of
// the file lists the fields in which two worlds differ.

// State is a state of MultiPaxos.tla. Its values are canonical TLA+ text.
type State struct {
	Nodes   []nodeTexts // indexed by node
	Msgs    []string    // ascending
	Answers []string    // ascending
	Crashes uint64
}

// nodeVars are the variables of the spec that are functions of a node.
var nodeVars = [...]string{"acceptor", "replica", "leader", "scout", "commanders", "requester",
	"bootstrap", "seed", "disk", "shelved"}

// nodeTexts holds the values of nodeVars at one node. shelved has the disks that the node has used
// earlier. An empty one is "", as in schedules that predate returning disks.
type nodeTexts [len(nodeVars)]string

// historyVariables lists the variables that only record the past of a run. No action reads them.
var historyVariables = []string{"action", "step", "lost", "reached", "began", "everProposed", "everVoted"}

// parseState reads a state that TLC wrote: exactly the variables of MultiPaxos.tla, and perhaps
// history variables.
func parseState(vars []tlavalue.Variable, nodes int) (State, error) {
	s := State{Nodes: make([]nodeTexts, nodes)}
	missing := append([]string{"msgs", "answers", "crashes"}, nodeVars[:len(nodeVars)-1]...) // all but shelved
	for _, v := range vars {
		value, err := tlavalue.Parse(v.Value)
		if err == nil {
			err = s.set(v.Name, value)
		}
		if err != nil {
			return s, fmt.Errorf("variable %s: %w", v.Name, err)
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == v.Name })
	}
	if len(missing) > 0 {
		return s, fmt.Errorf("state lacks the variables %s", strings.Join(missing, ", "))
	}
	return s, nil
}

func (s *State) set(name string, v tlavalue.Value) (err error) {
	switch name {
	case "msgs":
		s.Msgs = canonicalMembers(v)
	case "answers":
		s.Answers = canonicalMembers(v)
	case "crashes":
		s.Crashes, err = strconv.ParseUint(v.Atom, 10, 32)
	default:
		i := slices.Index(nodeVars[:], name)
		switch {
		case i < 0 && slices.Contains(historyVariables, name): // ignored
		case i < 0:
			return errors.New("not a variable of MultiPaxos.tla")
		case v.Kind != tlavalue.Sequence || len(v.Items) != len(s.Nodes):
			return fmt.Errorf("%s is not a sequence with a value for each of %d nodes", v, len(s.Nodes))
		default:
			for n, item := range v.Items {
				if name != "shelved" || len(item.Items) > 0 {
					s.Nodes[n][i] = withoutRead(item).Canonical()
				}
			}
		}
	}
	return err
}

// withoutRead omits the read fields of a Replica that has no read in progress, so that older
// schedules stay valid.
func withoutRead(v tlavalue.Value) tlavalue.Value {
	if at := indexOf(v, "reading"); at < 0 || v.Items[at].Atom != "0" {
		return v
	}
	kept := tlavalue.Value{Kind: tlavalue.Record}
	for i, key := range v.Keys {
		if key.Atom != "reading" && key.Atom != "told" {
			kept = withField(kept, key.Atom, v.Items[i])
		}
	}
	return kept
}

// indexOf returns the index of a key in a record or function, or -1.
func indexOf(v tlavalue.Value, key string) int {
	if n, err := strconv.Atoi(key); v.Kind == tlavalue.Sequence && err == nil && n <= len(v.Items) {
		return n - 1
	}
	return slices.IndexFunc(v.Keys, func(k tlavalue.Value) bool { return k.Atom == key })
}

// atomOf returns the atom that a record or function has for a key, or "".
func atomOf(v tlavalue.Value, key string) string {
	if at := indexOf(v, key); at >= 0 {
		return v.Items[at].Atom
	}
	return ""
}

// withField returns the record v with one more field.
func withField(v tlavalue.Value, name string, value tlavalue.Value) tlavalue.Value {
	v.Keys = append(v.Keys, tlavalue.Value{Atom: name})
	v.Items = append(v.Items, value)
	return v
}

// canonicalMembers returns the members of a set.
func canonicalMembers(v tlavalue.Value) []string {
	list := make([]string, len(v.Items))
	for i, item := range v.Items {
		list[i] = item.Canonical()
	}
	slices.Sort(list)
	return list
}

// parseState converts a state from TLA+ text to a world. The cluster caches the parsed nodes and
// messages. An item is a value with its canonical key.
func (c *cluster) parseState(s *State) (*world, error) {
	w := &world{crashes: int(s.Crashes)}
	for n, texts := range s.Nodes {
		x, err := c.parseNode(nodeKey{n, texts})
		if err != nil {
			return nil, fmt.Errorf("node %d: %w", n+1, err)
		}
		w.nodes = append(w.nodes, x)
	}
	for _, text := range s.Msgs {
		if c.sent[text] == nil {
			m, err := parseAs(c.config, text, stategraph.ParseMessage)
			if err != nil {
				return nil, fmt.Errorf("message: %w", err)
			}
			c.sent[text] = &item[model.Message]{m.Key(), &m}
			c.texts[m.Key()] = text
		}
		w.msgs = append(w.msgs, c.sent[text])
	}
	for _, text := range s.Answers {
		a, err := parseAs(c.config, text, stategraph.ParseAnswer)
		if err != nil {
			return nil, fmt.Errorf("answer: %w", err)
		}
		w.answers = append(w.answers, &item[model.Answer]{a.Key(), &a})
	}
	slices.SortFunc(w.msgs, compareItems)
	slices.SortFunc(w.answers, compareItems)
	return w, nil
}

func parseAs[T any](c *model.Config, text string, read func(*model.Config, tlavalue.Value) (T, error)) (
	x T, err error) {
	v, err := tlavalue.Parse(text)
	if err != nil {
		return x, err
	}
	return read(c, v)
}

// parseNode parses a node, and adds the fields that schedules omit.
func (c *cluster) parseNode(at nodeKey) (*item[model.Node], error) {
	if x := c.nodes[at]; x != nil {
		return x, nil
	}
	variables := map[string]tlavalue.Value{}
	for i, name := range nodeVars {
		if name == "shelved" && at.texts[i] == "" {
			continue
		}
		v, err := tlavalue.Parse(at.texts[i])
		if err != nil {
			return nil, err
		}
		if name == "acceptor" && c.predatesStoredDecisions && v.Kind == tlavalue.Record {
			v = withField(v, "decided", number(0))
		}
		if name == "replica" && v.Kind == tlavalue.Record && indexOf(v, "reading") < 0 {
			v = withField(withField(v, "reading", number(0)), "told", tlavalue.Value{Kind: tlavalue.Sequence})
		}
		if c.predatesLearnerLogs {
			v = withEmptyLogs(v)
		}
		variables[name] = v
	}
	node, err := stategraph.ParseNode(c.config, at.n+1, variables)
	if err != nil {
		return nil, err
	}
	c.nodes[at] = &item[model.Node]{node.Key(), node}
	return c.nodes[at], nil
}

func number(n uint64) tlavalue.Value { return tlavalue.Value{Atom: strconv.FormatUint(n, 10)} }

// Difference is a field whose value differs between the specification and the code. An absent value
// is "none".
type Difference struct {
	Node            int    // counted from 1; 0 for msgs, answers and crashes
	Field           string // for example "replica[2].decisions"
	Expected, Found string // the values in the specification and in the code
}

func (d Difference) String() string {
	return fmt.Sprintf("%s: expected %s (spec), found %s (code)", d.Field, d.Expected, d.Found)
}

// differences compares a state of the code with the spec's.
func (c *cluster) differences(want, found *world) (list []Difference) {
	show := func(x *item[model.Node]) []string {
		return c.config.Show(&model.State{Cells: []*model.Cell{{Node: x.value}}})
	}
	for n := range want.nodes {
		a, b := show(want.nodes[n]), show(found.nodes[n])
		for i := range a { // "replica[2].slot = 1"
			if field, value, _ := strings.Cut(a[i], " = "); a[i] != b[i] {
				list = append(list, Difference{n + 1, field, value, strings.TrimPrefix(b[i], field+" = ")})
			}
		}
	}
	list = append(list, memberDifferences("msgs", want.msgs, found.msgs, func(m *model.Message) string {
		return formatMessage(c.config, m)
	})...)
	list = append(list, memberDifferences("answers", want.answers, found.answers, func(a *model.Answer) string {
		return fmt.Sprintf("%+v", *a)
	})...)
	if want.crashes != found.crashes {
		list = append(list, Difference{0, "crashes", fmt.Sprint(want.crashes), fmt.Sprint(found.crashes)})
	}
	return list
}

const none = "none"

func memberDifferences[T any](name string, want, found []*item[T], show func(*T) string) (list []Difference) {
	for _, x := range difference(want, found, compareItems) {
		list = append(list, Difference{0, name, show(x.value), none})
	}
	for _, x := range difference(found, want, compareItems) {
		list = append(list, Difference{0, name, none, show(x.value)})
	}
	return list
}

// formatMessage formats a message for humans.
func formatMessage(c *model.Config, m *model.Message) string {
	return strings.TrimPrefix(c.Changes(&model.State{},
		&model.State{Cells: []*model.Cell{{Inbox: []*model.Message{m}}}})[0], "+ ")
}
