package refine

// This file names the field in which two values differ, such as state.sessions[1].seq. It only
// words a verdict: the comparisons that decide are in compare.go, disk.go and same.go.
//
// A String method may omit the very field that differs, as that of Voters omits the disks. So this
// file compares the values themselves, and prints only the part that differs. Throughout, want is
// the specification's value, and found is the recorded one.

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// absent is the text of an entry or a role that does not exist, as in trace.Diff.
const absent = "none"

// narrow returns the exact field within a difference of two structs. For example, it narrows
// replica.sessions[1] to replica.sessions[1].seq. It returns d itself if d is already exact, or if
// no differing field lies within it.
func narrow(d trace.Difference, want, found any) trace.Difference {
	outerField, _, _ := strings.Cut(d.Field, "[")
	for _, exact := range differences("", want, found) {
		exact.Field = strings.TrimPrefix(exact.Field, ".")
		rest, isWithin := strings.CutPrefix(exact.Field, outerField)
		if exact.Field == d.Field && d.Want != d.Found {
			break
		}
		if isWithin && (rest == "" || rest[0] == '.' || rest[0] == '[') {
			return exact
		}
	}
	return d
}

// messageVerdict names the first field in which two messages differ, and shows both messages.
// conjunct is the part of the step that is wrong, and place is the path of the message.
func messageVerdict(conjunct, place string, want, found paxos.Envelope) *Verdict {
	if reflect.TypeOf(want.Message) == reflect.TypeOf(found.Message) {
		place += firstDifference("", want, found).Field
	}
	return fails(conjunct, place, want, found)
}

// contrast returns the texts of two values. If they omit the first field that differs, both texts
// get that field appended.
func contrast(want, found any) (string, string) {
	a, b := fmt.Sprint(want), fmt.Sprint(found)
	if reflect.TypeOf(want) != reflect.TypeOf(found) {
		return a, b
	}
	d := firstDifference("", want, found)
	showsDifference := a != b && (strings.Contains(a, d.Want) || strings.Contains(b, d.Found))
	if name, isField := strings.CutPrefix(d.Field, "."); isField && !showsDifference {
		return a + " " + name + "=" + d.Want, b + " " + name + "=" + d.Found
	}
	return a, b
}

// firstDifference returns the first of the differences. For equal values, it has only the path.
func firstDifference(path string, want, found any) trace.Difference {
	if list := differences(path, want, found); len(list) > 0 {
		return list[0]
	}
	return trace.Difference{Field: path}
}

// differences lists the fields below path in which two values differ. Of a table or a list, it has
// only the first entry that differs. A nil stands for an entry that does not exist.
func differences(path string, want, found any) []trace.Difference {
	asOneDifference := func() []trace.Difference {
		return []trace.Difference{{Field: path, Want: textOf(want), Found: textOf(found)}}
	}
	a, b := reflect.Indirect(reflect.ValueOf(want)), reflect.Indirect(reflect.ValueOf(found))
	if !a.IsValid() && !b.IsValid() {
		return nil
	}
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		return asOneDifference()
	}

	switch w := want.(type) {
	case paxos.Slots[paxos.Vote]:
		return tableDifferences(path, w, found.(paxos.Slots[paxos.Vote]))
	case paxos.Slots[paxos.Proposal]:
		return tableDifferences(path, w, found.(paxos.Slots[paxos.Proposal]))
	case paxos.Slots[*paxos.Commander]:
		return tableDifferences(path, w, found.(paxos.Slots[*paxos.Commander]))
	case paxos.Proposal, paxos.Vote:
		// If several fields differ, it is another proposal or vote, which no single field explains.
		list := fieldDifferences(path, a, b)
		if len(list) > 1 && textOf(want) != textOf(found) {
			return asOneDifference()
		}
		return list
	}
	switch {
	case a.Kind() == reflect.Slice:
		return listDifferences(path, a, b)
	case a.Kind() == reflect.Struct && a.Type() != reflect.TypeFor[paxos.Ballot](): // A ballot is one value.
		return fieldDifferences(path, a, b)
	case !reflect.DeepEqual(want, found):
		return asOneDifference()
	}
	return nil
}

func fieldDifferences(path string, want, found reflect.Value) (list []trace.Difference) {
	for field, value := range want.Fields() {
		if !field.IsExported() {
			continue
		}
		name := "." + nameOf(field)
		if field.Type == reflect.TypeFor[paxos.Message]() { // A message's fields count as its envelope's.
			name = ""
		}
		list = append(list, differences(path+name, value.Interface(), found.FieldByIndex(field.Index).Interface())...)
	}
	return list
}

func tableDifferences[T any](path string, want, found paxos.Slots[T]) []trace.Difference {
	var slots []paxos.Slot
	for _, table := range []*paxos.Slots[T]{&want, &found} {
		for slot := range table.All() {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	entry := func(table *paxos.Slots[T], slot paxos.Slot) any {
		if value, ok := table.Get(slot); ok {
			return value
		}
		return nil
	}
	for _, slot := range slices.Compact(slots) {
		place := fmt.Sprintf("%s[%d]", path, slot)
		if list := differences(place, entry(&want, slot), entry(&found, slot)); list != nil {
			return list
		}
	}
	return nil
}

func listDifferences(path string, want, found reflect.Value) []trace.Difference {
	entry := func(list reflect.Value, i int) any {
		if i < list.Len() {
			return list.Index(i).Interface()
		}
		return nil
	}
	for i := range max(want.Len(), found.Len()) {
		w, f := entry(want, i), entry(found, i)
		if keyOf(w, i) != keyOf(f, i) { // The longer list has an entry that the other lacks.
			if want.Len() > found.Len() {
				f = nil
			} else if want.Len() < found.Len() {
				w = nil
			}
		}
		key := keyOf(w, i)
		if w == nil {
			key = keyOf(f, i)
		}
		if list := differences(path+"["+key+"]", w, f); list != nil {
			return list
		}
	}
	return nil
}

// keyOf returns what identifies the entry at index i of a list, as trace.Diff does.
func keyOf(entry any, i int) string {
	switch e := entry.(type) {
	case paxos.Session:
		return fmt.Sprint(e.ClientID)
	case paxos.Voter:
		if e.From != 0 {
			return fmt.Sprintf("%v from %d", e.Address, e.From)
		}
		return e.Address.String()
	case paxos.Open:
		return e.From.String()
	case trace.Requester:
		return e.Request().String()
	}
	return strconv.Itoa(i)
}

// wordStart matches the place at which the next word of a Go name begins.
var wordStart = regexp.MustCompile(`([a-z])([A-Z])`)

// nameOf returns a field's name as a trace spells it, such as ballot_num.
func nameOf(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return cmp.Or(name, strings.ToLower(wordStart.ReplaceAllString(field.Name, "${1}_$2")))
}

// textOf formats a value. It labels the fields of a struct that has no String method.
func textOf(value any) string {
	v := reflect.Indirect(reflect.ValueOf(value))
	if !v.IsValid() {
		return absent
	}
	switch value := value.(type) {
	case string:
		return strconv.Quote(value)
	case paxos.DiskID:
		return strconv.FormatUint(uint64(value), 16)
	case fmt.Stringer:
		return value.String()
	}
	if v.Kind() != reflect.Struct {
		return fmt.Sprint(value)
	}
	var fields []string
	for field, part := range v.Fields() {
		if field.IsExported() && part.Kind() != reflect.Pointer {
			fields = append(fields, nameOf(field)+"="+textOf(part.Interface()))
		}
	}
	return strings.Join(fields, " ")
}
