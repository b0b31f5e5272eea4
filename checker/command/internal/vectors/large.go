package vectors

import (
	"maps"
	"reflect"
	"slices"

	"multipaxos/checker/model"
)

// This file repeats steps with large numbers. The runs are short, so their slots and IDs fit in a
// byte. With those alone, a port would pass although it truncates numbers, or compares boxed
// integers by identity. An offset keeps the order of numbers and the distances between slots, so
// the repeated step takes the same path through its handler.

const (
	offset = 100_000 // beyond 16 bits, and a multiple of BallotStride, so that a ballot keeps its owner

	// A ballot number below BallotStride must stay below it, or the step would need the last stage.
	lowBallotOffset = 1000
)

// A sampler chooses the steps to repeat: the first steps of each kind, so that rare paths are
// covered, and a fraction of the later ones. It counts the steps by kind.
type sampler map[stepKind]int

// A stepKind approximates the path that a step takes through its handler.
type stepKind struct {
	stage   stage
	cause   string
	changed uint64 // a bit for each field of the node
	sent    uint64 // a bit for each type of message
}

func (counts sampler) takes(s *step) bool {
	kind := stepKind{stage: s.stage(), cause: s.cause()}
	x, y := reflect.ValueOf(s.pre).Elem(), reflect.ValueOf(&s.post).Elem()
	for i := range x.NumField() {
		if !reflect.DeepEqual(x.Field(i).Addr().Interface(), y.Field(i).Addr().Interface()) {
			kind.changed |= 1 << i
		}
	}
	for _, m := range s.post.Out {
		kind.sent |= 1 << m.Type
	}
	counts[kind]++
	return counts[kind] <= 4 || counts[kind]%32 == 0
}

// enlarged returns s with large numbers. The Go specification computes the result again. It
// returns nil if a changed protocol allows the step only with small numbers.
func (s *step) enlarged() *step {
	c, x := spec{s.config}, new(large(*s.pre))
	input, choice := largeArguments(s.input), largeArguments(s.choice)
	var steps []*step
	switch s.operator {
	case "NodeReceive":
		steps = c.receives(x, input["m"].(model.Message))
	case "StartedNode":
		steps = c.starts(x, input["founds"].(bool), choice["resign"].(bool), choice["peer"].(int))
	default:
		steps = append(c.calls(x, s.operator, input), c.timers(x, s.operator)...)
	}
	for _, t := range steps {
		if reflect.DeepEqual(t.input, input) && reflect.DeepEqual(t.choice, choice) {
			t.name = s.name + "+large"
			return t
		}
	}
	return nil
}

// largeArguments returns an input or a choice with large numbers.
func largeArguments(r record) record {
	r = maps.Clone(r)
	for key, value := range r {
		switch value := value.(type) {
		case model.Message:
			r[key] = large(value)
		case model.Command:
			r[key] = large(value)
		case int:
			if key == "slot" || key == "number" {
				r[key] = large(value)
			}
		}
	}
	return r
}

// large returns a copy of value with an offset added to each slot, disk ID, client ID, and number
// of a command, read or ballot. Node IDs stay as they are, and so does 0, which means "none".
func large[T any](value T) T {
	enlarge(reflect.ValueOf(&value).Elem(), "")
	return value
}

var (
	// largeFields are the integer fields that get the offset. Add any new slot field here.
	largeFields = []string{
		"Slot", "NextSlot", "First", "Decided", "Checkpoint", "Disk", "ClientID", "Seq", "Number", "Reading",
	}
	// tablesByNode are the tables whose keys are node IDs. The others have slots or client IDs.
	tablesByNode = []string{"Voters", "Told", "Disks"}
)

// enlarge changes v, which is the value of the named field. It copies slices, which states share.
func enlarge(v reflect.Value, field string) {
	switch p := v.Addr().Interface().(type) {
	case *int:
		if *p != 0 {
			*p += offset
		}
		return
	case *model.Ballot:
		if p.N >= model.BallotStride {
			p.N += offset
		} else if p.N != 0 {
			p.N += lowBallotOffset
		}
		return
	case *model.Voter:
		p.Disk, p.From = large(p.Disk), large(p.From)
		return
	case *model.Proposal:
		if p.ClientID == 0 { // In a membership change, Seq counts the earlier changes.
			p.Disk = large(p.Disk)
			return
		}
	}

	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		for i := range v.Len() {
			if slices.Contains(tablesByNode, field) {
				enlarge(v.Index(i).FieldByName("Value"), "")
			} else {
				enlarge(v.Index(i), "")
			}
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			if value.Kind() != reflect.Int || slices.Contains(largeFields, f.Name) {
				enlarge(value, f.Name)
			}
		}
	}
}
