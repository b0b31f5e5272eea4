package realcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/impl/bank"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/internal/system/netns"
)

const (
	// An isolated node has an IP address of its own, so all use the same ports.
	isolatedPeerPort = 7001
	isolatedHTTPPort = 8001

	// isolatedLeaderTimeout is long, so that the delays of a busy machine are small beside it.
	isolatedLeaderTimeout = time.Second
	// writeBound limits each write at a node of a connected majority.
	writeBound = 6 * isolatedLeaderTimeout
	// readBound is longer, because a read also needs the decisions that its node has missed. The
	// node asks each of up to four others in turn, for two leader timeouts.
	readBound = 10 * isolatedLeaderTimeout
	// cutDuration is long enough for the nodes to give up their connections and dial again.
	cutDuration = 15 * isolatedLeaderTimeout
	// pinnedThinkTime is so short that the log never rests for a leader timeout.
	pinnedThinkTime = isolatedLeaderTimeout / 4
)

// NewIsolated is like [New], but configures as many nodes as the cut needs, each in a network
// namespace of its own. Close releases the namespaces.
func NewIsolated(ctx context.Context, program, dir string, cut Cut) (*Cluster, error) {
	network, err := netns.New(ctx, cut.nodes)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, protocol, address string) (conn net.Conn, err error) {
		err = network.Hub.Do(func() (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, protocol, address)
			return err
		})
		return conn, err
	}
	c := &Cluster{Dir: dir, Program: program, network: network,
		http: &http.Client{Transport: &http.Transport{DialContext: dial}}}

	config := fmt.Sprintf("cluster = \"bank\"\nopen = true\nleader_timeout = \"%v\"\ncheckpoint_bytes = %d\n",
		isolatedLeaderTimeout, checkpointBytes)
	for i, namespace := range network.Hosts {
		httpAddress := fmt.Sprintf("%s:%d", netns.Address(i), isolatedHTTPPort)
		n := c.newNode(httpAddress)
		n.namespace = namespace
		c.urls = append(c.urls, n.url)
		config += fmt.Sprintf("\n[nodes.%s]\naddress = \"%s:%d\"\nhttp = %q\n",
			n.Name, netns.Address(i), isolatedPeerPort, httpAddress)
	}

	if err := inOrder(c.createDir, func() error { return c.configure(ctx, config) }); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// RunCut makes a cut in a cluster from [NewIsolated], once with clients at all nodes, and then once
// for each node of a connected majority with a single writer there. Both are needed: the commands
// of other nodes can hide that one node is stuck, and idle nodes may see no reason for an election.
//
// At a node of a connected majority, and at any node after the cut has healed, a write must end
// within six leader timeouts, and a read within ten. RunCut prints the longest waits, and stops the
// nodes afterwards.
func (c *Cluster) RunCut(ctx context.Context, out io.Writer, cut Cut) (err error) {
	defer c.Close()
	if err := c.bootstrap(ctx); err != nil {
		return err
	}
	l, err := c.startLoad(ctx, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.close()) }()

	fmt.Fprintf(out, "The longest wait at each node, in leader timeouts of %v. A write may take %d, and a read %d.\n"+
		"Parentheses mark a node outside every connected majority, which may wait until the cut heals.\n",
		isolatedLeaderTimeout, writeBound/isolatedLeaderTimeout, readBound/isolatedLeaderTimeout)
	var late []error
	for _, r := range cut.rounds() {
		if err := r.run(ctx, l); err != nil {
			return errors.Join(append(late, fmt.Errorf("%s: %w", r.name, err))...)
		}
		fmt.Fprintf(out, "   %-22s %s\n", r.name+":", r.summary(false))
		if reads := r.summary(true); reads != "" {
			fmt.Fprintf(out, "   %-22s %s\n", "  their reads:", reads)
		}
		late = append(late, r.check())
	}
	return errors.Join(append(late, c.finish(ctx, l))...)
}

// A round makes a cut once, and heals it.
type round struct {
	name    string
	cut     Cut
	clients []*pinnedClient

	cutAt, healedAt time.Time
}

// A pinnedClient stays with one node, however long that takes to respond.
type pinnedClient struct {
	id    int // unique among all rounds
	node  int
	reads bool // it sends linearizable reads, which bypass the log, instead of commands
	calls []interval
}

type interval struct{ start, end time.Time }

func (c Cut) rounds() []*round {
	id := 0
	newClient := func(node int, reads bool) *pinnedClient {
		id++
		return &pinnedClient{id: id, node: node, reads: reads}
	}

	everywhere := &round{name: "clients at all nodes", cut: c}
	for node := range c.nodes {
		everywhere.clients = append(everywhere.clients, newClient(node, false), newClient(node, true))
	}
	rounds := []*round{everywhere}
	for _, node := range c.connected() {
		writer := newClient(node, false)
		rounds = append(rounds, &round{name: "one writer at " + nodeName(node), cut: c,
			clients: []*pinnedClient{writer}})
	}
	return rounds
}

// run returns when the cut has healed and the last call has ended.
func (r *round) run(ctx context.Context, l *load) error {
	if err := l.cluster.makeFirstNodeLead(ctx); err != nil {
		return err
	}

	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	stop := make(chan struct{})
	var clients sync.WaitGroup
	for _, client := range r.clients {
		clients.Go(func() {
			if err := client.run(ctx, l, stop); err != nil {
				fail(fmt.Errorf("client at %s: %w", nodeName(client.node), err))
			}
		})
	}

	if err := r.cutAndHeal(ctx, l); err != nil {
		fail(err)
	}
	close(stop)
	clients.Wait()
	return context.Cause(ctx)
}

// makeFirstNodeLead waits until all nodes have caught up and follow N1.
func (c *Cluster) makeFirstNodeLead(ctx context.Context) error {
	if _, err := c.Command(ctx, "lead", "--timeout", waitTimeout.String(), c.Nodes[n1].Name); err != nil {
		return fmt.Errorf("cluster lead: %w", err)
	}
	return c.await(ctx, "all nodes to follow N1", func(all []*member.Status) bool {
		followsOther := func(s *member.Status) bool { return s.Leader != all[n1].Leader }
		return converged(all) && all[n1].Leads && !slices.ContainsFunc(all, followsOther)
	})
}

func (r *round) cutAndHeal(ctx context.Context, l *load) error {
	network, leader := l.cluster.network, l.cluster.Nodes[n1]
	if err := l.awaitResponses(ctx, 3*len(r.clients)); err != nil {
		return err
	}

	if err := network.SetDrops(ctx, r.cut.drops); err != nil {
		return err
	}
	r.cutAt = time.Now()
	l.note(leader, linear.NotePartition, r.cut.Description)
	if err := l.cluster.keepRunning(ctx, cutDuration); err != nil {
		return err
	}
	dropped, err := network.Dropped(ctx)
	if err != nil {
		return err
	}
	if dropped == 0 {
		return errors.New("the cut dropped no packet, so it tested nothing")
	}

	if err := network.SetDrops(ctx, nil); err != nil {
		return err
	}
	r.healedAt = time.Now()
	l.note(leader, linear.NoteHeal, "all links work")
	return l.cluster.keepRunning(ctx, 2*isolatedLeaderTimeout)
}

// keepRunning waits for some time, and returns an error if a node has exited by then.
func (c *Cluster) keepRunning(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
	}
	var exits []error
	for _, n := range c.Nodes {
		exits = append(exits, n.checkRunning())
	}
	return errors.Join(exits...)
}

// run makes one call after another until stop is closed.
func (p *pinnedClient) run(ctx context.Context, l *load, stop <-chan struct{}) error {
	client := &httpapi.Client{Endpoints: []string{l.cluster.Nodes[p.node].url}, HTTP: l.cluster.http}
	for seq := uint64(1); ; seq++ {
		send, input := client.Execute, l.nextWrite(p.id)
		if p.reads {
			send, input = client.Read, bank.GetBalance(account(int(seq)))
		}
		start := time.Now()
		if err := l.call(ctx, send, uint64(p.id), seq, input); err != nil {
			return err
		}
		p.calls = append(p.calls, interval{start, time.Now()})

		select {
		case <-stop:
			return nil
		case <-time.After(pinnedThinkTime):
		}
	}
}

// bound returns how long a call may wait at a node of a connected majority.
func (p *pinnedClient) bound() time.Duration {
	if p.reads {
		return readBound
	}
	return writeBound
}

// longestWaits returns the longest time that one of the client's calls waited during the cut, and
// after it.
func (r *round) longestWaits(client *pinnedClient) (during, after time.Duration) {
	for _, call := range client.calls {
		during = max(during, call.overlap(interval{r.cutAt, r.healedAt}))
		after = max(after, call.overlap(interval{r.healedAt, call.end}))
	}
	return during, after
}

// overlap returns the time that two intervals have in common.
func (a interval) overlap(b interval) time.Duration {
	// The earlier end minus the later start is the least of the four differences.
	return max(0, min(a.end.Sub(a.start), a.end.Sub(b.start), b.end.Sub(a.start), b.end.Sub(b.start)))
}

// check returns an error for each wait that exceeds its bound.
func (r *round) check() error {
	var late []error
	for _, client := range r.clients {
		kind := "write"
		if client.reads {
			kind = "read"
		}
		report := func(wait time.Duration, when string) {
			late = append(late, fmt.Errorf("%s: a %s at %s waited for %.1f s %s, want at most %v",
				r.name, kind, nodeName(client.node), wait.Seconds(), when, client.bound()))
		}

		during, after := r.longestWaits(client)
		if during > client.bound() && slices.Contains(r.cut.connected(), client.node) {
			report(during, "in a majority whose links all work")
		}
		if after > client.bound() {
			report(after, "after the cut had healed")
		}
	}
	return errors.Join(late...)
}

// summary describes the waits of the readers or the writers, as in "N1 (15.0), N2 1.2, N3 1.1;
// after healing 0.4". It is empty if there are no such clients.
func (r *round) summary(reads bool) string {
	inTimeouts := func(d time.Duration) float64 { return d.Seconds() / isolatedLeaderTimeout.Seconds() }
	var nodes []string
	var longestAfter time.Duration
	for _, client := range r.clients {
		if client.reads != reads {
			continue
		}
		during, after := r.longestWaits(client)
		wait := fmt.Sprintf("%.1f", inTimeouts(during))
		if !slices.Contains(r.cut.connected(), client.node) {
			wait = "(" + wait + ")"
		}
		nodes = append(nodes, nodeName(client.node)+" "+wait)
		longestAfter = max(longestAfter, after)
	}
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf("%s; after healing %.1f", strings.Join(nodes, ", "), inTimeouts(longestAfter))
}
