package model

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"multipaxos/checker/tlc"
)

// This file reads the specification's values. A record is a struct, and each of its fields has the
// name of the Go field, or that of its tag.

// ParseState reads a state as TLC prints it: every variable and field, and no others.
func (c *Config) ParseState(text string) (s State, err error) {
	variables, err := tlc.ParseVariables(text)
	if err != nil {
		return State{}, err
	}
	defer catch(&err)
	if want := len(nodeVariables) + 3; len(variables) != want {
		panic(syntaxError(fmt.Sprintf("expected the variables %v, msgs, answers and crashes, found %d variables",
			nodeVariables, len(variables))))
	}
	for _, a := range c.Nodes {
		s.Cells = append(s.Cells, &Cell{Node: c.node(a, func(name string) value {
			items := of(variables[name], tlc.Sequence)
			if len(items) != len(c.Nodes) {
				panic(syntaxError("expected a value for each node in " + name))
			}
			return items[a-1]
		})})
	}
	for _, v := range of(variables["msgs"], tlc.Set) {
		m := c.message(v)
		s.Cells[m.To-1].Inbox = append(s.Cells[m.To-1].Inbox, &m)
	}
	s.Answers = setOf[Answer](c, variables["answers"], CompareAnswers)
	s.Crashes = numberOf(variables["crashes"])
	return s, nil
}

// nodeVariables are the variables that have a value for each node.
var nodeVariables = []string{"acceptor", "replica", "leader", "scout", "commanders", "requester",
	"bootstrap", "seed", "disk", "shelved"}

// ParseNode reads a node: the values of its variables, by name. shelved is optional.
func (c *Config) ParseNode(a Address, variables map[string]tlc.Value) (x *Node, err error) {
	defer catch(&err)
	return c.node(a, func(name string) value {
		if _, ok := variables[name]; !ok && name == "shelved" {
			return value{Kind: tlc.Sequence}
		}
		return variables[name]
	}), nil
}

// ParseMessage reads a message.
func (c *Config) ParseMessage(v tlc.Value) (m Message, err error) {
	defer catch(&err)
	return c.message(v), nil
}

// ParseAnswer reads an answer to a client.
func (c *Config) ParseAnswer(v tlc.Value) (a Answer, err error) {
	defer catch(&err)
	c.read(v, reflect.ValueOf(&a).Elem())
	return a, nil
}

func (c *Config) node(a Address, at func(name string) value) *Node {
	x := &Node{Self: a, Requester: setOf[Command](c, at("requester"), CompareCommands)}
	for _, name := range nodeVariables {
		if name != "requester" {
			c.read(at(name), fieldNamed(x, name))
		}
	}
	return x
}

type value = tlc.Value

type syntaxError string

// catch returns a syntaxError as an error.
func catch(err *error) {
	switch e := recover().(type) {
	case nil:
	case syntaxError:
		*err = errors.New(string(e))
	default:
		panic(e)
	}
}

func numberOf(v value) int {
	n, err := strconv.Atoi(v.Atom)
	if v.Kind != tlc.Atom || err != nil {
		panic(syntaxError(fmt.Sprintf("expected a number, found %v", v)))
	}
	return n
}

// of returns the items of a value of a kind. An empty function is an empty sequence.
func of(v value, k tlc.Kind) []value {
	if v.Kind != k {
		panic(syntaxError(fmt.Sprintf("expected kind %d, found %v", k, v)))
	}
	return v.Items
}

func setOf[V any](c *Config, v value, compare func(a, b V) int) (items []V) {
	for _, item := range of(v, tlc.Set) {
		var x V
		c.read(item, reflect.ValueOf(&x).Elem())
		items = append(items, x)
	}
	slices.SortFunc(items, compare)
	return items
}

func (c *Config) client(v value) int {
	if v.Atom == "0" {
		return 0 // the no-op's
	}
	at := slices.Index(c.Clients, v.Atom)
	if at < 0 {
		panic(syntaxError(fmt.Sprintf("expected a client, found %v", v)))
	}
	return at + 1
}

// read reads a value into a variable of the type that stands for it.
func (c *Config) read(v value, x reflect.Value) {
	switch x.Kind() {
	case reflect.Int:
		x.SetInt(int64(numberOf(v)))
	case reflect.Bool:
		if v.Atom != "TRUE" && v.Atom != "FALSE" {
			panic(syntaxError(fmt.Sprintf("expected a truth value, found %v", v)))
		}
		x.SetBool(v.Atom == "TRUE")
	case reflect.Uint64:
		var set Nodes
		for _, a := range of(v, tlc.Set) {
			set = set.With(numberOf(a))
		}
		x.SetUint(uint64(set))
	case reflect.Slice:
		c.readList(v, x)
	case reflect.Struct:
		c.readRecord(v, x)
	}
}

// readList reads a sequence, or a function as a Table.
func (c *Config) readList(v value, x reflect.Value) {
	entry := x.Type().Elem()
	_, isTable := entry.FieldByName("Value")
	if !isTable || v.Kind != tlc.Function {
		of(v, tlc.Sequence)
	}
	for i, item := range v.Items {
		e := reflect.New(entry).Elem()
		if !isTable {
			c.read(item, e)
		} else {
			key, keyOf := value{Atom: strconv.Itoa(i + 1)}, numberOf
			if v.Kind == tlc.Function {
				key = v.Keys[i]
			}
			if x.Type() == reflect.TypeFor[Table[Session]]() {
				keyOf = c.client
			}
			e.Field(0).SetInt(int64(keyOf(key)))
			c.read(item, e.Field(1))
		}
		x.Set(reflect.Append(x, e))
	}
	if isTable {
		sort.Slice(x.Interface(), func(i, j int) bool { return x.Index(i).Field(0).Int() < x.Index(j).Field(0).Int() })
	}
}

// readRecord reads a record, which must have all fields of the struct and no others. A role that a
// node does not play is None.
func (c *Config) readRecord(v value, x reflect.Value) {
	if running := x.FieldByName("Running"); running.IsValid() {
		if v.Kind == tlc.Atom && v.Atom == "None" {
			return
		}
		running.SetBool(true)
	}
	fields := fieldsOf(x.Type())
	if v.Kind != tlc.Record || len(v.Items) != len(fields) {
		var names []string
		for _, f := range fields {
			names = append(names, f.name)
		}
		panic(syntaxError(fmt.Sprintf("expected a record with %v, found %v", names, v)))
	}
	for _, f := range fields {
		item, field := fieldOf(v, f.name), x.FieldByIndex(f.index)
		if f.name == "clientID" {
			field.SetInt(int64(c.client(item)))
		} else {
			c.read(item, field)
		}
	}
	if s, ok := x.Addr().Interface().(interface{ SetVotes(Votes) }); ok {
		s.SetVotes(x.FieldByName("Votes").Interface().(Votes))
	}
}

// recordField is a field of a record, and where the struct has it.
type recordField struct {
	name  string
	index []int
}

var recordFields sync.Map // of each type

func fieldsOf(t reflect.Type) (list []recordField) {
	if known, ok := recordFields.Load(t); ok {
		return known.([]recordField)
	}
	for _, f := range reflect.VisibleFields(t) {
		name := cmp.Or(f.Tag.Get("tla"), string(unicode.ToLower(rune(f.Name[0])))+f.Name[1:])
		if !f.Anonymous && f.Name != "Running" && name != "-" {
			list = append(list, recordField{name, f.Index})
		}
	}
	recordFields.Store(t, list)
	return list
}

func fieldOf(v value, name string) value {
	for i := range v.Keys {
		if v.Keys[i].Atom == name {
			return v.Items[i]
		}
	}
	panic(syntaxError(fmt.Sprintf("expected a field %s, found %v", name, v.Keys)))
}

// fieldNamed returns the field of x for a name of the specification.
func fieldNamed(x any, name string) reflect.Value {
	return reflect.ValueOf(x).Elem().FieldByName(string(unicode.ToUpper(rune(name[0]))) + name[1:])
}

// messageFields are the fields of a message besides type, from and to.
var messageFields = map[MessageType][]string{Propose: {"slot", "proposal"}, Prepare: {"slot", "ballotNum"},
	Promise: {"ballotNum", "disk", "acceptedProposals"}, Accept: {"slot", "ballotNum", "proposal"},
	Accepted: {"slot", "ballotNum", "disk"}, Preempted: {"slot", "preemptedBy"}, Decision: {"slot", "proposal"},
	Active: {"slot", "ballotNum"}, Join: {"disk"}, Welcome: {"slot", "state", "decisions"},
	Ask: {"number"}, Told: {"number", "slot", "disk"}}

func (c *Config) message(v value) Message {
	name := fieldOf(v, "type")
	m := Message{Type: MessageType(max(0, slices.Index(typeNames, strings.Trim(name.Atom, `"`))))}
	fields := messageFields[m.Type]
	if fields == nil || !strings.HasPrefix(name.Atom, `"`) {
		panic(syntaxError(fmt.Sprintf("expected the type of a message, found %v", name)))
	}
	if v.Kind != tlc.Record || len(v.Items) != 3+len(fields) {
		panic(syntaxError(fmt.Sprintf("expected a record with type, from, to and %v, found %v", fields, v)))
	}
	for _, name := range append([]string{"from", "to"}, fields...) {
		field := name
		if name == "preemptedBy" {
			field = "ballotNum"
		}
		c.read(fieldOf(v, name), fieldNamed(&m, field))
	}
	if !c.isNode(m.To) {
		panic(syntaxError(fmt.Sprintf("expected a node, found %d", m.To)))
	}
	return m
}
