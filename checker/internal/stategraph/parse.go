package stategraph

// This file turns the states that TLC prints into states of the Go specification. Package tlc
// parses the text into values, and this file decodes those by reflection: a record becomes a
// struct, whose fields match by name or by their tla tag, and a function becomes a model.Table.
//
// Decoding is strict, because a field that it skipped would escape the comparison with TLC. On an
// error it aborts with rescue.Fail, and the Parse functions and parseState return that error.

import (
	"fmt"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"

	"multipaxos/checker/internal/rescue"
	"multipaxos/checker/model"
	"multipaxos/checker/tlc/tlavalue"
)

// parseState reads a state as TLC prints it: every variable and field, and no others.
func parseState(c *model.Config, text string) (s model.State, err error) {
	variables, err := tlavalue.ParseVariables(text)
	if err != nil {
		return model.State{}, err
	}
	defer rescue.Caught(&err)
	if want := len(nodeVariables) + 3; len(variables) != want { // with msgs, answers and crashes
		rescue.Fail(fmt.Errorf("state has %d variables, but must have exactly %v, msgs, answers and crashes",
			len(variables), nodeVariables))
	}
	for _, a := range c.Nodes {
		s.Cells = append(s.Cells, &model.Cell{Node: decodeNode(c, a, func(name string) value {
			items := itemsOf(variables[name], tlavalue.Sequence)
			if len(items) != len(c.Nodes) {
				rescue.Fail(fmt.Errorf("%s does not have one value per node", name))
			}
			return items[a-1]
		})})
	}
	for _, v := range itemsOf(variables["msgs"], tlavalue.Set) {
		m := decodeMessage(c, v)
		s.Cells[m.To-1].Inbox = append(s.Cells[m.To-1].Inbox, &m)
	}
	s.Answers = setOf[model.Answer](c, variables["answers"], model.CompareAnswers)
	s.Crashes = numberOf(variables["crashes"])
	return s, nil
}

// nodeVariables are the variables that have a value for each node.
var nodeVariables = []string{"acceptor", "replica", "leader", "scout", "commanders", "requester",
	"bootstrap", "seed", "disk", "shelved"}

// ParseNode reads a node: the values of its variables, by name. shelved is optional.
func ParseNode(c *model.Config, a model.Address, variables map[string]tlavalue.Value) (x *model.Node, err error) {
	defer rescue.Caught(&err)
	return decodeNode(c, a, func(name string) value {
		if _, ok := variables[name]; !ok && name == "shelved" {
			return value{Kind: tlavalue.Sequence}
		}
		return variables[name]
	}), nil
}

// ParseMessage reads a message.
func ParseMessage(c *model.Config, v tlavalue.Value) (m model.Message, err error) {
	defer rescue.Caught(&err)
	return decodeMessage(c, v), nil
}

// ParseAnswer reads an answer to a client.
func ParseAnswer(c *model.Config, v tlavalue.Value) (a model.Answer, err error) {
	defer rescue.Caught(&err)
	decodeValue(c, v, reflect.ValueOf(&a).Elem())
	return a, nil
}

// decodeNode decodes node a. valueOf returns the node's value of a variable.
func decodeNode(c *model.Config, a model.Address, valueOf func(name string) value) *model.Node {
	x := &model.Node{Self: a, Requester: setOf[model.Command](c, valueOf("requester"), model.CompareCommands)}
	for _, name := range nodeVariables {
		if name != "requester" {
			decodeValue(c, valueOf(name), fieldNamed(x, name))
		}
	}
	return x
}

type value = tlavalue.Value

func numberOf(v value) int {
	n, err := strconv.Atoi(v.Atom)
	if v.Kind != tlavalue.Atom || err != nil {
		rescue.Fail(fmt.Errorf("%v is not a number", v))
	}
	return n
}

// itemsOf returns the items of v, which must be a set or a sequence as k says. TLC prints an empty
// function as an empty sequence.
func itemsOf(v value, k tlavalue.Kind) []value {
	if v.Kind != k {
		name := map[tlavalue.Kind]string{tlavalue.Set: "set", tlavalue.Sequence: "sequence"}[k]
		rescue.Fail(fmt.Errorf("%v is not a %s", v, name))
	}
	return v.Items
}

// setOf decodes a set as a sorted slice.
func setOf[V any](c *model.Config, v value, compare func(a, b V) int) (items []V) {
	for _, item := range itemsOf(v, tlavalue.Set) {
		var x V
		decodeValue(c, item, reflect.ValueOf(&x).Elem())
		items = append(items, x)
	}
	slices.SortFunc(items, compare)
	return items
}

// decodeClient returns the position of a client's name in c.Clients, from 1.
func decodeClient(c *model.Config, v value) int {
	if v.Atom == "0" {
		return 0 // the no-op has no client
	}
	at := slices.Index(c.Clients, v.Atom)
	if at < 0 {
		rescue.Fail(fmt.Errorf("unknown client %v", v))
	}
	return at + 1
}

// decodeValue stores v in x, according to the type of x.
func decodeValue(c *model.Config, v value, x reflect.Value) {
	switch x.Kind() {
	case reflect.Int:
		x.SetInt(int64(numberOf(v)))
	case reflect.Bool:
		if v.Atom != "TRUE" && v.Atom != "FALSE" {
			rescue.Fail(fmt.Errorf("%v is not a Boolean", v))
		}
		x.SetBool(v.Atom == "TRUE")
	case reflect.Uint64: // model.Nodes
		var set model.Nodes
		for _, a := range itemsOf(v, tlavalue.Set) {
			set = set.With(numberOf(a))
		}
		x.SetUint(uint64(set))
	case reflect.Slice:
		decodeList(c, v, x)
	case reflect.Struct:
		decodeRecord(c, v, x)
	}
}

// decodeList decodes a sequence, or a function as a Table. TLC prints a function whose keys are 1
// to n as a sequence. A Table is a slice of structs with two fields: the key, and then Value.
func decodeList(c *model.Config, v value, x reflect.Value) {
	entry := x.Type().Elem()
	_, isTable := entry.FieldByName("Value")
	if !isTable || v.Kind != tlavalue.Function {
		itemsOf(v, tlavalue.Sequence) // aborts unless v is a sequence
	}
	for i, item := range v.Items {
		e := reflect.New(entry).Elem()
		if !isTable {
			decodeValue(c, item, e)
		} else {
			key, keyOf := value{Atom: strconv.Itoa(i + 1)}, numberOf
			if v.Kind == tlavalue.Function {
				key = v.Keys[i]
			}
			if x.Type() == reflect.TypeFor[model.Table[model.Session]]() {
				keyOf = func(v value) int { return decodeClient(c, v) }
			}
			e.Field(0).SetInt(int64(keyOf(key)))
			decodeValue(c, item, e.Field(1))
		}
		x.Set(reflect.Append(x, e))
	}
	if isTable {
		sort.Slice(x.Interface(), func(i, j int) bool { return x.Index(i).Field(0).Int() < x.Index(j).Field(0).Int() })
	}
}

// decodeRecord decodes a record, which must have all fields of the struct and no others. A role
// that a node does not play is None.
func decodeRecord(c *model.Config, v value, x reflect.Value) {
	if running := x.FieldByName("Running"); running.IsValid() {
		if v.Kind == tlavalue.Atom && v.Atom == "None" {
			return
		}
		running.SetBool(true)
	}
	fields := model.RecordFields(x.Type())
	if v.Kind != tlavalue.Record || len(v.Items) != len(fields) {
		var names []string
		for _, f := range fields {
			names = append(names, f.Name)
		}
		rescue.Fail(fmt.Errorf("%v is not a record with the fields %v", v, names))
	}
	for _, f := range fields {
		item, field := fieldOf(v, f.Name), x.FieldByIndex(f.Index)
		if f.Name == "clientID" {
			field.SetInt(int64(decodeClient(c, item)))
		} else {
			decodeValue(c, item, field)
		}
	}
}

func fieldOf(v value, name string) value {
	at := slices.IndexFunc(v.Keys, func(key value) bool { return key.Atom == name })
	if at < 0 {
		rescue.Fail(fmt.Errorf("field %s is missing from a record with %v", name, v.Keys))
	}
	return v.Items[at]
}

// fieldNamed returns the field of x for a name of the specification.
func fieldNamed(x any, name string) reflect.Value {
	return reflect.ValueOf(x).Elem().FieldByName(string(unicode.ToUpper(rune(name[0]))) + name[1:])
}

func decodeMessage(c *model.Config, v value) model.Message {
	name := fieldOf(v, "type")
	m := model.Message{Type: model.MessageTypeNamed(strings.Trim(name.Atom, `"`))}
	fields := model.MessageFields[m.Type]
	if fields == nil || !strings.HasPrefix(name.Atom, `"`) {
		rescue.Fail(fmt.Errorf("unknown message type %v", name))
	}
	if v.Kind != tlavalue.Record || len(v.Items) != 3+len(fields) {
		rescue.Fail(fmt.Errorf("%v is not a record with the fields type, from, to and %v", v, fields))
	}
	m.From, m.To = numberOf(fieldOf(v, "from")), numberOf(fieldOf(v, "to"))
	for _, f := range fields {
		decodeValue(c, fieldOf(v, f.Name), fieldNamed(&m, f.GoName))
	}
	if !c.IsNode(m.To) {
		rescue.Fail(fmt.Errorf("message is addressed to unknown node %d", m.To))
	}
	return m
}
