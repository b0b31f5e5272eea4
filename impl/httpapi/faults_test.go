package httpapi

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/memnet"
	"multipaxos/internal/testutil/testenv"
)

var (
	seeds     = flag.Uint64("seeds", 4, "number of runs of TestRandomFaults")
	firstSeed = flag.Uint64("first-seed", 0, "first seed of each random test")
)

// TestRandomFaults runs real members, transports, servers and clients on an in-memory network and a
// virtual clock, under random faults. It requests every route, and checks the guarantees in
// docs/reference/http.md: linearizability, and that what the test has done justifies each status
// code. TestRandomRequests, TestRandomConnections and TestRandomClient compare a server and a
// client with a model of that page, under scripted members, callers and failures.
//
// A seed fixes the configuration and all random choices of the test, but not the order in which the
// Go runtime schedules goroutines. Reproducing a failure may therefore take a few attempts.
func TestRandomFaults(t *testing.T) {
	count := *seeds
	if !testenv.AtLeast(testenv.CI) {
		count = min(count, 1)
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runRandomFaults(t, seed) })
		}) {
			t.Fatalf("to reproduce: go test ./impl/httpapi -run TestRandomFaults -count 20 -args -first-seed %d -seeds 1", seed)
		}
	}
}

func runRandomFaults(t *testing.T, seed uint64) {
	c := startFaultCluster(t, seed)
	c.runCalmPhase(10)
	c.facts.update(func() { c.facts.disturbed = startingNow() })
	c.runFaultPhase()
	c.SetLatency(time.Millisecond)
	c.verifyRecovery(c.newClient(6, false))
	c.facts.update(func() { c.facts.disturbed = c.facts.disturbed.endedNow() })
	c.runCalmPhase(20)
	c.verifyFinalState(c.newClient(9, false))
}

// repeat calls action with random pauses until ctx is done.
func repeat(ctx context.Context, pause time.Duration, random *rand.Rand, action func()) {
	for ctx.Err() == nil {
		action()
		time.Sleep(time.Duration(random.Int64N(int64(pause))))
	}
}

// runCalmPhase runs new clients without faults, so that nothing excuses a timeout or an unavailable
// node. With TLS, one of them is an application, and another loses its certificate. Two goroutines
// share the third.
func (c *faultCluster) runCalmPhase(firstClient int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range 3 {
		client := c.newClient(firstClient+i, i == 0 && c.ca != nil)
		if i == 2 {
			other := client.share()
			wg.Go(func() { repeat(ctx, 100*time.Millisecond, other.random, other.runRandomOperation) })
		}
		wg.Go(func() { repeat(ctx, 100*time.Millisecond, client.random, client.runRandomOperation) })
		if i == 1 && c.ca != nil {
			time.Sleep(200 * time.Millisecond)
			c.facts.update(func() { c.facts.revokedAt[client.id] = time.Now() })
			c.ca.revoke(client.tls)
		}
	}
}

func (c *faultCluster) runFaultPhase() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	shared := c.newClient(2, false)
	clients := []*testClient{c.newClient(1, c.ca != nil), shared, shared.share(), shared.share(), c.newClient(3, false)}
	for _, client := range clients {
		wg.Go(func() { repeat(ctx, 200*time.Millisecond, client.random, client.runRandomOperation) })
	}
	// The other clients spend a partition waiting, but it takes frequent requests to catch a stale
	// read or a node that claims to be ready.
	reader := c.newClient(7, false)
	wg.Go(func() {
		repeat(ctx, 100*time.Millisecond, reader.random, func() {
			ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			defer cancel()
			_, _ = probe("/healthz")(reader, ctx), reader.read(ctx)
		})
	})
	network, operator := c.newRandom(100), c.newClient(5, false)
	wg.Go(func() { repeat(ctx, 2*time.Second, network, func() { c.injectNetworkFault(network) }) })
	for ctx.Err() == nil && !c.t.Failed() {
		c.injectNodeFault(operator)
		time.Sleep(time.Duration(operator.random.IntN(2000)) * time.Millisecond)
	}
}

// A faultCluster is a cluster under test. Only the test's main goroutine starts and stops nodes.
type faultCluster struct {
	*memnet.Network
	t        *testing.T
	seed     uint64
	oracle   *oracle
	facts    *facts
	mux      *http.ServeMux // maps requests to routes
	ca       *testCA        // nil without TLS
	options  member.Options
	nodes    []*faultNode
	members  []*faultNode // the nodes that vote
	learner  *faultNode   // nil if there is none, or once it is promoted
	log      syncBuffer
	sessions sync.Map
}

type faultNode struct {
	id     paxos.NodeID
	dir    string
	tls    *transport.Files
	member *member.Member // nil while the node is down
	server *Server

	runsOldCopy bool // so it stops by itself once it reaches a peer
}

func (n *faultNode) host() string { return fmt.Sprint("127.0.0.", int(n.id)) }
func clientHost(id int) string    { return fmt.Sprint("127.0.1.", id) }

func (c *faultCluster) newRandom(stream int) *rand.Rand {
	return rand.New(rand.NewPCG(c.seed, uint64(stream)))
}

func startFaultCluster(t *testing.T, seed uint64) *faultCluster {
	c := &faultCluster{Network: memnet.New(), t: t, seed: seed, oracle: newOracle(t), facts: newFacts(),
		mux: newHandler(Options{}, newBank()).ServeMux}
	random, dir := c.newRandom(0), t.TempDir()
	c.options = member.Options{
		Cluster: "test", Members: map[paxos.NodeID]string{}, MachineName: "ledger",
		Machine:         func() paxos.Machine { return &ledger{version: 1} },
		CheckpointBytes: []int{0, 300_000}[random.IntN(2)], Window: []paxos.Slot{0, 4}[random.IntN(2)],
		CompareEvery: 3 * time.Second,
	}
	if seed%3 == 1 {
		c.ca = new(newCA(t))
	}
	size, learners := []int{3, 3, 4, 3, 5, 2, 3, 1}[seed%8], int(seed%2)
	for i := range size + learners {
		n := &faultNode{id: paxos.NodeID(i + 1), dir: filepath.Join(dir, fmt.Sprint(i+1))}
		if c.ca != nil {
			n.tls = c.ca.write(c.ca.Issue(transport.MemberName("test", n.id), n.host()))
		}
		c.nodes, c.options.Members[n.id] = append(c.nodes, n), n.host()+":7000"
	}
	c.members = slices.Clone(c.nodes[:size])
	for _, n := range c.members {
		c.options.InitialMembers = append(c.options.InitialMembers, n.id)
	}
	if learners > 0 {
		c.learner = c.nodes[size]
		c.facts.learner = c.learner.id
	}
	c.SetLatency(time.Millisecond)
	t.Cleanup(func() {
		for _, n := range c.nodes {
			c.crash(n)
		}
		time.Sleep(time.Minute) // Let blocked dials time out.
		if assert.Zero(t, c.OpenConns(), "leaked connections"); t.Failed() {
			t.Log("\n", c.log.String())
		}
	})
	c.bootstrap(seed%4 != 2)
	return c
}

// bootstrap starts the nodes, and creates the cluster by a request or by an option of N1.
func (c *faultCluster) bootstrap(byRequest bool) {
	c.facts.disturbed = startingNow()
	for _, n := range c.nodes {
		c.start(n, func(o *member.Options) {
			o.Bootstrap = n.id == 1 && !byRequest
			o.Join = !o.Bootstrap
		})
	}
	var id string
	if byRequest {
		var err error
		client := c.newClient(30, false)
		client.startAt(len(c.nodes) - 1) // A learner must pass the request on.
		id, err = client.Bootstrap(c.t.Context())
		require.NoError(c.t, err)
	}
	c.awaitStable()
	for _, n := range c.nodes {
		assert.True(c.t, !byRequest || id != "" && id == n.member.Status().ClusterID, "cluster ID %q", id)
	}
	c.facts.update(func() { c.facts.disturbed, c.facts.created = c.facts.disturbed.endedNow(), true })
}

func (c *faultCluster) logf(format string, args ...any) {
	fmt.Fprintf(&c.log, "%s TEST %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (c *faultCluster) start(n *faultNode, changes ...func(*member.Options)) {
	peers, err := c.Listen(n.host() + ":7000")
	require.NoError(c.t, err)
	o := c.options
	o.Self, o.Dir, o.Log = n.id, n.dir, slog.New(slog.NewTextHandler(&c.log, nil))
	o.Learner = !slices.Contains(o.InitialMembers, n.id) // It is ignored after a promotion.
	o.Transport = transport.Options{Listener: peers, Dial: c.Dialer(n.host()), TLS: n.tls}
	for _, change := range changes {
		change(&o)
	}
	n.member, err = member.Start(o)
	require.NoError(c.t, err)
	if o.Cluster == c.options.Cluster {
		if !n.runsOldCopy {
			c.facts.update(func() { c.facts.down[n.id] = c.facts.down[n.id].endedNow() })
		}
		clients, err := c.Listen(n.host() + ":8000")
		require.NoError(c.t, err)
		n.server, err = Open(Options{Listener: clients, TLS: n.tls, Machine: "bank", Log: o.Log}, n.member)
		require.NoError(c.t, err)
	}
}

// stop shuts a node down, and gives its requests the grace period to finish.
func (c *faultCluster) stop(n *faultNode, grace time.Duration) {
	if n.member == nil {
		return
	}
	c.facts.update(func() { c.facts.down[n.id] = startingNow() })
	if err := n.member.Err(); err != nil && n.runsOldCopy {
		assert.ErrorContains(c.t, err, "is an old copy")
	} else {
		assert.NoError(c.t, err, "%v stopped by itself", n.id)
	}
	if n.server != nil {
		ctx, cancel := context.WithTimeout(context.Background(), grace)
		defer cancel()
		_ = n.server.Close(ctx) // It fails if it had to abort requests.
	}
	assert.NoError(c.t, n.member.Close())
	n.member, n.server = nil, nil
}

// crash stops a node and loses its data in flight. Package fullsim tests the loss of unsynced writes.
func (c *faultCluster) crash(n *faultNode) {
	c.Reset(n.host())
	c.stop(n, 0)
	c.Reset(n.host())
}

func (c *faultCluster) newClient(id int, restricted bool) *testClient {
	httpTransport, scheme := c.HTTPTransport(clientHost(id)), "http://"
	client := &testClient{faultCluster: c, id: id, random: c.newRandom(id), restricted: restricted}
	if c.ca != nil {
		role := transport.Admin
		if restricted {
			role = transport.Application
		}
		var err error
		client.tls = c.ca.write(c.ca.IssueClient(time.Hour*24, fmt.Sprint(id), role))
		httpTransport.TLSClientConfig, err = client.tls.Client("")
		require.NoError(c.t, err)
		httpTransport.TLSHandshakeTimeout, scheme = 10*time.Second, "https://"
	}
	c.t.Cleanup(httpTransport.CloseIdleConnections)
	client.transport = &checkedTransport{RoundTripper: httpTransport, client: client, routes: map[string]bool{}}
	client.Client = &Client{HTTP: &http.Client{Transport: client.transport}}
	client.startAt(id)
	for _, n := range c.nodes {
		client.Endpoints = append(client.Endpoints, scheme+n.host()+":8000")
	}
	return client
}

// await polls a condition for up to five minutes of virtual time.
func (c *faultCluster) await(what string, condition func() bool) {
	for start := time.Now(); !condition(); time.Sleep(100 * time.Millisecond) {
		require.Less(c.t, time.Since(start), 5*time.Minute, "timed out waiting for %s", what)
	}
}

// awaitStable waits until the manual allows the next membership change.
func (c *faultCluster) awaitStable() {
	c.await("a stable membership", func() bool {
		if c.learner != nil && Unready(c.learner.member.Status()) != "" {
			return false
		}
		return !slices.ContainsFunc(c.members, func(n *faultNode) bool {
			s := n.member.Status()
			return !s.Votes || len(s.Voters) != len(c.members) || slices.ContainsFunc(s.Voters, func(v paxos.Voter) bool {
				return s.Checkpoint < v.From || v.Disk != c.nodes[v.Address-1].member.Status().Disk
			})
		})
	})
}

func (c *faultCluster) injectNetworkFault(random *rand.Rand) {
	hosts := []string{clientHost(1), clientHost(2)}
	for _, n := range c.nodes {
		hosts = append(hosts, n.host())
	}
	victim, kind := hosts[random.IntN(len(hosts))], random.IntN(7)
	c.logf("network fault %d at %s", kind, victim)
	switch kind {
	case 0:
		c.Reset(victim)
	case 1:
		c.Forget(victim)
	case 2:
		c.SetLatency(time.Duration(random.IntN(30_000)) * time.Microsecond)
	default: // Cut the victim off from the nodes, in one direction or both, or only drop its responses.
		for _, n := range c.nodes {
			if kind != 3 {
				c.Block(n.host(), victim)
			}
			if kind != 4 {
				c.Block(victim, n.host())
			}
		}
		for id := 1; kind == 6 && id <= 5; id++ {
			c.Block(victim, clientHost(id))
		}
		for _, n := range c.nodes {
			if n.host() == victim && kind >= 5 && (n.id > 1 || len(c.options.InitialMembers) > 1) {
				c.facts.update(func() { c.facts.isolated[n.id] = startingNow() })
			}
		}
		time.Sleep([]time.Duration{50 * time.Millisecond, time.Second, 3 * time.Second, 12 * time.Second}[random.IntN(4)])
		c.facts.update(func() { clear(c.facts.isolated) })
		c.Heal()
		c.logf("network healed")
	}
}

func (c *faultCluster) injectNodeFault(operator *testClient) {
	random := operator.random
	n, downtime := c.members[random.IntN(len(c.members))], time.Duration(random.IntN(1500))*time.Millisecond
	switch kind := random.IntN(10); {
	case kind == 8 && c.learner != nil:
		c.logf("crash of the learner")
		c.crash(c.learner)
		if time.Sleep(downtime); random.IntN(2) == 0 {
			require.NoError(c.t, os.RemoveAll(c.learner.dir))
		}
		c.start(c.learner)
	case kind == 9 && c.learner != nil:
		c.promote(operator)
	case kind == 0:
		c.logf("crash of all nodes")
		for _, n := range c.members {
			c.crash(n)
		}
		time.Sleep(downtime)
		for _, n := range c.members {
			c.start(n)
		}
	case kind == 1:
		c.logf("graceful restart of %v", n.id)
		c.stop(n, time.Second)
		c.start(n)
	case kind == 2 && len(c.members) >= 3:
		c.awaitStable()
		c.logf("%v loses its data", n.id)
		c.crash(n)
		require.NoError(c.t, os.RemoveAll(n.dir))
		c.start(n, func(o *member.Options) { o.Join = true })
		c.awaitStable()
	case kind == 3 && len(c.members) >= 3:
		c.remove(operator, n)
	case kind == 4 && len(c.members) > 1 && len(c.members) == len(c.nodes):
		// A removed node that is still running could help the copy catch up, which hides it.
		c.startOldCopy(operator, n)
	case kind == 5 && c.ca == nil:
		c.logf("a node of another cluster takes the address of %v", n.id)
		c.crash(n)
		c.start(n, func(o *member.Options) { o.Cluster, o.Dir, o.Join = "other", c.t.TempDir(), true })
		time.Sleep(downtime)
		assert.False(c.t, n.member.Status().Joined, "a node of another cluster was admitted")
		c.crash(n)
		c.start(n)
	default:
		c.logf("crash of %v", n.id)
		c.crash(n)
		time.Sleep(downtime)
		c.start(n)
	}
}

func (c *faultCluster) promote(operator *testClient) {
	c.awaitStable()
	n := c.learner
	c.logf("promotion of %v", n.id)
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Minute)
	defer cancel()
	require.NoError(c.t, operator.Promote(ctx, n.id))
	assert.True(c.t, n.member.Status().Votes, "%v has no vote after its promotion", n.id)
	c.members, c.learner = append(c.members, n), nil
	c.awaitStable()
	c.facts.update(func() { c.facts.learner = 0 })
}

// remove removes a member, which keeps running so that clients still reach it.
func (c *faultCluster) remove(operator *testClient, n *faultNode) {
	c.awaitStable()
	c.logf("removal of %v", n.id)
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Minute)
	defer cancel()
	c.facts.update(func() { c.facts.removing[n.id] = true })
	err := operator.retried(ctx, operator.Remove(ctx, n.id))
	if errors.Is(err, member.ErrUnknown) {
		c.await("the removal", func() bool { err = operator.Remove(ctx, n.id); return err == nil })
	}
	c.facts.update(func() { c.facts.removing[n.id] = err == nil })
	if err == nil {
		c.members = slices.DeleteFunc(c.members, func(other *faultNode) bool { return other == n })
	}
	c.logf("removal of %v returned %v", n.id, err)
	c.awaitStable() // This times out if the result was wrong.
}

// startOldCopy runs a node on an outdated copy of its data directory, after all peers have
// restarted.
func (c *faultCluster) startOldCopy(operator *testClient, n *faultNode) {
	c.awaitStable()
	stopped := n.member
	c.crash(n)
	old := c.t.TempDir()
	require.NoError(c.t, os.CopyFS(old, os.DirFS(n.dir)))
	c.start(n)
	copied := max(stopped.Status().Voted, n.member.Status().Voted)
	peerView := func(other *faultNode) transport.Peer {
		peers := other.member.Status().Peers
		return peers[slices.IndexFunc(peers, func(p transport.Peer) bool { return p.Address == n.id })]
	}
	others := slices.DeleteFunc(slices.Clone(c.members), func(other *faultNode) bool { return other == n })
	c.await("reports of later votes", func() bool {
		_ = operator.executeOnce(c.t.Context())
		return !slices.ContainsFunc(others, func(other *faultNode) bool { return peerView(other).Voted <= copied+1 })
	})
	c.logf("%v runs on an old copy", n.id)
	c.crash(n)
	for _, other := range others {
		c.crash(other)
		c.start(other)
	}
	n.runsOldCopy = true
	c.start(n, func(o *member.Options) { o.Dir = old })
	// An admitted copy reuses sequence numbers and soon panics, which would hide the cause. So it
	// is stopped as soon as a peer admits it.
	admitter := -1
	for end := time.Now().Add(1500 * time.Millisecond); admitter < 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
		admitter = slices.IndexFunc(others, func(other *faultNode) bool { return peerView(other).Connected })
	}
	c.crash(n)
	n.runsOldCopy = false
	if admitter >= 0 {
		require.Failf(c.t, "old copy admitted", "%v accepted an old copy of %v", others[admitter].id, n.id)
	}
	c.start(n)
}

// verifyRecovery checks that every operation works once the faults have ended.
func (c *faultCluster) verifyRecovery(client *testClient) {
	c.logf("faults have ended")
	c.awaitStable()
	for _, op := range workload {
		c.facts.update(func() { clear(client.transport.routes) })
		c.await(op.route, func() bool {
			ctx, cancel := context.WithTimeout(c.t.Context(), 30*time.Second)
			defer cancel()
			return op.run(client, ctx) == nil
		})
		assert.True(c.t, client.transport.routes[op.route], "the operation for %s requested only %v", op.route,
			client.transport.routes)
	}
	time.Sleep(requestTimeout) // Abandoned requests end, and the nodes replace dead connections.
	c.logf("the cluster has recovered")
}

// verifyFinalState checks that the replicas agree, that they report their state, and that nothing
// has leaked.
func (c *faultCluster) verifyFinalState(client *testClient) {
	time.Sleep(2 * c.options.CompareEvery)
	var final string
	for i, n := range c.members {
		require.NoError(c.t, client.TransferLeadership(c.t.Context(), n.id))
		state, err := n.member.Snapshot(c.t.Context())
		require.NoError(c.t, err)
		if i == 0 {
			final = state
		}
		s := n.member.Status()
		assert.True(c.t, s.Leads, "%v does not lead after a transfer", n.id)
		assert.Equal(c.t, final, state, "replicas differ")
		assert.Empty(c.t, Unready(s))
		assert.Empty(c.t, s.Differ)
		assert.Zero(c.t, s.Waiting)
		metrics := send(c.t, client.HTTP, client.Endpoints[n.id-1], "GET /metrics")
		for name, value := range map[string]any{
			"ready": 1, "votes": 1, "leads": 1, "quarantined": 0, "ballot": s.Ballot.N,
			"waiting_commands": 0, "request_body_bytes": 0, "machine_panics_total": s.Panics, "reads_total": s.Reads,
		} {
			metrics.expect(c.t, http.StatusOK, fmt.Sprintf("\nmultipaxos_%s %v\n", name, value))
		}
	}
	if c.learner != nil {
		state, err := c.learner.member.Snapshot(c.t.Context())
		require.NoError(c.t, err)
		assert.Equal(c.t, final, state, "the learner differs")
		metrics := send(c.t, client.HTTP, client.Endpoints[c.learner.id-1], "GET /metrics")
		metrics.expect(c.t, 200, "\nmultipaxos_learner 1\n")
	}
	c.oracle.verify(strings.Fields(final))
	c.verifyAuditLog()
	c.t.Logf("%d commands, %d executed", len(c.oracle.commands), len(strings.Fields(final)))
}
