package refine

// This file finds the first field in which two messages differ, so that a verdict can name it.

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"multipaxos/impl/paxos"
)

// messageVerdict names the first field in which two messages differ. A message's text may omit that
// field, and then gets it appended.
func messageVerdict(conjunct, place string, want, found paxos.Envelope) *Verdict {
	d := compareEnvelopes(want, found)
	v := fails(conjunct, place+d.path, want, found)
	if v.Expected == v.Found && d.path != "" {
		v.Expected += fmt.Sprintf(" %s=%v", d.path[1:], d.want)
		v.Found += fmt.Sprintf(" %s=%v", d.path[1:], d.found)
	}
	return v
}

// A fieldDifference has the path of a field, as in ".state.machine", and its two values.
type fieldDifference struct {
	path        string
	want, found any
}

// compareEnvelopes returns the first difference. Its path is empty for messages of different types.
func compareEnvelopes(want, found paxos.Envelope) fieldDifference {
	switch {
	case want.Message == nil || reflect.TypeOf(want.Message) != reflect.TypeOf(found.Message):
		return fieldDifference{}
	case want.Config != found.Config:
		return fieldDifference{".config", want.Config, found.Config}
	case want.From != found.From:
		return fieldDifference{".from", want.From, found.From}
	case want.To != found.To:
		return fieldDifference{".to", want.To, found.To}
	}

	probe := reflect.New(reflect.TypeOf(want.Message)).Elem()
	probe.Set(reflect.ValueOf(want.Message))
	return compareFields(probe, reflect.ValueOf(found.Message), func() bool {
		return sameCodeMessage(want.Message, probe.Interface().(paxos.Message))
	})
}

// compareFields copies one field at a time into probe, until isUnchanged notices. Reflection cannot
// compare the fields itself, because equal tables may differ in memory.
func compareFields(probe, found reflect.Value, isUnchanged func() bool) fieldDifference {
	for i := range probe.NumField() {
		field, value := probe.Type().Field(i), probe.Field(i)
		if !field.IsExported() {
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		d := fieldDifference{"." + cmp.Or(name, field.Name), value.Interface(), found.Field(i).Interface()}
		value.Set(found.Field(i))
		if isUnchanged() {
			continue
		}

		// The field's own text may omit the difference, too.
		if value.Kind() == reflect.Struct && fmt.Sprint(d.want) == fmt.Sprint(d.found) {
			value.Set(reflect.ValueOf(d.want))
			if inner := compareFields(value, found.Field(i), isUnchanged); inner.path != "" {
				return fieldDifference{d.path + inner.path, inner.want, inner.found}
			}
		}
		return d
	}
	return fieldDifference{}
}
