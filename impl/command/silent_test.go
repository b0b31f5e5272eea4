package command

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/memnet"
)

// silentNodeSteps has every command that sends requests, in an order in which each can succeed. N1
// is silent, N2 and N3 are the other members, and N4 is a learner.
var silentNodeSteps = []struct {
	args []string
	code int
	want string // in the output or the error
}{
	{[]string{"init", "--absent", "N1"}, 0, "created cluster"},
	{[]string{"status"}, 0, "N1 is unreachable"},
	{[]string{"transfer", "alice", "bob", "5"}, 0, "alice 95"},
	{[]string{"deposit", "alice", "1"}, 0, "alice 96"},
	{[]string{"balance", "bob"}, 0, "bob 105"},
	{[]string{"execute", "transfer alice bob 1"}, 0, "ok 95 106"},
	{[]string{"execute", "--read", "get-balance bob"}, 0, "ok 106"},
	{[]string{"backup"}, 0, "bob = 106"},
	{[]string{"backup", "--to", "-"}, 0, "\x1f\x8b"}, // gzip
	{[]string{"backup", "--local", "N4"}, 0, "bob = 106"},
	{[]string{"lead", "N3"}, 0, "N3 leads"},
	{[]string{"promote", "N4"}, 0, "N4 votes"},
	{[]string{"remove", "N1"}, 0, "N1 has left"},
	{[]string{"upgrade"}, 0, "version 2 of the state machine has begun"},
}

// sendNoRequests lists the other commands. Of these, serve and restore run a node, and the rest
// need no cluster.
var sendNoRequests = []string{"example", "keys", "serve", "restore", "salvage", "inspect", "call", "simulate", "sign"}

func TestEveryClientCommandMeetsASilentNode(t *testing.T) {
	tested := map[string]bool{}
	for _, step := range silentNodeSteps {
		tested[step.args[0]] = true
	}
	for _, c := range program(io.Discard).Commands {
		exempt := slices.Contains(sendNoRequests, c.Name)
		assert.NotEqual(t, tested[c.Name], exempt, "add %s to either silentNodeSteps or sendNoRequests", c.Name)
		for _, flag := range c.Flags {
			assert.False(t, exempt && flag.Names()[0] == "timeout", "%s sends requests", c.Name)
		}
	}
}

// configureWithLearner configures the nodes of silentNodeSteps for startInMemory.
func configureWithLearner(t *testing.T) (path string) {
	return configureInMemory(t, 4, "leader_timeout = '1s'\n", "learner = true\n")
}

// The commands run with their default timeouts, on an in-memory network and a virtual clock. The
// test sets dial, so it must not be parallel.
func TestCommandsGetPastASilentFirstNode(t *testing.T) {
	path := configureWithLearner(t)
	synctest.Test(t, func(t *testing.T) {
		startInMemory(t, path, 1)

		for _, step := range silentNodeSteps {
			time.Sleep(5 * time.Second) // The last step has reached all nodes.
			code, stdout, stderr := cluster(t, slices.Insert(slices.Clone(step.args), 1, "--config", path)...)
			require.Equal(t, step.code, code, "%v: %s", step.args, stderr)
			require.Contains(t, stdout+stderr, step.want, step.args)
		}
	})
}

// Whichever node a command has tried last, its error says that the quorum is lost.
func TestCommandsReportLostQuorum(t *testing.T) {
	path := configureWithLearner(t)
	synctest.Test(t, func(t *testing.T) {
		stop := startInMemory(t, path, 0)
		succeed(t, path, "init")
		time.Sleep(10 * time.Second) // All nodes have joined.
		stop[1]()
		stop[3]()

		for _, step := range silentNodeSteps {
			want := "N2 is not ready: no quorum: the node reaches 1 of 3 members, and needs 2; no response in time: "
			switch name := step.args[0]; {
			case name == "init", name == "status", slices.Contains(step.args, "--local"): // These need no quorum.
				continue
			case name == "remove":
				want = "the cluster would lose its quorum"
			}
			args := slices.Insert(slices.Clone(step.args), 1, "--config", path, "--timeout", "2s")
			code, _, stderr := cluster(t, args...)
			assert.Equal(t, 2, code, step.args)
			assert.Contains(t, stderr, want, step.args)
		}
	})
}

// N4 is a stub that is ready as a learner, and never responds to a promotion.
func TestStatusAndPromoteReportTheObstacleToAVote(t *testing.T) {
	path := configureWithLearner(t)
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		dial = network.Dialer("127.0.1.1")
		listener, err := network.Listen("127.0.0.4:8000")
		require.NoError(t, err)
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				time.Sleep(10 * time.Second)
			}
			w.Header().Set("Multipaxos-Node", "N4")
			_ = json.NewEncoder(w).Encode(member.Status{Cluster: "test", Self: 4, Joined: true, Learner: true,
				Leader: 1, VoteObstacle: "it lags"})
		})}
		go server.Serve(listener)
		t.Cleanup(func() {
			dial = nil
			assert.NoError(t, server.Close())
			time.Sleep(time.Minute) // The handlers return.
		})

		const want = "N4 requests no vote: it lags"
		assert.Contains(t, succeed(t, path, "status"), want+"\n")
		assert.Contains(t, fail(t, path, "promote", "--timeout", "2s", "N4"), want+"; no response in time")
		assert.NotContains(t, fail(t, path, "promote", "--timeout", "2s", "N2"), want)
		assert.NotContains(t, fail(t, path, "remove", "--force", "--timeout", "2s", "N4"), want)
	})
}

// startInMemory starts the nodes on an in-memory network, which the commands then use too. The
// connections of the silent node, if there is one, are accepted but not answered. It returns the
// stop functions of the other nodes.
func startInMemory(t *testing.T, path string, silent paxos.NodeID) (stop map[paxos.NodeID]func()) {
	stop = map[paxos.NodeID]func(){}
	network := memnet.New()
	dial = network.Dialer("127.0.1.1")
	t.Cleanup(func() {
		dial = nil
		time.Sleep(time.Minute) // Idle connections close.
	})

	config, err := readConfig(path)
	require.NoError(t, err)
	for id, node := range config.Nodes {
		peers, err := network.Listen(node.Address)
		require.NoError(t, err)
		clients, err := network.Listen(node.HTTP)
		require.NoError(t, err)
		if id == silent {
			t.Cleanup(func() {
				peers.Close()
				clients.Close()
			})
			continue
		}

		o, err := config.member(id.String())
		require.NoError(t, err)
		host, _, _ := strings.Cut(node.Address, ":")
		o.Join, o.Log = true, slog.New(slog.DiscardHandler)
		o.Transport.Listener, o.Transport.Dial = peers, network.Dialer(host)
		m, err := member.Start(o)
		require.NoError(t, err)
		server, err := httpapi.Open(httpapi.Options{Listener: clients, Log: o.Log}, m)
		require.NoError(t, err)
		stop[id] = sync.OnceFunc(func() {
			assert.NoError(t, server.Close(context.Background()))
			assert.NoError(t, m.Close())
		})
		t.Cleanup(stop[id])
	}
	return stop
}
