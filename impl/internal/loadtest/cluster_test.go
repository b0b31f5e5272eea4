package loadtest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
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
	clients *memnet.Network
	hosts   map[paxos.NodeID]*host
	http    *http.Client
	began   time.Time
}

// A host runs a member and its HTTP server, and may restart them.
type host struct {
	options member.Options
	member  atomic.Pointer[member.Member]
	server  *httpapi.Server
}

func (c *cluster) member(id paxos.NodeID) *member.Member { return c.hosts[id].member.Load() }

func (c *cluster) start(h *host) error {
	m, err := member.Start(h.options)
	if err != nil {
		return err
	}
	h.member.Store(m)
	listener, err := c.clients.Listen(addressOf(h.options.Self))
	if err != nil {
		return err
	}
	h.server, err = httpapi.Open(httpapi.Options{Listener: listener, Log: h.options.Log, Machine: "load",
		MaxConnections: 1 << 16}, m)
	return err
}

func (h *host) stop() {
	_ = h.member.Load().Close()
	_ = h.server.Close(context.Background())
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
	c := &cluster{workload: w, network: newNetwork(w, done), clients: clients, hosts: map[paxos.NodeID]*host{},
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
		c.hosts[id] = &host{options: o}
		require.NoError(t, c.start(c.hosts[id]))
		t.Cleanup(c.hosts[id].stop)
	}
	t.Cleanup(transport.CloseIdleConnections)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, c.member(1).Bootstrap(ctx))
	for _, id := range w.ids() {
		_, err := c.member(id).Invoke(ctx, "open the session")
		require.NoError(t, err)
	}
	for settled := false; !settled; settled = c.member(1).Status().Leads {
		time.Sleep(2 * time.Second)
		require.NoError(t, c.member(1).TransferLeadership(ctx, 1))
		time.Sleep(time.Second)
	}
	c.network.locked(func() { c.network.bytes = 0 })
	c.began = time.Now()
	return c
}

func (c *cluster) elapsed() time.Duration      { return time.Since(c.began) }
func (c *cluster) sleepUntil(at time.Duration) { time.Sleep(at - c.elapsed()) }

func (c *cluster) cause(ctx context.Context, e event) error {
	c.sleepUntil(e.at)
	switch n := c.network; e.kind {
	case "cut":
		n.locked(func() { n.cutUntil[e.node] = time.Now().Add(e.length) })
	case "mute":
		n.locked(func() { n.mutedUntil[e.node] = time.Now().Add(e.length) })
	case "stop", "roll":
		for ; e.node == 0 && ctx.Err() == nil; time.Sleep(time.Millisecond) {
			e.node = c.leader()
		}
		if ctx.Err() != nil {
			return errors.New("there is no leader to stop")
		}
		if e.kind == "roll" {
			_ = c.member(e.node).TransferLeadership(ctx, 0) // if this fails, the callers notice
		}
		if c.hosts[e.node].stop(); e.length > 0 {
			time.Sleep(e.length)
			return c.start(c.hosts[e.node])
		}
	case "lead":
		_ = c.member(1).TransferLeadership(ctx, e.node) // the table says who must lead in the end
	}
	return nil
}

// leader returns a running member that leads, or 0.
func (c *cluster) leader() paxos.NodeID {
	for _, id := range c.ids() {
		if s := c.member(id).Status(); s.Leads && s.Error == "" {
			return id
		}
	}
	return 0
}

// watch checks the health of the running members ten times a second, and counts the elections.
func (c *cluster) watch() (unready, elections int) {
	ballots := map[paxos.Ballot]bool{}
	for c.sleepUntil(c.skip); c.elapsed() < c.length; time.Sleep(100 * time.Millisecond) {
		for id := range c.hosts {
			s := c.member(id).Status()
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
