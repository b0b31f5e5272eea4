package apply

import (
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

// A history is a log, with the states of a node that applies it without an Applier.
type history struct {
	node      *base.Node
	decisions map[paxos.Slot]paxos.Decision
	states    map[paxos.Slot]paxos.State // before each slot
	ledgers   map[paxos.Slot]string      // the application's part of those
}

func configOf(newMachine func() paxos.StateMachine) *paxos.Config {
	return &paxos.Config{Members: membertest.ThreeMembers.List(), Sessions: 2,
		NewMachine: func() paxos.StateMachine { return batch.New(newMachine()) }}
}

// newHistory has a slot for each input, from slot 1 on.
func newHistory(t *testing.T, inputs ...string) *history {
	initial, d := batch.New(membertest.NewLedger()), membertest.Steps(membertest.Node()).Durable()
	initial.Apply(batch.Encode([]batch.Command{{}})) // opens session 1
	d.State.Machine = initial.Snapshot()
	h := &history{(*base.Node)(paxos.NewNode(configOf(membertest.NewLedger), 1, d, false, &paxos.Out{})),
		map[paxos.Slot]paxos.Decision{}, map[paxos.Slot]paxos.State{1: d.State}, map[paxos.Slot]string{}}
	for _, input := range inputs {
		h.decide(t, h.batchOf(7, input))
	}
	return h
}

func (h *history) end() paxos.Slot { return h.node.Replica.Slot }

func (h *history) batchOf(client paxos.ClientID, input string, entries ...batch.Command) paxos.Proposal {
	seq := uint64(h.end())
	commands := append(entries, batch.Command{Session: 1, Seq: seq, Low: seq, Input: input})
	return paxos.Proposal{Caller: 2, ClientID: client, Seq: seq, Input: batch.Encode(commands)}
}

func (h *history) decide(t *testing.T, p paxos.Proposal) {
	r := h.node.Replica
	h.decisions[r.Slot] = paxos.Decision{Slot: r.Slot, Proposal: p}
	membertest.Deliver(t, h.node, 2, h.decisions[r.Slot])
	h.states[r.Slot] = paxos.State{Machine: r.Machine.Snapshot(), Sessions: slices.Clone(r.Sessions),
		Voters: slices.Clone(r.Voters)}
	h.ledgers[r.Slot] = r.Machine.(*batch.Machine).Inner().Snapshot()
}

func (h *history) welcome(slot paxos.Slot) paxos.Welcome {
	return paxos.Welcome{Slot: slot, State: h.states[slot]}
}

// logBelow returns a disk with the initial state and the decisions below a slot.
func (h *history) logBelow(end paxos.Slot) paxos.Durable {
	d := paxos.Durable{Disk: 1, Slot: 1, First: 1, Decided: end, State: h.states[1]}
	for slot := paxos.Slot(1); slot < end; slot++ {
		d.Accepted.Put(slot, paxos.Vote{Proposal: h.decisions[slot].Proposal})
	}
	return d
}

// A follower drives an Applier and a node as a member does. Its state machines check the guarantees
// of the package.
type follower struct {
	t       *testing.T
	kind    string
	history *history
	env     *base.Env
	log     strings.Builder
	config  *paxos.Config
	applier *Applier
	node    *base.Node
	ready   Readers

	apps       []*app
	isStepping bool
	calls      map[string]int    // by method
	hooks      map[string]func() // run at the start of a method
	closeErr   error             // of instances and views

	dir             string
	stores          *store.Set
	commits         map[string]commitRecord // by directory
	checkpointBytes int
}

type commitRecord struct{ mark, ledger string }

var machineKinds = []string{"plain", "forker", "viewer", "store"}

func newFollower(t *testing.T, kind string, h *history) *follower {
	f := &follower{t: t, kind: kind, history: h, env: membertest.Env(), calls: map[string]int{},
		hooks: map[string]func(){}, commits: map[string]commitRecord{}, checkpointBytes: 1 << 30}
	f.env.Log = slog.New(slog.NewTextHandler(&f.log, nil))
	if kind == "store" {
		f.dir = t.TempDir()
		t.Cleanup(func() { require.NoError(t, f.stores.Close()) })
	}
	return f
}

// startFollower returns a follower in the initial state of a history with the given inputs.
func startFollower(t *testing.T, kind string, inputs ...string) *follower {
	f := newFollower(t, kind, newHistory(t, inputs...))
	f.start(f.history.logBelow(1))
	return f
}

func (f *follower) clock() time.Time     { return f.env.Now }
func (f *follower) pass(d time.Duration) { f.env.Now = f.env.Now.Add(d) }
func (f *follower) app() *app            { return f.apps[len(f.apps)-1] }

func (f *follower) newApp() *app {
	f.apps = append(f.apps, &app{f: f})
	return f.app()
}

func (f *follower) open(d paxos.Durable) (err error) {
	if f.kind == "store" {
		require.NoError(f.t, f.stores.Close())
		f.stores = store.NewSet(countedDirs{storedirs.In(f.dir), f.calls}, func(dir string) (store.Store, error) {
			s := storeApp{viewerApp{f.newApp()}, dir}
			return s, s.ledger.Restore(f.commits[dir].ledger)
		})
		require.NoError(f.t, f.stores.Open(&d))
	}
	f.config = configOf(func() paxos.StateMachine {
		switch f.kind {
		case "forker":
			return forkerApp{f.newApp()}
		case "viewer":
			return viewerApp{f.newApp()}
		case "store":
			return f.stores.NewMachine()
		case "echo":
			return echoApp{f.newApp()}
		case "no reader":
			return struct{ paxos.StateMachine }{f.newApp()}
		}
		return f.newApp()
	})
	f.config.CheckpointBytes = f.checkpointBytes
	f.applier, err = Open(f.env, f.config, d, f.clock)
	return err
}

// start returns the control entries of the replay.
func (f *follower) start(d paxos.Durable) []string {
	require.NoError(f.t, f.open(d))
	if c := f.applier.PendingCheckpoint(); c != nil {
		d.Apply(*c)
	}
	f.node = (*base.Node)(paxos.NewNode(f.config, 1, d, false, &paxos.Out{}))
	return f.applier.TakeRecovered()
}

func (f *follower) close() {
	require.NoError(f.t, f.applier.Close())
	for i, a := range f.apps {
		require.True(f.t, a.isClosed, "instance %d of %d", i, len(f.apps))
	}
}

func (f *follower) step(from paxos.NodeID, m paxos.Message) {
	f.isStepping = true
	membertest.Deliver(f.t, f.node, from, m)
	f.isStepping = false
}

func (f *follower) receive(m paxos.Message) {
	if !f.applier.Withholds(f.node.Replica, 2, m) {
		f.step(2, m)
	}
}

func (f *follower) receiveAll() {
	for slot := paxos.Slot(1); slot < f.history.end(); slot++ {
		f.receive(f.history.decisions[slot])
	}
}

func (f *follower) query(inputs ...string) {
	for _, input := range inputs {
		f.ready.Queries = append(f.ready.Queries, &call.Call{Command: batch.Command{Input: input}})
	}
}

func (f *follower) backUp(done func(Backup)) {
	f.ready.Backups = append(f.ready.Backups, &BackupRequest{Done: func(b Backup, err error) {
		require.NoError(f.t, err)
		done(b)
	}})
}

func (f *follower) startJob(checksums bool) *Job {
	f.applier.ReleaseGapped(f.node.Replica, f.step)
	j := f.applier.PlanJob(f.node.Replica, func() (ready Readers) {
		ready, f.ready = f.ready, Readers{}
		return ready
	})
	if j != nil {
		f.applier.StartJob(j, checksums)
	}
	return j
}

func (f *follower) finishJob(j *Job) (Result, error) {
	defer f.applier.Recycle(j)
	j.Run(f.clock)
	result := j.Result()
	result.Responses, result.Entries = slices.Clone(result.Responses), slices.Clone(result.Entries)
	return result, f.applier.FinishJob(f.node, j, f.step)
}

// runJobs runs jobs until none is left.
func (f *follower) runJobs() (results []Result) {
	for j := f.startJob(true); j != nil; j = f.startJob(true) {
		result, err := f.finishJob(j)
		require.NoError(f.t, err)
		results = append(results, result)
		require.Less(f.t, len(results), 5000)
	}
	return results
}

func (f *follower) read(v *View) string {
	text, err := batch.Text(v.WriteSnapshot)
	require.NoError(f.t, err)
	return text
}

// An app is a state machine that cannot be frozen.
type app struct {
	f        *follower
	ledger   membertest.Ledger
	views    int
	isClosed bool
}

func (a *app) enter(method string) {
	if a.isClosed || a != a.f.app() || a.f.isStepping {
		a.f.t.Fatalf("%s is called in a step of the node, or on a closed or replaced instance", method)
	}
	a.f.calls[method]++
	if hook := a.f.hooks[method]; hook != nil {
		hook()
	}
}

func (a *app) Apply(input string) string     { a.enter("Apply"); return a.ledger.Apply(input) }
func (a *app) Read(query string) string      { a.enter("Read"); return a.ledger.Read(query) }
func (a *app) Snapshot() string              { a.enter("Snapshot"); return a.ledger.Snapshot() }
func (a *app) Restore(snapshot string) error { a.enter("Restore"); return a.ledger.Restore(snapshot) }

func (a *app) Close() error {
	require.False(a.f.t, a.isClosed, "closed twice")
	require.Zero(a.f.t, a.views, "closed before its views")
	a.isClosed = true
	return a.f.closeErr
}

type echoApp struct{ *app }

func (echoApp) Read(query string) string { return query }

type forkerApp struct{ *app }

func (a forkerApp) Fork() func() string {
	a.enter("Fork")
	text := a.ledger.Snapshot()
	return func() string { return text }
}

type viewerApp struct{ *app }

func (a viewerApp) RestoreFrom(r io.Reader) error { return batch.RestoreFrom(a.app, r) }

func (a viewerApp) View() (batch.View, error) {
	a.enter("View")
	a.views++
	return appView{a.app, a.ledger.Snapshot()}, nil
}

type appView struct {
	of   *app
	text string
}

func (v appView) WriteSnapshot(w io.Writer) error { return batch.WriteText(w, v.text) }
func (v appView) Close() error                    { v.of.views--; return v.of.f.closeErr }

type storeApp struct {
	viewerApp
	dir string
}

func (s storeApp) Mark() (string, error) { return s.f.commits[s.dir].mark, nil }

func (s storeApp) View() (batch.View, error) {
	require.Equal(s.f.t, s.f.commits[s.dir].ledger, s.ledger.Snapshot(), "a view of an uncommitted state")
	return s.viewerApp.View()
}

func (s storeApp) Commit(text string) error {
	s.enter("Commit")
	mark, err := store.DecodeMark(text)
	require.Equal(s.f.t, s.f.history.ledgers[mark.Slot], s.ledger.Snapshot(), "the mark is of another slot")
	s.f.commits[s.dir] = commitRecord{text, s.ledger.Snapshot()}
	return err
}

// countedDirs counts removals, and saves the time of fsync.
type countedDirs struct {
	store.Dirs
	calls map[string]int
}

func (countedDirs) Sync(uint64) error            { return nil }
func (d countedDirs) Remove(number uint64) error { d.calls["Remove"]++; return d.Dirs.Remove(number) }
