package apply

import (
	"errors"
	"io"
	"log/slog"
	"reflect"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// Factory wraps Options.Machine while a member starts, when instances are created only to be
// inspected. It closes each before it creates the next, as the installation of a snapshot does
// later. A state machine that cannot bear that therefore fails at the first start.
type Factory struct {
	create func() paxos.StateMachine
	log    *slog.Logger

	starting       bool
	last           paxos.StateMachine // the open instance, while starting
	highestVersion uint64
	problem        error
}

// NewFactory returns a Factory for a member that is starting.
func NewFactory(create func() paxos.StateMachine, log *slog.Logger) *Factory {
	return &Factory{create: create, log: log, starting: true}
}

// HighestVersion returns the highest version that the state machine supports.
func (f *Factory) HighestVersion() uint64 { return f.highestVersion }

var errClosedInstance = errors.New("Options.Machine returned an instance that the member has closed: " +
	"open a new one each time, or return a wrapper without a Close method and close the state yourself")

// NewMachine is safe for concurrent use after FinishStart.
func (f *Factory) NewMachine() paxos.StateMachine {
	if !f.starting {
		return f.create()
	}

	previous := f.last
	f.problem = errors.Join(f.problem, closeMachine(previous))
	f.last = f.create()
	if previous == nil {
		_, f.highestVersion = batch.VersionsOf(f.last)
		warnOfNearMisses(f.log, f.last)
	} else if _, wasClosed := previous.(io.Closer); wasClosed && isSameInstance(previous, f.last) {
		f.problem = errClosedInstance
	}
	return f.last
}

// FinishStart returns the first problem with the instances so far, or else failure. If there is an
// error, it closes the last instance; otherwise that now belongs to the caller.
func (f *Factory) FinishStart(failure error) error {
	if f.problem != nil {
		failure = f.problem
	}
	if failure != nil && f.problem != errClosedInstance {
		failure = errors.Join(failure, closeMachine(f.last))
	}
	f.starting, f.last = false, nil
	return failure
}

// isSameInstance reports whether a and b refer to the same mutable state.
func isSameInstance(a, b paxos.StateMachine) bool {
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	stateful := x.Kind() == reflect.Map || x.Kind() == reflect.Pointer && x.Type().Elem().Size() > 0
	return stateful && x.Type() == y.Type() && x.Pointer() == y.Pointer()
}

// optionalInterfaces are those that a member detects on a state machine.
var optionalInterfaces = []reflect.Type{
	reflect.TypeFor[paxos.Reader](), reflect.TypeFor[paxos.Forker](), reflect.TypeFor[batch.Streamer](),
	reflect.TypeFor[batch.Viewer](), reflect.TypeFor[batch.Versioned](), reflect.TypeFor[io.Closer](),
}

// optionalStoreInterfaces are those that it detects on a store.
var optionalStoreInterfaces = []reflect.Type{reflect.TypeFor[paxos.Reader](), reflect.TypeFor[store.Versioned]()}

// warnOfNearMisses logs each optional interface that machine does not implement although it has a
// method of that name. Such a mistake compiles, and the feature would be silently missing.
func warnOfNearMisses(log *slog.Logger, machine paxos.StateMachine) {
	t, interfaces := reflect.TypeOf(machine), optionalInterfaces
	if s, ok := store.Unwrap(machine); ok {
		t, interfaces = reflect.TypeOf(s), optionalStoreInterfaces
	}

	has := func(t reflect.Type, name string) bool { _, ok := t.MethodByName(name); return ok }
	for _, optional := range interfaces {
		var required []string
		attempted := false
		for m := range optional.Methods() {
			if has(reflect.TypeFor[paxos.StateMachine](), m.Name) {
				continue
			}
			required = append(required, m.Name+m.Type.String()[len("func"):])

			// Two interfaces have this method. Alone, it suggests a Streamer.
			meantForOther := m.Name == "RestoreFrom" && (has(optional, "View") || has(t, "View"))
			declared := has(t, m.Name) || has(reflect.PointerTo(t), m.Name)
			attempted = attempted || declared && !meantForOther
		}
		if attempted && !t.Implements(optional) {
			log.Warn("state machine almost implements an optional interface, which is not used",
				"type", t.String(), "interface", optional.String(), "requires", required)
		}
	}
}
