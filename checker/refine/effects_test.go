package refine

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// fork returns a copy of v in which one node may take a step. It has no messages in flight.
func (v *Validator) fork(a paxos.Address) (*Validator, *node) {
	f, n := *v, *v.nodes[a]
	f.nodes[a], f.messages, f.answers, f.disks = &n, trace.Ledger[paxos.Envelope]{}, nil, maps.Clone(v.disks)
	f.past.slots, f.past.lastSeq = slices.Clone(v.past.slots), maps.Clone(v.past.lastSeq)
	f.past.proposed = map[ballotOwner]*ballotProposals{}
	for p, b := range v.past.proposed {
		f.past.proposed[p] = &ballotProposals{b.number, maps.Clone(b.slots)}
	}
	n.calls, n.reads.used = slices.Clone(n.calls), slices.Clone(n.reads.used)
	n.heard.promises, n.heard.accepted = slices.Clone(n.heard.promises), slices.Clone(n.heard.accepted)
	n.heard.told = slices.Clone(n.heard.told)
	n.sessions.code, n.voters.code = slices.Clone(n.sessions.code), slices.Clone(n.voters.code)
	if n.machine != nil {
		n.machine, _ = v.restoreMachine(n.machine.Snapshot())
	}
	return &f, &n
}

// A variant is called with the path of a change, and a function that makes the changed value.
type variant func(path string, changed func() reflect.Value)

// vary visits each value that differs from v in one place, however deep. It leaves v as it is.
func vary(path string, v reflect.Value, visit variant) {
	edit := func(path string, change func(c reflect.Value)) {
		visit(path, func() reflect.Value {
			c := reflect.New(v.Type()).Elem()
			if c.Set(v); v.Kind() == reflect.Slice {
				c.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
			}
			change(c)
			return c
		})
	}
	within := func(name string, part reflect.Value, set func(c, part reflect.Value)) {
		vary(path+name, part, func(path string, changed func() reflect.Value) {
			edit(path, func(c reflect.Value) { set(c, changed()) })
		})
	}
	call := func(table reflect.Value, method string, args ...reflect.Value) []reflect.Value {
		return table.Addr().MethodByName(method).Call(args)
	}

	switch kind := v.Kind(); {
	case v.CanUint():
		edit(path, func(c reflect.Value) { c.SetUint(v.Uint() + 1) })
	case v.CanInt():
		edit(path, func(c reflect.Value) { c.SetInt(v.Int() + 1) })
	case kind == reflect.Bool:
		edit(path, func(c reflect.Value) { c.SetBool(!v.Bool()) })
	case kind == reflect.String:
		edit(path, func(c reflect.Value) { c.SetString(v.String() + "x") })
	case kind == reflect.Interface && !v.IsNil():
		within("."+v.Elem().Type().Name(), v.Elem(), reflect.Value.Set)
	case kind == reflect.Pointer && v.IsNil():
		edit(path+" added", func(c reflect.Value) { c.Set(reflect.New(v.Type().Elem())) })
	case kind == reflect.Pointer:
		edit(path+" removed", reflect.Value.SetZero)
		within("", v.Elem(), func(c, part reflect.Value) { c.Set(part.Addr()) })
	case kind == reflect.Slice && v.Len() == 0:
		edit(path+" added", func(c reflect.Value) { c.Set(reflect.MakeSlice(v.Type(), 1, 1)) })
	case kind == reflect.Slice:
		last := v.Len() - 1
		edit(path+" shorter", func(c reflect.Value) { c.SetLen(last) })
		edit(path+" longer", func(c reflect.Value) { c.Set(reflect.Append(c, v.Index(last))) })
		if last > 0 && !reflect.DeepEqual(v.Index(last).Interface(), v.Index(last-1).Interface()) {
			edit(path+" repeats", func(c reflect.Value) { c.Index(last).Set(v.Index(last - 1)) })
		}
		within("[]", v.Index(last), func(c, part reflect.Value) { c.Index(last).Set(part) })
	case reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[interface{ Last() paxos.Slot }]()):
		table := reflect.New(v.Type()).Elem()
		table.Set(v)
		last := call(table, "Last")[0]
		if got := call(table, "Get", last); got[1].Bool() {
			next := reflect.ValueOf(paxos.Slot(last.Uint() + 1))
			clone := func(c reflect.Value) reflect.Value { c.Set(call(c, "Clone")[0]); return c }
			edit(path+" shorter", func(c reflect.Value) { call(clone(c), "Take", last) })
			edit(path+" longer", func(c reflect.Value) { call(clone(c), "Put", next, got[0]) })
			edit(path+" moved", func(c reflect.Value) { call(c, "Put", next, call(clone(c), "Take", last)[0]) })
			within("[]", got[0], func(c, part reflect.Value) { call(clone(c), "Put", last, part) })
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				within("."+field.Name, v.Field(i), func(c, part reflect.Value) { c.Field(i).Set(part) })
			}
		}
	}
}

// harmless matches the changes of a step that need no verdict.
var harmless = regexp.MustCompile(`` +
	// No trace can hold these.
	`Leader\.(Scout|Commanders)|Commanders\[\] removed|(Sent|Writes) added|Durable (added|removed)` +
	// trackMessages checks this.
	`|Sent\[\]\.ID` +
	// Writes are idempotent, answers are a set, and a Seed does not use From.
	`|(Writes|Answers) longer|Seed\.Disks\[\]\.From` +
	// The specification has a choice.
	`|Checkpointed\.Retained` +
	`|^(Start|BootstrapSendJoin) .*Bootstrap\.Peer|^(ReceiveActive|ReplicaFollowNext) .*Replica\.Leader`)

// isInputOfFirstStart has the changes that make a node's first Start another one, with a different
// disk or as no founder. The verdict then names an effect that does not fit.
var isInputOfFirstStart = map[string]bool{"Durable.Disk": true, "State.Seed removed": true}

// For each kind of step in some runs, each change of its state, writes, messages or answers is
// rejected, and the verdict names the field that was changed.
func TestEveryEffectOfAStepIsCompared(t *testing.T) {
	tried, kinds := map[string]bool{}, map[string]bool{}
	for _, seed := range []uint64{1, 3, 5} {
		h, events := recordTrace(t, seed, 20)
		v, err := New(h)
		require.NoError(t, err)
		for _, e := range events {
			for field, kind := range kindsOfEffects(&e) {
				if !e.IsStep() || kinds[field+kind] {
					continue
				}
				kinds[field+kind] = true
				vary(field, reflect.ValueOf(e).FieldByName(field), func(path string, changed func() reflect.Value) {
					if tried[path] || harmless.MatchString(e.Action+" "+path) {
						return
					}
					tried[path] = field == "State"
					wrong := e
					reflect.ValueOf(&wrong).Elem().FieldByName(field).Set(changed())
					f, n := v.fork(e.Node)
					where := fmt.Sprintf("seed %d, event %d, %s, %s", seed, e.Seq, e.Action, path)
					verdict := f.checkNodeEvent(n, &wrong)
					if assert.NotNil(t, verdict, "accepted: %s", where) && (n.Started || !isInputOfFirstStart[path]) {
						assertNamesField(t, path, verdict, where)
					}
				})
				f, n := v.fork(e.Node)
				require.Nil(t, f.checkNodeEvent(n, &e), "without a change")
				require.Empty(t, trace.Diff(f.project(n), e.State), "a verdict would name a field that is right")
			}
			require.Nil(t, v.Step(&e))
		}
	}
	require.Greater(t, len(tried), 200)
	for _, path := range []string{
		"State.Requesters shorter", "Durable.Retained", "Writes[].Checkpointed.State.Machine",
	} {
		assert.Contains(t, tried, path, "no other test makes this change")
	}
}

// kindsOfEffects describes each effect of a step without its values, by the name of its field.
func kindsOfEffects(e *trace.Event) map[string]string {
	s := &e.State
	kinds := map[string]string{
		"State": fmt.Sprint(e.Action, s.Commanders.Len() > 0, s.Scout != nil && s.Scout.AcceptedProposals.Len() > 0,
			s.Bootstrap != nil && s.Bootstrap.Decisions.Len() > 0),
		"Answers": fmt.Sprint(e.Action, len(e.Answers)),
	}
	if n := len(e.Sent); n > 0 {
		kinds["Sent"] = fmt.Sprintf("%s %T", e.Action, e.Sent[n-1].Message)
	}
	if n := len(e.Writes); n > 0 {
		kinds["Writes"] = fmt.Sprintf("%s %T %t", e.Action, e.Writes[n-1], s.Acceptor == nil)
	}
	if e.Durable != nil {
		kinds["Durable"] = fmt.Sprint(e.Durable.Slot > 1, e.Durable.Accepted.Len() > 0)
	}
	return kinds
}

// Messages with tables have comparisons of their own, and random runs may leave those tables empty.
func TestEveryPartOfADeliveredMessageIsCompared(t *testing.T) {
	promise := paxos.Promise{}
	promise.AcceptedProposals.Put(1, paxos.Vote{})
	welcome := paxos.Welcome{State: paxos.State{Sessions: paxos.Sessions{{}}, Voters: paxos.Voters{{}}}}
	welcome.Decisions.Put(1, paxos.NoopProposal)
	for _, m := range []paxos.Message{promise, welcome, paxos.Propose{}, paxos.Prepare{}, paxos.Promise{},
		paxos.Accept{}, paxos.Accepted{}, paxos.Preempted{}, paxos.Decision{}, paxos.Active{}, paxos.Join{},
		paxos.Welcome{}, paxos.Ask{}, paxos.Told{}} {
		sent := paxos.Envelope{Message: m}
		deliver := func(found paxos.Envelope) *Verdict {
			var v Validator
			require.NoError(t, v.messages.Send(1, cloneEnvelope(sent), true))
			return v.trackMessages(&trace.Event{Message: &trace.Message{ID: 1, Envelope: found}})
		}
		require.Nil(t, deliver(sent))
		require.NotNil(t, deliver(paxos.Envelope{Message: paxos.Stalled{}}))
		require.False(t, sameEnvelope(sent, paxos.Envelope{}) || sameEnvelope(paxos.Envelope{}, sent))
		vary("", reflect.ValueOf(sent), func(path string, changed func() reflect.Value) {
			verdict := deliver(changed().Interface().(paxos.Envelope))
			require.NotNil(t, verdict, path)
			assertNamesField(t, "Delivered"+path, verdict, path)
		})
	}
}
