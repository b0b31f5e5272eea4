package scenario

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file parses the arguments of a scenario's lines: options such as window=2, and the message
// of a line such as "inject N3->N2 Prepare bal=(7,N3) slot=1".
//
// A message is written as the output prints it. Its keys are found by reflection, so a new message
// needs no code here.

// fields are the key=value words of a line, and the first error in them.
type fields struct {
	values map[string]string
	err    error
}

// parseFields separates the key=value words with the given keys from the other words.
func parseFields(words []string, keys ...string) (f *fields, rest []string) {
	f = &fields{values: map[string]string{}}
	for _, word := range words {
		key, value, ok := strings.Cut(word, "=")
		_, isRepeated := f.values[key]
		switch {
		case !ok || strings.HasPrefix(word, `"`):
			rest = append(rest, word)
		case !slices.Contains(keys, key):
			f.fail("unknown key in %q: must be one of %v; the nearest is %s", truncate(word), keys,
				nearest(truncate(key), keys))
		case isRepeated:
			f.fail("%s= is given twice", key)
		default:
			f.values[key] = value
		}
	}
	return f, rest
}

// fail records an error, unless there is an earlier one.
func (f *fields) fail(format string, args ...any) {
	f.err = cmp.Or(f.err, fmt.Errorf(format, args...))
}

// number returns the number of a key, or 0 if the key is missing.
func (f *fields) number(key string) uint64 { return f.numberInBase(key, 10) }

func (f *fields) numberInBase(key string, base int) uint64 {
	if _, ok := f.values[key]; !ok {
		return 0
	}
	n, err := strconv.ParseUint(f.values[key], base, 64)
	if err != nil {
		f.fail("%s=%s is not a number", key, f.values[key])
	}
	return n
}

// ballot parses a ballot such as "(2,N1)".
func (f *fields) ballot(key string) (b paxos.Ballot) {
	if _, ok := f.values[key]; !ok {
		return b
	}
	n, leader, ok := strings.Cut(strings.Trim(f.values[key], "()"), ",")
	var err error
	b.N, err = strconv.ParseUint(n, 10, 64)
	if !ok || err != nil || b.Leader.UnmarshalText([]byte(leader)) != nil {
		f.fail("%s=%s is not a ballot such as (2,N1)", key, f.values[key])
	}
	return b
}

// parseEnvelope parses a message in the format of Envelope.String. An extra word such as config=2
// sets the ID of the sender's cluster, which is 1 otherwise.
func parseEnvelope(words []string) (e paxos.Envelope, err error) {
	from, to, ok := strings.Cut(words[0], "->")
	if !ok {
		return e, fmt.Errorf("invalid link %q: give a sender and a receiver, such as N1->N2", words[0])
	}
	if err := cmp.Or(e.From.UnmarshalText([]byte(from)), e.To.UnmarshalText([]byte(to))); err != nil {
		return e, err
	}
	messages := injectable()
	empty, ok := messages[words[1]]
	if !ok {
		names := slices.Sorted(maps.Keys(messages))
		return e, fmt.Errorf("unknown message type %q: must be one of %s; the nearest is %s",
			truncate(words[1]), strings.Join(names, ", "), nearest(truncate(words[1]), names))
	}

	f, rest := parseFields(words[2:], messageKeys(empty)...)
	e.Config = 1
	if _, ok := f.values["config"]; ok {
		e.Config = paxos.ConfigID(f.number("config"))
	}
	e.Message, err = parseMessage(empty, f, rest)
	return e, cmp.Or(f.err, err)
}

// injectable returns the messages that a scenario may inject, by name. It includes some that nodes
// must reject, because they never cross the network.
func injectable() map[string]paxos.Message {
	messages := trace.Messages()
	for _, m := range []paxos.Message{paxos.Invoke{}, paxos.Adopted{}, paxos.Decided{}} {
		messages[reflect.TypeOf(m).Name()] = m
	}
	return messages
}

// keyOf returns the key of a message's field in a scenario, or "" if it has none. The key is the
// field's name in a trace, unless Message.String abbreviates it.
func keyOf(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	switch reflect.Zero(field.Type).Interface().(type) {
	case paxos.Slot, paxos.DiskID, uint64, paxos.Ballot, paxos.State:
		return cmp.Or(shortKeys[name], name)
	}
	return ""
}

var shortKeys = map[string]string{"ballot_num": "bal", "preempted_by": "by", "state": "machine"}

// messageKeys returns the keys of a message's fields, and the envelope's key "config".
func messageKeys(m paxos.Message) (keys []string) {
	for field := range reflect.TypeOf(m).Fields() {
		if key := keyOf(field); key != "" {
			keys = append(keys, key)
		}
	}
	return append(keys, "config")
}

// parseMessage builds a message of the type of empty from its keys, and from the proposal in the
// remaining words. Other fields stay zero.
func parseMessage(empty paxos.Message, f *fields, rest []string) (paxos.Message, error) {
	p, err := parseProposal(rest)
	if err != nil {
		return nil, err
	}
	if _, ok := empty.(paxos.Invoke); ok {
		return paxos.Invoke{Caller: p.Caller, ClientID: p.ClientID, Seq: p.Seq, InputValue: p.Input}, nil
	}
	m := reflect.New(reflect.TypeOf(empty)).Elem()
	for field, value := range m.Fields() {
		switch target := value.Addr().Interface().(type) {
		case *paxos.Slot, *uint64:
			value.SetUint(f.number(keyOf(field)))
		case *paxos.DiskID:
			value.SetUint(f.numberInBase(keyOf(field), 16))
		case *paxos.Ballot:
			*target = f.ballot(keyOf(field))
		case *paxos.State:
			target.Machine = f.values[keyOf(field)]
		case *paxos.Proposal:
			*target, rest = p, nil
		}
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("an injected %s cannot carry a proposal", m.Type().Name())
	}
	return m.Interface().(paxos.Message), nil
}

// parseProposal parses the format of Proposal.String. An empty list is a no-op.
func parseProposal(words []string) (p paxos.Proposal, err error) {
	text := strings.Join(words, " ")
	if text == "" || text == "noop" {
		return p, nil
	}
	var n int
	// The newline in each format refuses any further word.
	if words[0] == "admit" {
		_, err = fmt.Sscanf(text, "admit N%d disk %x\n", &n, &p.Disk)
	} else {
		_, err = fmt.Sscanf(text, "c%d#%d@N%d %q\n", &p.ClientID, &p.Seq, &n, &p.Input)
	}
	lacksSeq := p.ClientID != 0 && p.Seq == 0 // a client numbers its commands from 1
	if err != nil || lacksSeq {
		return p, fmt.Errorf("invalid proposal %s: write it like c1#1@N2 %q", text, "add x 5")
	}
	p.Caller = paxos.Address(n)
	return p, nil
}
