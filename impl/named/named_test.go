package named

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

func TestNameTable(t *testing.T) {
	// A step is "OP NAME TICKET ID [SERIAL]", with the expected ID. The first has the serial 2.
	for name, steps := range map[string]string{
		"reuse":          "joining b x 2,joined b x 2,removing b r 2,removed b r 0 4,joining c y 2",
		"no vote yet":    "joining b x 2,removing b r 2,removed b r 2 3,joining c y 3",
		"vote meanwhile": "joining b x 2,removing b r 2,joined b x 2,removed b r 2 3",
		"two disks":      "joining b x 2,joining b y 2,joined b y 2,removing b r 2,removed b r 2 5",
		"late request":   "joining b x 2,joined b x 2,joining b x 2,removing b r 2,removed b r 0 5",
		"restart":        "joining b x 2,joined b x 2,removing b r 2,joined b x 2,removed b r 0 4",
		"slow removal":   "removing a r 1,removing a s 1,removed a s 1 3,removed a r 0 2",
		"late removal":   "removing a r 1,removing a r 1,removed a r 1 2,removed a r 0 3",
		"late creation":  "removing a r 1,removed a r 0 2,joining b x 1,create a first 0",
		"unknown name":   "joined b x 0,removing b r 0,removed b r 0 3",
	} {
		var table nameTable
		for step := range strings.SplitSeq("create a first 1,"+steps, ",") {
			var c nameCommand
			var want int
			var got nameResult
			_, err := fmt.Sscan(step+" 0", &c.Op, &c.Name, &c.Ticket, &want, &c.Serial)
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal([]byte(table.apply(nil, layer.JSON(c))), &got))
			require.EqualValues(t, want, got.ID, "%s: %s", name, step)
		}
	}
}

func TestFullTable(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		for range 60 {
			require.NoError(w.t, w.identify(w.ctx(), w.newHost(), w.voter().serve))
		}
		h := w.newHost()
		require.ErrorContains(w.t, w.identify(w.ctx(), h, w.voter().serve), "all node IDs are taken")
		freed, err := w.voter().node.Load().ForceRemoveName(w.ctx(), w.owners[9])
		require.NoError(w.t, err)
		require.True(w.t, freed)
		delete(w.owners, 9)
		w.join(h)
	})
}

func TestNodeRemovesItself(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		h := w.take(&w.voters)
		freed, err := h.node.Load().RemoveName(w.ctx(), h.name)
		require.NoError(w.t, err)
		require.False(w.t, freed)
		w.check()
		require.True(w.t, w.remove(h))
	})
}

func TestCrashDuringJoinLeavesNoHold(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		h := w.newHost()
		ctx, crash := context.WithCancel(w.ctx())
		defer crash()
		require.ErrorIs(w.t, w.identify(ctx, h, func(body string) (*http.Response, error) {
			w.voter().serve(body)
			crash()
			return nil, io.ErrUnexpectedEOF
		}), context.Canceled)
		w.join(h)
		w.voters = w.voters[:3]
		require.True(w.t, w.remove(h))
	})
}

// alone returns what a node needs to create a cluster that nobody joins.
func alone(t *testing.T) (member.Options, Config) {
	return member.Options{Cluster: "test", Dir: t.TempDir(), Machine: newCounters, Bootstrap: true,
		Log: slog.New(slog.DiscardHandler)}, Config{Name: "a", Address: "127.0.0.1:0"}
}

func TestExistingStateOverridesCreation(t *testing.T) {
	o, c := alone(t)
	for i := range 2 {
		n, err := Start(t.Context(), o, c)
		require.NoError(t, err)
		require.Equal(t, i+1, increment(t, n, "a"))
		require.NoError(t, n.Close())
	}
}

func TestJoinThroughPortZeroIsRefused(t *testing.T) {
	o, c := alone(t)
	first, err := Start(t.Context(), o, c)
	require.NoError(t, err)
	defer first.Close()
	server := httptest.NewServer(http.HandlerFunc(first.ServeJoin))
	defer server.Close()

	o.Dir, c.Name, c.JoinURL = t.TempDir(), "second", server.URL
	_, err = Start(t.Context(), o, c)
	require.ErrorIs(t, err, member.ErrClusterExists)
	o.Bootstrap = false
	_, err = Start(t.Context(), o, c)
	require.ErrorContains(t, err, "give it a fixed port")
}

func TestMistakesTakeNoID(t *testing.T) {
	type options = member.Options
	advertise := func(address string) func(*options, *Config) {
		return func(o *options, c *Config) {
			c.Address, o.Transport = address, transport.Options{Listen: "127.0.0.1:0", Open: true}
		}
	}
	for want, mistake := range map[string]func(*options, *Config){
		"invalid node name":          func(_ *options, c *Config) { c.Name = "\xff" },
		"Config.Address is required": func(_ *options, c *Config) { c.Address = "" },
		"Options.Dir is required":    func(o *options, _ *Config) { o.Dir = "" },
		"Options.Self":               func(o *options, _ *Config) { o.Self = 2 },
		" Members":                   func(o *options, _ *Config) { o.Members = map[paxos.NodeID]string{2: ""} },
		"InitialMembers":             func(o *options, _ *Config) { o.InitialMembers = []paxos.NodeID{2} },
		"mutually exclusive":         func(o *options, _ *Config) { o.Join = true },
		"belongs to no cluster":      func(o *options, _ *Config) { o.Bootstrap = false },
		"is not host:port":           func(_ *options, c *Config) { c.Address = "localhost" },
		"cluster: invalid name":      func(o *options, _ *Config) { o.Cluster = "Test" },
		transport.ErrExposed.Error(): func(_ *options, c *Config) { c.Address = "a.invalid:1" },
		`wildcard address ":1"`:      advertise(":1"),
		`wildcard address "[::]:1"`:  advertise("[::]:1"),
		"do not support Options.Store": func(o *options, _ *Config) {
			o.Machine, o.Store = nil, func(string) (member.Store, error) { return nil, io.EOF }
		},
		"locked by process": func(o *options, _ *Config) {
			lock, err := disk.Dir(o.Dir).Lock()
			require.NoError(t, err)
			t.Cleanup(func() { lock.Close() })
		},
	} {
		o, c := alone(t)
		file := filepath.Join(o.Dir, identityFile)
		mistake(&o, &c)
		_, err := Start(t.Context(), o, c)
		assert.ErrorContains(t, err, want)
		assert.NoFileExists(t, file, want)
	}
}

// Start accepts an address beyond loopback with PeerTLS, and any address with Connect. It calls
// those functions only after its validation, so their error shows that the address has passed.
func TestAddressCheckAllowsForPeerTLSAndConnect(t *testing.T) {
	passed := errors.New("the validation has passed")
	o, c := alone(t)
	c.Address, c.PeerTLS = "a.invalid:1", func(paxos.NodeID) (*transport.Files, error) { return nil, passed }
	_, err := Start(t.Context(), o, c)
	require.ErrorIs(t, err, passed)

	o, c = alone(t)
	c.Address, o.Connect = "any text", func(func(paxos.NodeID, []byte)) (member.Network, error) { return nil, passed }
	_, err = Start(t.Context(), o, c)
	require.ErrorIs(t, err, passed)
}

func TestURLIsNotAskedAgain(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		h := w.newHost()
		require.NoError(w.t, w.identify(w.ctx(), h, w.voter().serve))
		require.NoError(w.t, w.identify(w.ctx(), h, func(string) (*http.Response, error) {
			w.t.Error("the URL may lead to another cluster by now")
			return nil, io.EOF
		}))
	})
}

func TestMistakesInJoining(t *testing.T) {
	o, c := alone(t)
	try := func(name string) error { c.Name = name; _, err := Start(t.Context(), o, c); return err }
	o.Bootstrap, c.JoinURL = false, "localhost:1/join"
	require.ErrorContains(t, try("a"), "invalid Config.JoinURL")
	o.Bootstrap, c.PeerTLS = true, func(paxos.NodeID) (*transport.Files, error) { return nil, io.EOF }
	require.ErrorIs(t, try("a"), io.EOF)
	o.Bootstrap, c.PeerTLS = false, nil
	require.ErrorContains(t, try("b"), `belongs to "a"`)
	require.ErrorContains(t, try("a"), "bootstrap again, or delete it to join")
	require.NoError(t, os.Rename(filepath.Join(o.Dir, identityFile), filepath.Join(o.Dir, "log-1")))
	require.ErrorContains(t, try("a"), "cannot tell whose data")

	for _, body := range []string{"", `{"Name": "a"}`, `{"Ticket": "x"}`} {
		response, _ := new(host).serve(body)
		require.Equal(t, http.StatusBadRequest, response.StatusCode)
	}
}

func TestNodeWithoutVoteKeepsItsID(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		h := w.newHost()
		h.learner = true // It can invoke commands, as any node can before it votes.
		require.NoError(w.t, w.identify(w.ctx(), h, w.voter().serve))
		require.NoError(w.t, w.start(h))
		increment(w.t, h.node.Load(), "a")
		time.Sleep(time.Second)
		require.False(w.t, w.remove(h))
	})
}
