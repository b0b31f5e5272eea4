package named

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/fence"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/memnet"
)

// counters is a state machine whose commands are the names to count.
type counters struct {
	mu     sync.Mutex
	counts map[string]int
}

func newCounters() paxos.StateMachine { return &counters{counts: map[string]int{}} }

func (c *counters) Apply(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[name]++
	return strconv.Itoa(c.counts[name])
}

func (c *counters) Snapshot() string { return layer.JSON(c.counts) }

func (c *counters) Restore(snapshot string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts = map[string]int{}
	return json.Unmarshal([]byte(snapshot), &c.counts)
}

type invoker interface {
	Invoke(context.Context, string) (string, error)
}

func increment(t *testing.T, at invoker, name string) int {
	t.Helper()
	output, err := at.Invoke(t.Context(), name)
	require.NoError(t, err)
	count, err := strconv.Atoi(output)
	require.NoError(t, err)
	return count
}

// A world is real members that join by name, in virtual time. A seed draws the steps and the
// faults, but Go schedules the goroutines, so two runs may differ. The oracle keeps its own record,
// from the IDs that nodes get, the results of removals, and the votes.
type world struct {
	t       *testing.T
	rand    *rand.Rand
	network *memnet.Network
	dir     string
	hosts   []*host
	voters  []*host
	removed []*host

	machine func() paxos.StateMachine
	barred  []paxos.NodeID
	restore string // the state of the next cluster
	peerTLS func(paxos.NodeID) (*transport.Files, error)

	mu     sync.Mutex
	owners map[paxos.NodeID]string // from a grant until a removal reports that the ID is free
	late   []string                // requests that have yet to arrive
	events map[string]int
}

type host struct {
	name, ip, dir string
	learner       bool
	identity      identity
	node          atomic.Pointer[Node]
}

func (h *host) stop() {
	if n := h.node.Load(); n != nil {
		n.Close()
	}
}

// inWorld runs f with three voters.
func inWorld(t *testing.T, seed int, events map[string]int, f func(*world)) {
	inEmptyWorld(t, seed, events, func(w *world) {
		w.create("")
		f(w)
	})
}

// create replaces the cluster with one of three new voters.
func (w *world) create(state string) {
	w.stopAll()
	w.voters, w.restore = nil, state
	clear(w.owners)
	for range 3 {
		w.join(w.newHost())
	}
}

func (w *world) stopAll() {
	for _, h := range w.hosts {
		h.stop()
	}
}

func inEmptyWorld(t *testing.T, seed int, events map[string]int, f func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 0)), network: memnet.New(), dir: t.TempDir(),
			owners: map[paxos.NodeID]string{}, events: events, machine: newCounters}
		w.network.SetLatency(time.Millisecond)
		defer w.stopAll()
		f(w)
	})
}

func (w *world) count(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events[event]++
}

func (w *world) ctx() context.Context {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	w.t.Cleanup(cancel)
	return ctx
}

func (w *world) newHost() *host {
	i := len(w.hosts) + 1
	h := &host{name: fmt.Sprint("node-", i), ip: fmt.Sprint("127.0.0.", i), dir: fmt.Sprint(w.dir, "/", i)}
	w.hosts = append(w.hosts, h)
	return h
}

func (w *world) voter() *host { return w.voters[w.rand.IntN(len(w.voters))] }

func (w *world) take(list *[]*host) *host {
	i := w.rand.IntN(len(*list))
	h := (*list)[i]
	*list = slices.Delete(*list, i, i+1)
	return h
}

// moment returns a time within or soon after a join or a removal, most often an early one.
func moment(r *rand.Rand) time.Duration { return time.Duration(r.Int64N(4e6 << r.IntN(8))) }

func (w *world) options(h *host) member.Options {
	o := member.Options{Cluster: "test", Dir: h.dir, Machine: fence.Wrap(w.machine), Learner: h.learner,
		Removed: w.barred, Log: slog.New(slog.DiscardHandler)}
	if len(w.voters) == 0 {
		o.Bootstrap, o.Restore = true, w.restore
	}
	return o
}

func (w *world) start(h *host) error {
	o := w.options(h)
	listener, err := w.network.Listen(h.ip + ":1")
	if err != nil {
		return err
	}
	o.Transport.Listener, o.Transport.Dial = listener, w.network.Dialer(h.ip)
	n, err := Start(w.t.Context(), o, Config{Name: h.name, Address: h.ip + ":1", PeerTLS: w.peerTLS})
	if err == nil {
		h.node.Store(n)
	}
	return err
}

func (w *world) restart(h *host) {
	h.stop()
	id, err := identify(w.ctx(), w.options(h), Config{Name: h.name})
	require.NoError(w.t, err)
	require.Equal(w.t, h.identity, id)
	require.NoError(w.t, w.start(h))
}

type roundTripper func(body string) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	return f(string(body))
}

func (h *host) serve(body string) (*http.Response, error) {
	response := httptest.NewRecorder()
	h.node.Load().ServeJoin(response, httptest.NewRequest(http.MethodPost, "/join", strings.NewReader(body)))
	return response.Result(), nil
}

// identify gets a host its ID, and judges that.
func (w *world) identify(ctx context.Context, h *host, transport roundTripper) (err error) {
	c := Config{Name: h.name, JoinURL: "http://127.0.0.1/join", Client: &http.Client{Transport: transport}}
	h.identity, err = identify(ctx, w.options(h), c)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, owner := range w.owners {
		if (id == h.identity.ID) != (owner == h.name) {
			return fmt.Errorf("%s gets %v, but %s has %v", h.name, h.identity.ID, owner, id)
		}
	}
	w.owners[h.identity.ID] = h.name
	return nil
}

func (w *world) join(h *host) {
	require.NoError(w.t, w.identify(w.ctx(), h, func(body string) (*http.Response, error) {
		if len(w.voters) == 0 {
			return nil, syscall.ECONNREFUSED
		}
		return w.voter().serve(body)
	}))
	require.NoError(w.t, w.start(h))
	w.voters = append(w.voters, h)
	w.check()
}

// remove removes a host that is no longer in w.voters.
func (w *world) remove(h *host) (freed bool) {
	if w.rand.IntN(2) == 0 {
		h.stop() // It never learns of its removal.
	}
	at := w.voter()
	if w.rand.IntN(3) == 0 {
		w.count("crash during a removal")
		go at.node.Load().RemoveName(w.ctx(), h.name)
		time.Sleep(moment(w.rand))
		w.restart(at)
		require.NoError(w.t, at.node.Load().AwaitVote(w.ctx()))
	}
	freed, err := at.node.Load().RemoveName(w.ctx(), h.name)
	require.NoError(w.t, err)
	if freed {
		delete(w.owners, h.identity.ID)
	}
	w.count(fmt.Sprint("removal, freed=", freed))
	h.stop()
	w.removed = append(w.removed, h)
	return freed
}

// check requires that exactly the directories of w.voters have the votes, under their own names.
func (w *world) check() {
	want, got := map[paxos.NodeID]paxos.DiskID{}, map[paxos.NodeID]paxos.DiskID{}
	for _, h := range w.voters {
		require.NoError(w.t, h.node.Load().AwaitVote(w.ctx()))
		want[h.identity.ID] = h.node.Load().Status().Disk
	}
	n := w.voter().node.Load()
	names, err := n.Names(w.ctx())
	require.NoError(w.t, err)
	require.Subset(w.t, names, w.owners)
	for _, v := range n.Status().Voters {
		got[v.Address] = v.Disk
	}
	require.Equal(w.t, want, got)
	require.Len(w.t, got, len(w.voters))
}
