package httpapi

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/fence"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// A readableEcho answers each query with the last command.
type readableEcho struct{ echo }

func (e *readableEcho) Read(string) string { return e.last }

type panickingReader struct{ echo }

func (*panickingReader) Read(query string) string { panic("unknown query " + query) }

func bankMachine() paxos.StateMachine {
	return bank.New(teller.Public().(ed25519.PublicKey), bank.WithAccount("alice", 100), bank.WithAccount("bob", 100))
}

func bankWithoutRead() paxos.StateMachine { return struct{ paxos.StateMachine }{bankMachine()} }

// startAlone starts a cluster of one real member.
func (e *env) startAlone(machine func() paxos.StateMachine) *member.Member {
	peers := e.listen()
	m, err := member.Start(member.Options{Cluster: "test", Self: 1, Dir: e.t.TempDir(), Bootstrap: true,
		Members: map[paxos.NodeID]string{1: peers.Addr().String()}, Machine: machine, Log: discardLog,
		Transport: transport.Options{Listener: peers}})
	require.NoError(e.t, err)
	e.t.Cleanup(func() { m.Close() })
	return m
}

// withEachWrapper runs a test with a member, and with a wrapper that hides its optional methods.
func withEachWrapper(t *testing.T, name string, machine func() paxos.StateMachine,
	test func(t *testing.T, e *env, m *member.Member, url string)) {
	for kind, wrap := range map[string]func(Member) Member{
		"member":  func(m Member) Member { return m },
		"wrapper": func(m Member) Member { return struct{ Member }{m} },
	} {
		t.Run(name+"/"+kind, func(t *testing.T) {
			withEnv(t, func(t *testing.T, e *env) {
				m := e.startAlone(machine)
				test(t, e, m, e.serveFunc(Handler(wrap(m), discardLog).ServeHTTP))
			})
		})
	}
}

func TestBankRoutesLeaveAnUnnamedMachineAlone(t *testing.T) {
	holding := func(value string) func() paxos.StateMachine {
		return func() paxos.StateMachine { return &readableEcho{echo{value}} }
	}
	deposit := `POST /deposits {"account": "bob", "amount": 9, "signature": "` +
		strings.Fields(bank.Deposit(teller, "bob", 9))[3] + `"}`
	for name, machine := range map[string]func() paxos.StateMachine{
		"register":           holding("41"),
		"holds a balance":    holding("ok 5"),
		"holds a refusal":    holding("error no-query"),
		"key-value store":    func() paxos.StateMachine { return kv.New() },
		"no Read":            func() paxos.StateMachine { return &echo{"bank 2 holidays"} },
		"no Read, and large": func() paxos.StateMachine { return &echo{strings.Repeat("x", 2*snapshotStartSize)} },
		"Read panics":        func() paxos.StateMachine { return &panickingReader{echo{"41"}} },
	} {
		withEachWrapper(t, name, machine, func(t *testing.T, e *env, m *member.Member, url string) {
			for _, request := range []string{transferRequest, deposit, "GET /accounts/alice"} {
				got := e.do(url, request)
				got.expect(t, http.StatusNotFound, "no such route: the state machine is not a bank")
				assert.Equal(t, "no", got.header.Get(executedHeader))
			}
			state, err := m.Snapshot(t.Context())
			require.NoError(t, err)
			assert.True(t, state == machine().Snapshot(), "the state has changed to %.80q", state)
		})
	}
}

func TestUnnamedBankKeepsItsRoutes(t *testing.T) {
	for name, machine := range map[string]func() paxos.StateMachine{"bank": bankMachine, "no Read": bankWithoutRead} {
		withEachWrapper(t, name, machine, func(t *testing.T, e *env, _ *member.Member, url string) {
			e.do(url, transferRequest).expect(t, http.StatusOK, `{"from_balance":95,"to_balance":105}`)
		})
	}
	withEachWrapper(t, "fenced", fence.Wrap(bankWithoutRead), func(t *testing.T, e *env, m *member.Member, url string) {
		ctx, stop := context.WithCancel(t.Context())
		require.ErrorIs(t, fence.Lead(ctx, m, func(context.Context, *fence.Epoch) { stop() }), context.Canceled)
		e.do(url, transferRequest).expect(t, http.StatusOK, `{"from_balance":95,"to_balance":105}`)
	})
}

// A cutOffMember serves only stale reads, and those only once it is ready.
type cutOffMember struct {
	*fakeMember
	readyAt time.Time
}

func (m cutOffMember) ReadWithin(ctx context.Context, query string, age time.Duration) (string, error) {
	if age < time.Hour || time.Now().Before(m.readyAt) {
		return "", errors.New("no majority")
	}
	return m.fakeMember.ReadWithin(ctx, query, age)
}

func TestBankCheckIsRepeatedOnlyAfterAFailure(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := cutOffMember{newBank(), time.Now().Add(time.Second)}
		url := e.serve(m)
		got := e.do(url, transferRequest)
		got.expect(t, http.StatusServiceUnavailable, "no majority")
		assert.Equal(t, "no", got.header.Get(executedHeader))

		time.Sleep(time.Second)
		for range 3 {
			e.do(url, "GET /accounts/alice?stale=1h").expect(t, http.StatusOK, `{"balance":100}`)
		}
		assert.Len(t, m.ages, len(bankQueries)+3)
	})
}

// An endlessMember streams a snapshot that never ends.
type endlessMember struct{ Member }

func (endlessMember) Stream(context.Context) (func(io.Writer) error, error) {
	return func(w io.Writer) (err error) {
		for err == nil {
			_, err = w.Write(make([]byte, 5000))
		}
		return err
	}, nil
}

func TestBankCheckReadsOnlyTheStartOfASnapshot(t *testing.T) {
	isBank, err := hasBankSnapshot(t.Context(), endlessMember{})
	require.NoError(t, err)
	assert.False(t, isBank)
}
