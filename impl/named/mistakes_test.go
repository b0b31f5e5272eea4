package named

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/fence"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

func TestNodeOfAnotherClusterGetsNoID(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		h := w.newHost()
		o := w.options(h)
		o.Cluster = "staging"
		client := &http.Client{Transport: roundTripper(w.voter().serve)}
		_, err := identify(w.ctx(), o, Config{Name: h.name, JoinURL: "http://127.0.0.1/join", Client: client})
		require.ErrorContains(w.t, err, "this is the cluster test, not staging")
		names, err := w.voter().node.Load().Names(w.ctx())
		require.NoError(w.t, err)
		require.Equal(w.t, w.owners, names)
		w.join(h)
	})
}

func TestRequestWithoutClusterIsRefusedWithTheRemedy(t *testing.T) {
	response := httptest.NewRecorder()
	request := httptest.NewRequest(http.MethodPost, "/join", strings.NewReader(`{"Name":"ash","Ticket":"1"}`))
	(&Node{address: "127.0.0.1:0"}).ServeJoin(response, request)
	require.Equal(t, http.StatusConflict, response.Code)
	require.Contains(t, response.Body.String(), "current package named")
}

func TestNodeRefusesCommandsWithThePrefixOfALayer(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		for _, input := range []string{layer.NamesPrefix + `{"Op":"joining","Name":"x","Ticket":"x"}`,
			layer.FencePrefix + "begin {}"} {
			_, err := w.voter().node.Load().Invoke(w.ctx(), input)
			require.Equal(w.t, member.ErrReservedPrefix, err)
		}
	})
}

func TestOwnNameIsRefusedOnlyByTheOnlyMember(t *testing.T) {
	inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
		first, second, replacement := w.newHost(), w.newHost(), w.newHost()
		w.join(first)
		second.name, replacement.name = first.name, first.name
		require.ErrorContains(w.t, w.identify(w.ctx(), second, first.serve), "the only member has that name")
		second.name = "corrected"
		w.join(second)
		w.join(w.newHost())
		require.NoError(w.t, w.identify(w.ctx(), replacement, first.serve))
	})
}

// Until a node has joined, its status lists only the initial member, which has the creator's ID.
func TestJoiningReplacementOfTheCreatorIsNotTheOnlyMember(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		creator, first, second := w.hosts[0], w.newHost(), w.newHost()
		first.name, second.name = creator.name, creator.name
		creator.stop()
		require.NoError(w.t, w.identify(w.ctx(), first, w.hosts[1].serve))
		require.NoError(w.t, w.start(first))
		require.NoError(w.t, w.identify(w.ctx(), second, first.serve))
	})
}

func TestBarredIDIsNotGranted(t *testing.T) {
	inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
		w.barred = []paxos.NodeID{4}
		w.create("")
		h := w.newHost()
		require.ErrorContains(w.t, w.identify(w.ctx(), h, w.voter().serve), "N4 is in Options.Removed")
		h.name = "another"
		w.join(h)
	})
}

// A register accepts any command and any snapshot, so it cannot notice that a wrapper is missing.
type register struct{ value string }

func (r *register) Apply(input string) string     { r.value = input; return "1" }
func (r *register) Snapshot() string              { return r.value }
func (r *register) Restore(snapshot string) error { r.value = snapshot; return nil }

func TestSalvageFailsWithoutTheWrappersOfTheNodes(t *testing.T) {
	bare := func() paxos.StateMachine { return new(register) }
	for name, test := range map[string]struct{ before, after int }{ // the joins around a fenced write
		"all commands are in the log":   {1, 0},
		"the names are in the snapshot": {3, 0},
		"the fence is there too":        {1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
				w.machine = bare
				for range test.before {
					w.join(w.newHost())
				}
				w.writeFenced()
				for range test.after {
					w.join(w.newHost())
				}
				w.stopAll()

				dirs := []string{w.hosts[len(w.hosts)-1].dir}
				wrong := []func() paxos.StateMachine{bare, fence.Wrap(bare), Wrap(bare), fence.Wrap(Wrap(bare))}
				for i, machine := range wrong {
					_, err := member.SalvageDisks(dirs, machine)
					require.ErrorIs(w.t, err, layer.ErrMissing, i)
				}
				s, err := member.SalvageDisks(dirs, Wrap(fence.Wrap(bare)))
				require.NoError(w.t, err)
				require.Regexp(w.t, "\nfenced$", s.Likely)
			})
		})
	}
}
