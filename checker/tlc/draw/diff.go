package draw

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlavalue"
)

// Changes lists the states of a counterexample: for each its number, its action, and the variables
// that changed.
func Changes(c Counterexample) string {
	var b strings.Builder
	var old []tlavalue.Variable
	for _, s := range c.Trace {
		fmt.Fprintf(&b, "%3d %s\n", s.Number, s.Action)
		for _, line := range changes(old, s.Vars) {
			fmt.Fprintf(&b, "      %s\n", line)
		}
		old = s.Vars
	}
	switch {
	case c.Stutters:
		b.WriteString("    and then nothing ever happens\n")
	case c.BackTo > 0:
		fmt.Fprintf(&b, "    and back to state %d\n", c.BackTo)
	}
	return b.String()
}

// changes describes how vars differ from the previous state: the changed fields of a function or
// record, and the added and removed elements of a set. If old is empty, it lists all variables.
func changes(old, vars []tlavalue.Variable) []string {
	var lines []string
	before := map[string]string{}
	for _, v := range old {
		before[v.Name] = v.Value
	}
	for _, v := range vars {
		was, known := before[v.Name]
		a, errA := tlavalue.Parse(was)
		b, errB := tlavalue.Parse(v.Value)
		switch {
		case known && was == v.Value:
		case known && errA == nil && errB == nil:
			lines = append(lines, diff(v.Name, a, b)...)
		default:
			lines = append(lines, v.Name+" = "+v.Value)
		}
	}
	return lines
}

// diff lists the differences between a and b; path is their place in the state.
func diff(path string, a, b tlavalue.Value) []string {
	switch {
	case a.String() == b.String():
		return nil
	case a.Kind == tlavalue.Set && b.Kind == tlavalue.Set:
		return append(setDifference(path+" gains ", b, a), setDifference(path+" loses ", a, b)...)
	case a.Kind == b.Kind && (a.Kind == tlavalue.Record || a.Kind == tlavalue.Function):
		return diffFields(path, a, b)
	case a.Kind == tlavalue.Sequence && b.Kind == tlavalue.Sequence && len(a.Items) == len(b.Items):
		var lines []string
		for i := range a.Items {
			lines = append(lines, diff(fmt.Sprintf("%s[%d]", path, i+1), a.Items[i], b.Items[i])...)
		}
		return lines
	default:
		return []string{path + " = " + b.String()}
	}
}

// missing lists the members of a that b lacks.
func missing(a, b tlavalue.Value) []tlavalue.Value {
	has := map[string]bool{}
	for _, item := range b.Items {
		has[item.String()] = true
	}
	return slices.DeleteFunc(slices.Clone(a.Items), func(item tlavalue.Value) bool { return has[item.String()] })
}

// setDifference returns a line for each member of a that b lacks.
func setDifference(prefix string, a, b tlavalue.Value) (lines []string) {
	for _, item := range missing(a, b) {
		lines = append(lines, prefix+item.String())
	}
	return lines
}

func diffFields(path string, a, b tlavalue.Value) []string {
	at := map[string]tlavalue.Value{}
	for i, key := range a.Keys {
		at[key.String()] = a.Items[i]
	}
	var lines []string
	for i, key := range b.Keys {
		old, ok := at[key.String()]
		delete(at, key.String())
		if !ok {
			lines = append(lines, fieldPath(b, path, key)+" = "+b.Items[i].String())
			continue
		}
		lines = append(lines, diff(fieldPath(b, path, key), old, b.Items[i])...)
	}
	for _, key := range a.Keys { // in TLC's order
		if _, gone := at[key.String()]; gone {
			lines = append(lines, fieldPath(a, path, key)+" is gone")
		}
	}
	return lines
}

func fieldPath(v tlavalue.Value, path string, key tlavalue.Value) string {
	if v.Kind == tlavalue.Record {
		return path + "." + key.String()
	}
	return path + "[" + key.String() + "]"
}
