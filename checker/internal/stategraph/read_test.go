package stategraph

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
)

// A readSearch searches a model of MCReads.tla. With each state it tracks that module's history
// variables: the highest slot that any node has reached, and its value when each node's read began.
type readSearch struct {
	c      *model.Config
	w      *worker
	only   map[string][]model.Address // the nodes that take an action, if not all do
	result Result
	stale  bool // a read missed a completed write
}

type readState struct {
	state   code
	reached int
	began   []int
}

func (l *readState) key() string {
	return string(key(append(slices.Clone(l.state), uint32(l.reached)))) + string(key(numbersOf(l.began)))
}

func numbersOf(list []int) (numbers []uint32) {
	for _, n := range list {
		numbers = append(numbers, uint32(n))
	}
	return numbers
}

// newReadSearch reads a configuration of MCReads.tla, and handles what that module adds to MC.tla.
func newReadSearch(t *testing.T, cfg string) (*readSearch, []*model.Cell) {
	dir, modules := t.TempDir(), ""
	for _, name := range []string{"MultiPaxos.tla", "MC.tla", "MCReads.tla"} {
		text, err := os.ReadFile(filepath.Join(spec, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o644))
		modules += string(text) + "\n"
	}
	text, err := os.ReadFile(filepath.Join(spec, cfg))
	require.NoError(t, err)
	constant := func(name string) string {
		m := regexp.MustCompile(`(?m)^ *` + name + ` (?:=|<-) (\w+)`).FindStringSubmatch(string(text))
		require.NotNil(t, m, name)
		return m[1]
	}
	leads, arrived, at := constant("Leads"), constant("Arrived"), constant("At")
	added := regexp.MustCompile(`(?m)^ *(Leads|Arrived|At|FirstStart) .*\n|^PROPERTY.*\n`)
	plain := added.ReplaceAllString(string(text), "")
	led := strings.Contains(plain, "INIT LedInit")
	plain = strings.NewReplacer("INIT LookInit", "INIT ProposedInit", "INIT LookMembersInit", "INIT MembersInit",
		"INIT LedInit", "INIT Init").Replace(plain)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "M.cfg"), []byte(plain), 0o644))
	c, err := ReadConfig(filepath.Join(dir, "MCReads.tla"), filepath.Join(dir, "M.cfg"))
	require.NoError(t, err)
	s := &readSearch{c: c, w: newWorker(c, newInterner()), only: map[string][]model.Address{}}
	if strings.Contains(plain, "NEXT LookReplacedNext") {
		for _, m := range regexp.MustCompile(`(\w+)\((\d)\)`).FindAllStringSubmatch(
			modules[strings.Index(modules, "WipeSteps =="):strings.Index(modules, "RECURSIVE Delivered")], -1) {
			n, _ := strconv.Atoi(m[2])
			s.only[m[1]] = append(s.only[m[1]], n)
		}
	}
	if led {
		who, _ := strconv.Atoi(leads)
		return s, ledInit(c, who, arrived, at)
	}
	if strings.Contains(string(text), "FirstStart <- StartsSuperseded") {
		return s, supersededInit(c)
	}
	return s, model.Inits[c.Start](c)
}

// supersededInit is StartsSuperseded: all nodes but N3 know that disk 6 has its vote.
func supersededInit(c *model.Config) (cells []*model.Cell) {
	for i, n := range c.Nodes {
		disk := c.FirstStart(n, c.Nodes, nil).Disk
		disk.Slot = []int{2, 3, 1}[i]
		if n != 3 {
			disk.State.Voters = disk.State.Voters.Put(3, []model.Voter{{Disk: 3}, {Disk: 6, From: 2}})
		}

		acceptor := model.FormattedAcceptor
		c.AcceptorForget(&acceptor, disk.Slot)
		x := c.StartedNode(n, disk, acceptor, false)
		cells = append(cells, &model.Cell{Node: &x})
	}
	return cells
}

// ledInit is LedInit: node who has a proposal for slot 1, and messages of some types have
// arrived at some nodes.
func ledInit(c *model.Config, who model.Address, arrived, at string) []*model.Cell {
	types := map[string][]model.MessageType{"Elected": {model.Prepare, model.Promise},
		"DecidedOnce": {model.Prepare, model.Promise, model.Accept, model.Accepted, model.Decision}}[arrived]
	receivers := map[string][]model.Address{"Everybody": c.Nodes, "TwoAndThree": {2, 3}}[at]
	var nodes []*model.Node
	for _, n := range c.Nodes {
		x := c.FirstStart(n, c.Nodes, nil)
		if n == who {
			c.ReplicaFollow(&x, n)
			c.LeaderHandlePropose(&x, &model.Message{Type: model.Propose, From: n, To: n, Slot: 1,
				Proposal: model.CommandProposal(n, model.Command{ClientID: 1, Seq: 1})})
		}
		nodes = append(nodes, &x)
	}
	var sent []model.Message
	for travels := true; travels; {
		travels = false
		for _, x := range nodes {
			out := x.Out
			x.Out = nil
			for _, m := range out {
				if slices.Contains(types, m.Type) && slices.Contains(receivers, m.To) {
					c.NodeReceive(nodes[m.To-1], &m)
					travels = true
				} else {
					sent = append(sent, m)
				}
			}
		}
	}
	var cells []*model.Cell
	for _, x := range nodes {
		cell := &model.Cell{Node: x}
		for _, m := range sent { // The interner removes duplicates.
			if m.To == x.Self {
				cell.Inbox = append(cell.Inbox, &m)
			}
		}
		cells = append(cells, cell)
	}
	return cells
}

// run visits every state.
func (s *readSearch) run(cells []*model.Cell) {
	first := readState{state: make(code, len(cells)+1), reached: 1}
	for i, cell := range cells {
		first.state[i] = s.w.intern(cell)
		first.reached = max(first.reached, cell.Node.Replica.Slot)
		first.began = append(first.began, 1)
	}
	seen := map[string]bool{first.key(): true}
	s.result.Generated = 1
	for level := []readState{first}; len(level) > 0; s.result.Depth++ {
		var next []readState
		for i := range level {
			s.w.successors(level[i].state, func(n int, m *move, to code) {
				if only := s.only[s.w.actions[m.action].Name]; only != nil && !slices.Contains(only, n+1) {
					return
				}
				s.result.Generated++
				after := s.after(&level[i], n, m, to)
				if k := after.key(); s.w.bounded(to) && !seen[k] {
					seen[k] = true
					next = append(next, after)
				}
			})
		}
		level = next
	}
	s.result.Distinct = int64(len(seen))
}

// after implements LookOn, and records a violation of ReadsSeeAll.
func (s *readSearch) after(from *readState, n int, m *move, to code) readState {
	was, is := &s.w.cacheOf(from.state[n]).cell.Node.Replica, &s.w.cacheOf(to[n]).cell.Node.Replica
	next := readState{slices.Clone(to), max(from.reached, is.Slot), slices.Clone(from.began)}
	if is.Running && (!was.Running || was.Reading != is.Reading) {
		next.began[n] = from.reached
	}
	if was.Running && is.Running && was.Reading != 0 && is.Reading == 0 && !m.crash && from.began[n] > is.Slot {
		s.stale = true
	}
	return next
}

func isSmallReadModel(e tlc.Entry) bool {
	return e.Module == "MCReads.tla" && e.Expect == tlc.ExpectPass && e.Distinct <= 10_000
}

// In the small models of MCReads.tla no read is stale, and the state counts equal TLC's.
func TestReadsAreNeverStale(t *testing.T) {
	entries, err := tlc.ReadModels(filepath.Join(spec, tlc.ModelsFile))
	require.NoError(t, err)
	searched := 0
	for _, e := range entries {
		if !isSmallReadModel(e) {
			continue
		}
		s, cells := newReadSearch(t, e.Cfg)
		s.run(cells)
		require.False(t, s.stale, e.Name)
		if !e.Approximate && !e.Unverified {
			require.Equal(t, Result{Distinct: e.Distinct, Generated: e.Generated, Depth: e.Depth}, s.result, e.Name)
		}
		searched++
	}
	require.Greater(t, searched, 1)
}
