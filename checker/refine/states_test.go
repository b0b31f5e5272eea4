package refine

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/trace"
)

// variations returns small variations of a value: a number plus 1, a list or table without its last
// entry, or a list with that entry twice.
func variations(value reflect.Value) (list []reflect.Value) {
	changed := reflect.New(value.Type()).Elem()
	changed.Set(value)
	switch {
	case value.CanUint():
		changed.SetUint(value.Uint() + 1)
	case value.Kind() == reflect.Bool:
		changed.SetBool(!value.Bool())
	case value.Kind() == reflect.Slice && value.Len() > 0:
		changed.Set(value.Slice(0, value.Len()-1))
		twice := reflect.AppendSlice(reflect.MakeSlice(value.Type(), 0, value.Len()+1), value)
		return []reflect.Value{changed, reflect.Append(twice, value.Index(value.Len()-1))}
	case value.Kind() == reflect.Struct && changed.Addr().MethodByName("Take").IsValid():
		if value.Addr().MethodByName("Len").Call(nil)[0].Int() == 0 {
			return nil
		}
		changed.Addr().MethodByName("Take").Call(changed.Addr().MethodByName("Last").Call(nil))
	case value.Kind() == reflect.Struct:
		changed.Field(0).Set(variations(value.Field(0))[0])
	default:
		return nil
	}
	return []reflect.Value{changed}
}

func TestEveryFieldOfAStateIsCompared(t *testing.T) {
	missing := map[string]bool{}
	state := reflect.TypeFor[trace.State]()
	for _, role := range reflect.VisibleFields(state) {
		if role.Type.Kind() != reflect.Pointer {
			missing[role.Name] = true
			continue
		}
		for _, f := range reflect.VisibleFields(role.Type.Elem()) {
			if f.IsExported() && len(f.Index) == 1 && f.Type.Kind() != reflect.Interface { // no snapshot is in a trace
				missing[role.Name+"."+f.Name] = true
			}
		}
	}
	delete(missing, "Leader.Scout") // a trace stores these outside the Leader
	delete(missing, "Leader.Commanders")
	for seed := uint64(1); seed < 20 && len(missing) > 0; seed += 2 { // runs with odd seeds have reads
		h, events := recordTrace(t, seed, 40)
		for i := range slices.Backward(events) {
			if events[i].Message == nil {
				continue // a timer's step may have several valid results
			}
			was := events[i].State
			for name, changed := range stateVariations(was, missing) {
				delete(missing, name)
				for n, s := range changed {
					events[i].State = s
					if verdict := validate(t, h, events); assert.NotNil(t, verdict, "%s, change %d, after %s",
						name, n, events[i].Action) {
						assert.Equal(t, events[i].Seq, verdict.Seq, "%s, change %d: %v", name, n, verdict)
					}
				}
			}
			events[i].State = was
		}
	}
	require.Empty(t, missing, "no run has a state to change")
}

// stateVariations returns variations of a state, for each of the wanted fields that it has.
func stateVariations(s trace.State, wanted map[string]bool) map[string][]trace.State {
	found := map[string][]trace.State{}
	put := func(name string, field reflect.Value) {
		was := reflect.ValueOf(field.Interface())
		if wanted[name] {
			for _, other := range variations(field) {
				field.Set(other)
				found[name] = append(found[name], s)
				field.Set(was)
			}
		}
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[trace.State]()) {
		at := reflect.ValueOf(&s).Elem().FieldByIndex(f.Index)
		if at.Kind() != reflect.Pointer {
			put(f.Name, at)
			continue
		}
		if at.IsNil() {
			continue
		}
		was := reflect.ValueOf(at.Interface())
		for i := range at.Elem().NumField() {
			if name := fmt.Sprint(f.Name, ".", at.Type().Elem().Field(i).Name); wanted[name] {
				role := reflect.New(at.Type().Elem())
				role.Elem().Set(was.Elem())
				at.Set(role)
				for _, other := range variations(role.Elem().Field(i)) {
					copied := reflect.New(role.Type().Elem())
					copied.Elem().Set(role.Elem())
					copied.Elem().Field(i).Set(other)
					at.Set(copied)
					found[name] = append(found[name], s)
				}
				at.Set(was)
			}
		}
	}
	return found
}
