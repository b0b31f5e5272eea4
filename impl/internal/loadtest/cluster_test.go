package loadtest

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/memnet"
)

type cluster struct {
	*workload
	network *network
	members map[paxos.NodeID]*member.Member
	http    *http.Client
	began   time.Time
}

func (w *workload) ids() (ids []paxos.NodeID) {
	for i := range w.nodes {
		ids = append(ids, paxos.NodeID(i+1))
	}
	return ids
}

func addressOf(id paxos.NodeID) string { return fmt.Sprintf("127.0.0.%d:80", int(id)) }

// startCluster returns an idle cluster that N1 leads.
func startCluster(t *testing.T, w *workload) *cluster {
	clients, quiet, done := memnet.New(), slog.New(slog.DiscardHandler), make(chan struct{})
	transport := clients.HTTPTransport("127.0.0.100")
	transport.MaxIdleConnsPerHost = 4096
	c := &cluster{workload: w, network: newNetwork(w, done), members: map[paxos.NodeID]*member.Member{},
		http: &http.Client{Transport: transport}}
	t.Cleanup(func() {
		close(done)
		c.network.deliveries.Wait()
		time.Sleep(time.Minute) // for the HTTP connections
	})

	addresses := map[paxos.NodeID]string{}
	for _, id := range w.ids() {
		addresses[id] = addressOf(id)
	}
	for _, id := range w.ids() {
		o := member.Options{Cluster: "load", Self: id, Members: addresses, Dir: t.TempDir(), Join: true, Log: quiet,
			LeaderTimeout: w.timeout, NoLoadControl: !w.control, Connect: port{c.network, id}.connect,
			Machine: func() paxos.StateMachine { return &machine{classes: w.classes} }}
		simhook.SetFiles.(func(*member.Options, disk.Files))(&o, slowDisk{new(disk.Memory), w})
		m, err := member.Start(o)
		require.NoError(t, err)
		t.Cleanup(func() { _ = m.Close() })
		c.members[id] = m

		listener, err := clients.Listen(addressOf(id))
		require.NoError(t, err)
		server, err := httpapi.Open(httpapi.Options{Listener: listener, Log: quiet, Machine: "load",
			MaxConnections: 1 << 16}, m)
		require.NoError(t, err)
		t.Cleanup(func() { _ = server.Close(context.Background()) })
	}
	t.Cleanup(transport.CloseIdleConnections)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, c.members[1].Bootstrap(ctx))
	for _, id := range w.ids() {
		_, err := c.members[id].Invoke(ctx, "open the session")
		require.NoError(t, err)
	}
	for settled := false; !settled; settled = c.members[1].Status().Leads {
		time.Sleep(2 * time.Second)
		require.NoError(t, c.members[1].TransferLeadership(ctx, 1))
		time.Sleep(time.Second)
	}
	c.network.locked(func() { c.network.bytes = 0 })
	c.began = time.Now()
	return c
}

func (c *cluster) elapsed() time.Duration      { return time.Since(c.began) }
func (c *cluster) sleepUntil(at time.Duration) { time.Sleep(at - c.elapsed()) }

func (c *cluster) cause(ctx context.Context, e event) {
	c.sleepUntil(e.at)
	switch n := c.network; e.kind {
	case "cut":
		n.locked(func() { n.cutUntil[e.node] = time.Now().Add(e.length) })
	case "mute":
		n.locked(func() { n.mutedUntil[e.node] = time.Now().Add(e.length) })
	case "stop":
		_ = c.members[e.node].Close()
	case "lead":
		_ = c.members[1].TransferLeadership(ctx, e.node) // the table says who must lead in the end
	}
}

// watch checks the health of the running members ten times a second, and counts the elections.
func (c *cluster) watch() (unready, elections int) {
	ballots := map[paxos.Ballot]bool{}
	for c.sleepUntil(c.skip); c.elapsed() < c.length; time.Sleep(100 * time.Millisecond) {
		for _, m := range c.members {
			s := m.Status()
			if s.Leads {
				ballots[s.Ballot] = true
			}
			if s.Error == "" && httpapi.Unready(s) != "" {
				unready++
			}
		}
	}
	return unready, len(ballots) - 1
}
