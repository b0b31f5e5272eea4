package apply

import (
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

type nearMiss struct{ paxos.StateMachine }

func (nearMiss) Versions() (int, int)          { return 1, 2 }
func (nearMiss) Stream() func(io.Writer) error { return nil }
func (*nearMiss) Close() error                 { return nil }

func TestNearMissesOfOptionalInterfacesAreLogged(t *testing.T) {
	var text strings.Builder
	log := slog.New(slog.NewTextHandler(&text, nil))
	warnOfNearMisses(log, membertest.NewLedger())
	require.Empty(t, text.String())
	warnOfNearMisses(log, nearMiss{})
	require.Equal(t, 3, strings.Count(text.String(), "\n"))
	for _, want := range []string{"Versions() (uint64, uint64)", "RestoreFrom(io.Reader) error", "io.Closer"} {
		require.Contains(t, text.String(), want)
	}
}

type nearMissStore struct{ *membertest.FileStore }

func (nearMissStore) Read(string) (string, error) { return "", nil }
func (nearMissStore) Begin(uint64)                {}

func TestNearMissesOfAStoreAreLogged(t *testing.T) {
	stores := store.NewSet(storedirs.In(t.TempDir()), func(dir string) (store.Store, error) {
		s, err := membertest.OpenFileStore(dir, membertest.NewLedger())
		return nearMissStore{s}, err
	})
	require.NoError(t, stores.Open(&paxos.Durable{}))
	defer stores.Close()

	var text strings.Builder
	warnOfNearMisses(slog.New(slog.NewTextHandler(&text, nil)), stores.NewMachine())
	require.Equal(t, 2, strings.Count(text.String(), "\n"))
	require.Contains(t, text.String(), "Read(string) string")
	require.Contains(t, text.String(), "Versions() (uint64, uint64)")
}

type (
	restoresOnly struct{ paxos.StateMachine }
	wrongViewer  struct{ restoresOnly }
	rightViewer  struct{ restoresOnly }
)

func (restoresOnly) RestoreFrom(io.Reader) error { return nil }
func (wrongViewer) View() batch.View             { return nil }
func (rightViewer) View() (batch.View, error)    { return nil, nil }

func TestStartWarnsOnlyOfTheInterfaceThatWasMeant(t *testing.T) {
	for want, machine := range map[string]paxos.StateMachine{
		"batch.Streamer": restoresOnly{}, "batch.Viewer": &wrongViewer{}, "": rightViewer{},
	} {
		var text strings.Builder
		f := NewFactory(func() paxos.StateMachine { return machine }, slog.New(slog.NewTextHandler(&text, nil)))
		f.NewMachine()
		f.NewMachine()
		require.EqualValues(t, 1, f.HighestVersion())
		require.Contains(t, text.String(), want)
		require.Equal(t, min(len(want), 1), strings.Count(text.String(), "\n"))
	}
}

// An instance may lock a database, which the next one, or the next start, needs.
func TestStartLeavesOnlyTheMembersInstanceOpen(t *testing.T) {
	for _, test := range []struct{ ofClose, ofStart, want error }{
		{}, {ofStart: io.EOF, want: io.EOF}, {ofClose: errBroken, want: errBroken},
	} {
		owner := &follower{t: t, closeErr: test.ofClose}
		f := NewFactory(func() paxos.StateMachine { return owner.newApp() }, membertest.Env().Log)
		first, last := f.NewMachine().(*app), f.NewMachine().(*app)
		require.True(t, first.isClosed)
		require.ErrorIs(t, f.FinishStart(test.ofStart), test.want)
		f.NewMachine()
		require.Equal(t, test.want != nil, last.isClosed)
	}
}

type mapMachine map[string]string

func (mapMachine) Apply(string) string  { return "" }
func (mapMachine) Snapshot() string     { return "" }
func (mapMachine) Restore(string) error { return nil }
func (mapMachine) Close() error         { return nil }

// All pointers to a statelessMachine may be equal.
type statelessMachine struct{}

func (statelessMachine) Apply(string) string  { return "" }
func (statelessMachine) Snapshot() string     { return "" }
func (statelessMachine) Restore(string) error { return nil }
func (statelessMachine) Close() error         { return nil }

// A member whose factory returns a closed instance would fail much later, when it first installs a
// snapshot.
func TestStartRefusesAnInstanceThatItHasClosed(t *testing.T) {
	for _, test := range []struct {
		machine   paxos.StateMachine
		isRefused bool
	}{
		{(&follower{t: t}).newApp(), true}, {mapMachine{}, true},
		{membertest.NewLedger(), false}, {statelessMachine{}, false}, {&statelessMachine{}, false},
	} {
		f := NewFactory(func() paxos.StateMachine { return test.machine }, membertest.Env().Log)
		f.NewMachine()
		f.NewMachine()
		require.Equal(t, test.isRefused, f.FinishStart(nil) != nil, "%T", test.machine)
	}
}

func TestStartAcceptsInstancesOfDifferentTypes(t *testing.T) {
	var next paxos.StateMachine = mapMachine{}
	f := NewFactory(func() paxos.StateMachine { return next }, membertest.Env().Log)
	f.NewMachine()
	next = struct{ mapMachine }{mapMachine{}}
	require.NotPanics(t, func() { f.NewMachine() })
	require.NoError(t, f.FinishStart(nil))
}

// wrongMethods has a method of each optional interface, with a wrong signature.
type wrongMethods struct{ paxos.StateMachine }

func (wrongMethods) Read()   {}
func (wrongMethods) Fork()   {}
func (wrongMethods) Stream() {}
func (wrongMethods) View()   {}
func (wrongMethods) Begin()  {}
func (wrongMethods) Close()  {}

// The warnings spell the signatures out, so they could differ from the interfaces.
func TestWarningsHaveTheSignaturesOfTheInterfaces(t *testing.T) {
	var text strings.Builder
	warnOfNearMisses(slog.New(slog.NewTextHandler(&text, nil)), wrongMethods{})
	for _, optional := range []reflect.Type{
		reflect.TypeFor[paxos.Reader](), reflect.TypeFor[paxos.Forker](), reflect.TypeFor[batch.Streamer](),
		reflect.TypeFor[batch.Viewer](), reflect.TypeFor[batch.Versioned](), reflect.TypeFor[io.Closer](),
	} {
		var required []string
		for m := range optional.Methods() {
			if _, isBasic := reflect.TypeFor[paxos.StateMachine]().MethodByName(m.Name); !isBasic {
				required = append(required, m.Name+strings.TrimPrefix(m.Type.String(), "func"))
			}
		}
		require.Contains(t, text.String(), fmt.Sprintf(`interface=%v requires="%v"`, optional, required))
	}
}
