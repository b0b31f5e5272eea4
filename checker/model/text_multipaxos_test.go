package model

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"multipaxos/internal/testutil/testenv"
)

func TestTextOfMultiPaxosEqualsCopy(t *testing.T) {
	testenv.NeedTLC(t)
	requireEqualText(t, multiPaxosCopies()...)
}

func multiPaxosCopies() []moduleCopy[cluster] {
	return []moduleCopy[cluster]{multiPaxosCopy(allChoices), multiPaxosCopy(noChoices), multiPaxosCopy(fixedRoutes)}
}

// Each feature is on in one of these, and off in another. The sets of nodes differ from each other,
// so that the text cannot use one for another.
var (
	allChoices = Config{Nodes: []Address{1, 2, 3}, FirstMembers: []Address{1, 2}, Founder: 2,
		Callers: []Address{1, 3}, Candidates: []Address{1}, Removable: []Address{2, 3}, Learners: []Address{3},
		Follow: true, Heartbeats: true, AnyPeer: true, DisksReturn: true, EitherRestart: true,
		Alpha: 2, CheckpointEvery: 1, Window: 1, Windows: []int{0, 2}, MaxSessions: 1, MaxCrashes: 4, MaxDisks: 3}
	noChoices = Config{Nodes: []Address{1, 2, 3}, FirstMembers: []Address{1, 2, 3},
		Callers: []Address{2}, Candidates: []Address{1, 3}, Removable: []Address{1},
		Alpha: 1, CheckpointEvery: 2, Window: 1, MaxSessions: 2, MaxCrashes: 2, MaxDisks: 2}
	fixedRoutes = Config{Nodes: []Address{1, 2}, FirstMembers: []Address{1, 2},
		Callers: []Address{1}, Candidates: []Address{2}, Follow: true, Heartbeats: true, EitherRestart: true,
		Alpha: 3, CheckpointEvery: 3, MaxSessions: 2, MaxCrashes: 1, MaxDisks: 1}
)

var batchSizes = set[int]{1, 3}

// A cluster is a State in the form of the specification's variables.
type cluster struct {
	Acceptor   perNode[Acceptor]
	Replica    perNode[Replica]
	Leader     perNode[Leader]
	Scout      perNode[Scout]
	Commanders perNode[Table[Commander]]
	Requester  perNode[set[Command]]
	Bootstrap  perNode[Bootstrap]
	Seed       perNode[Seed]
	Disk       perNode[Disk]
	Shelved    perNode[Table[ShelvedDisk]]
	Msgs       set[Message]
	Answers    set[Answer]
	Crashes    int
}

func clusterOf(cells []*Cell) cluster {
	n := len(cells)
	s := cluster{make([]Acceptor, n), make([]Replica, n), make([]Leader, n), make([]Scout, n),
		make([]Table[Commander], n), make([]set[Command], n), make([]Bootstrap, n), make([]Seed, n), make([]Disk, n),
		make([]Table[ShelvedDisk], n), nil, nil, 0}
	for _, at := range cells {
		s = s.become(at.Node, false)
		for _, m := range at.Inbox {
			s.Msgs = append(s.Msgs, *m)
		}
	}
	return s
}

func (s cluster) node(n Address) Node {
	i := n - 1
	return Node{Self: n, Acceptor: s.Acceptor[i], Replica: s.Replica[i], Leader: s.Leader[i], Scout: s.Scout[i],
		Commanders: s.Commanders[i], Requester: s.Requester[i], Bootstrap: s.Bootstrap[i], Seed: s.Seed[i],
		Disk: s.Disk[i], Shelved: s.Shelved[i]}
}

func (s cluster) become(x *Node, crash bool) cluster {
	if crash {
		s.Crashes++
	}
	n := x.Self
	return cluster{s.Acceptor.put(n, x.Acceptor), s.Replica.put(n, x.Replica), s.Leader.put(n, x.Leader),
		s.Scout.put(n, x.Scout), s.Commanders.put(n, x.Commanders), s.Requester.put(n, x.Requester),
		s.Bootstrap.put(n, x.Bootstrap), s.Seed.put(n, x.Seed), s.Disk.put(n, x.Disk), s.Shelved.put(n, x.Shelved),
		append(slices.Clip(s.Msgs), x.Out...), union(s.Answers, x.Answers...), s.Crashes}
}

func (s cluster) hasAsked(n Address, number int) bool {
	return slices.ContainsFunc(s.Msgs, func(m Message) bool {
		return m.Type == Ask && m.From == n && m.Number == number
	})
}

func multiPaxosCopy(config Config) moduleCopy[cluster] {
	c := &config
	c.Commands, c.Reads = []Command{{1, 1}, {1, 2}, {2, 1}, {2, 2}}, []int{1, 2}
	sent := set[Message]{{Type: Propose, From: 1, To: 2, Slot: 1}}
	m := moduleCopy[cluster]{module: "MultiPaxos", vars: "vars", constants: c.constants(),
		definitions: "SomeCommands == " + tla(set[Command](c.Commands)),
		initial: map[string][]cluster{
			"Init":                                  {clusterOf(c.Init())},
			"InitWith({1}, {2}, " + tla(sent) + ")": {clusterOf(c.initWith([]Address{1}, []Address{2}, sent))},
		},
		samples: c.samples(), steps: c.steps, judge: (&clusterJudge{config: c}).judge}
	for _, a := range Actions {
		for _, n := range c.Nodes {
			m.actions = append(m.actions, fmt.Sprintf("%s(%d)", a.Name, n))
		}
	}
	m.actions = append(m.actions, "Next")
	for _, i := range Invariants {
		m.invariants = append(m.invariants, i.Name)
	}
	for _, i := range StepInvariants {
		m.StepInvariants = append(m.StepInvariants, i.Name)
	}

	if c.MaxDisks == 1 {
		return m // fixedRoutes has no kind of state of its own
	}
	m.quota = func(property string) int {
		switch {
		case strings.HasPrefix(property, "No"): // These negate events, and guard nothing.
			return 0
		case property == "TypeOK" && !c.AnyPeer: // It has the most kinds, and allChoices has them all.
			return 0
		}
		return 1
	}
	// A crash excuses some steps, and not others.
	m.vary = func(after cluster, violated []string) (cluster, bool) {
		after.Crashes++
		return after, after.Crashes <= c.MaxCrashes && len(without(violated, m.invariants)) > 0
	}
	return m
}

// constants returns c as a part of a TLC configuration.
func (c *Config) constants() string {
	type numbers = set[int]
	values := map[string]any{"Nodes": numbers(c.Nodes), "FirstMembers": numbers(c.FirstMembers),
		"Callers": numbers(c.Callers), "Candidates": numbers(c.Candidates), "Removable": numbers(c.Removable),
		"Reads": numbers(c.Reads), "BatchSizes": batchSizes, "Founder": c.Founder, "Follow": c.Follow,
		"Heartbeats": c.Heartbeats, "AnyPeer": c.AnyPeer, "DisksReturn": c.DisksReturn, "Alpha": c.Alpha,
		"CheckpointEvery": c.CheckpointEvery, "Window": c.Window, "MaxSessions": c.MaxSessions,
		"MaxCrashes": c.MaxCrashes, "MaxDisks": c.MaxDisks}
	if c.Learners != nil {
		values["Learners"], values["Windows"] = numbers(c.Learners), numbers(c.Windows)
	}
	settings := []string{"None = None", "Commands <- SomeCommands"}
	for name, value := range values {
		settings = append(settings, name+" = "+tla(value))
	}
	return strings.Join(sorted(settings), " ")
}

func (c *Config) cell(s cluster, n Address) *Cell {
	at := &Cell{Node: new(s.node(n))}
	for i := range s.Msgs {
		if c.Reaches(&s.Msgs[i], n) {
			at.Inbox = append(at.Inbox, &s.Msgs[i])
		}
	}
	return at
}

// enabledMoves yields the steps of an action at a cell of s.
func (c *Config) enabledMoves(s *cluster, at *Cell, a Action, yield func(Move)) {
	if a.Crash && s.Crashes >= c.MaxCrashes {
		return
	}
	for _, c.Batch = range batchSizes {
		a.Moves(c, at, func(m Move) {
			if m.Number == 0 || s.hasAsked(at.Node.Self, m.Number) == (a.Name == "ResumeRead") {
				yield(m)
			}
		})
		if !strings.HasPrefix(a.Name, "Receive") {
			return
		}
	}
}

func (c *Config) steps(s cluster) map[string][]cluster {
	steps := map[string][]cluster{}
	for _, n := range c.Nodes {
		at := c.cell(s, n)
		for _, a := range Actions {
			name := fmt.Sprintf("%s(%d)", a.Name, n)
			c.enabledMoves(&s, at, a, func(m Move) { steps[name] = append(steps[name], s.become(&m.After, a.Crash)) })
			steps["Next"] = append(steps["Next"], steps[name]...)
		}
	}
	return steps
}

// samples returns states of random walks. Their networks lose messages, which keeps them small.
func (c *Config) samples() []sample[cluster] {
	const walks, length, maxMessages = 30, 300, 9
	r, open := newRand(), *c
	open.AnyPeer = true // A choice that c forbids is a feature too.
	var all []sample[cluster]
	for range walks {
		// With all timers and faults at once, a walk would seldom decide anything.
		actions := slices.DeleteFunc(slices.Clone(Actions), func(a Action) bool {
			return strings.HasPrefix(a.Name, "Receive") || r.IntN(4) == 0
		})
		s := clusterOf(c.Init())
		if last := len(c.Nodes) - 1; len(c.FirstMembers) == 3 && r.IntN(3) == 0 {
			s = clusterOf(c.initWith(c.Nodes[:last], c.Nodes[last:], nil))
		}
		var earlier []cluster
		sent := make([][]Message, len(typeNames))
		for range length {
			if r.IntN(8) == 0 {
				late := s.withLateMessages(r, sent)
				all, earlier = append(all, sample[cluster]{late, earlier, open.features(late)}), append(earlier, s)
			}
			if len(s.Msgs) > 0 {
				m := pick(r, s.Msgs)
				sent[m.Type] = append(sent[m.Type], m)
			}
			s = c.randomStep(r, s, actions)
			for len(s.Msgs) > maxMessages {
				s = s.lose(r.IntN(len(s.Msgs)))
			}
		}
	}
	// The first samples get the most corruptions, so they must have a crash left.
	all = covering(r, all)
	slices.SortStableFunc(all, func(a, b sample[cluster]) int {
		return a.state.Crashes/c.MaxCrashes - b.state.Crashes/c.MaxCrashes
	})
	return all
}

// withLateMessages returns s with a few of the sent messages, listed by type, in place of one of
// its own.
func (s cluster) withLateMessages(r *rand.Rand, sent [][]Message) cluster {
	if s.Msgs = slices.Clip(s.Msgs); len(s.Msgs) > 0 {
		s = s.lose(r.IntN(len(s.Msgs)))
	}
	for _, messages := range sent {
		if len(messages) > 0 && r.IntN(3) == 0 {
			s.Msgs = append(s.Msgs, pick(r, messages))
		}
	}
	return s
}

func (s cluster) lose(i int) cluster {
	s.Msgs = slices.Concat(s.Msgs[:i], s.Msgs[i+1:])
	return s
}

// randomStep mostly delivers a message, and otherwise takes one of the actions.
func (c *Config) randomStep(r *rand.Rand, s cluster, actions []Action) cluster {
	if r.IntN(2*len(s.Msgs)+1) > 0 {
		i := max(r.IntN(len(s.Msgs)), r.IntN(len(s.Msgs))) // old messages get older
		x := s.node(s.Msgs[i].To)
		c.NodeReceive(&x, &s.Msgs[i])
		if r.IntN(8) > 0 {
			s = s.lose(i)
		}
		return s.become(&x, false)
	}
	for range len(actions) {
		a := pick(r, actions)
		var moves []Move
		c.enabledMoves(&s, c.cell(s, pick(r, c.Nodes)), a, func(m Move) { moves = append(moves, m) })
		if len(moves) > 0 && (!a.Crash || r.IntN(3) == 0) {
			return s.become(new(pick(r, moves).After), a.Crash)
		}
	}
	return s
}

// features describes which steps s allows, and which it nearly allows.
func (c *Config) features(s cluster) (features []string) {
	inFlight := map[string]bool{} // To send one of these again is no step.
	for i := range s.Msgs {
		inFlight[s.Msgs[i].Key()] = true
	}
	for _, n := range c.Nodes {
		at := c.cell(s, n)
		x, r, unchanged := at.Node, &at.Node.Replica, at.Node.Key()
		effect := func(y *Node) string {
			key := y.Key()
			for i := range y.Out {
				if m := y.Out[i].Key(); !inFlight[m] {
					key += m
				}
			}
			return key
		}
		for _, a := range Actions {
			effects := map[*Message][]string{}
			c.enabledMoves(&s, at, a, func(m Move) {
				if e := effect(&m.After); e != unchanged && !slices.Contains(effects[m.Message], e) {
					effects[m.Message] = append(effects[m.Message], e)
					features = append(features, a.Name+" choice "+strconv.Itoa(min(len(effects[m.Message]), 3)),
						a.Name+" in stage "+strconv.Itoa(min(NodeStage(x), StageRemoved)))
				}
			})
		}
		for i, m := range s.Msgs {
			if y := *x; m.To != n {
				if c.NodeReceive(&y, &s.Msgs[i]); effect(&y) != unchanged {
					features = append(features, fmt.Sprint("misdelivered ", m.Type, m.To == m.From, c.MayLearn(n)))
				}
			}
		}
		features = append(features,
			fmt.Sprint("calls ", c.isCaller(n), r.Running, r.Reading != 0, s.hasAsked(n, 1) || s.hasAsked(n, 2)),
			fmt.Sprint("disks ", (x.Disk.Disk-1)/len(c.Nodes), len(x.Shelved), s.Crashes == c.MaxCrashes),
			fmt.Sprint("starts ", n, x.Disk.Disk == n, r.Running, s.Crashes == c.MaxCrashes),
			fmt.Sprint("executed ", len(r.Machine)), fmt.Sprint("stored ", len(x.Disk.State.Machine)),
			fmt.Sprint("vacant ", hasNotJoined(DisksOf(x.Disk.State.Voters, 3)), hasNotJoined(DisksOf(r.Voters, 3)),
				r.Slot > 1),
			fmt.Sprint("stage ", NodeStage(x), r.First > 1, len(x.Bootstrap.Decisions) > 0))
		if x.Leader.Running {
			features = append(features,
				fmt.Sprint("leads ", x.Leader.Active, x.Scout.Running, c.LeaderLeads(x), c.LeaderMay(x)),
				fmt.Sprint("knows ", c.knowsVoters(x, x.Commanders.Last()), c.Peers(x).Len()))
		}
	}
	return features
}

// needTypes lists the properties that may have no value in a state that violates TypeOK.
var needTypes = without(InvariantNames(), []string{"TypeOK"})

// A clusterJudge reuses its memory, because it judges every corruption.
type clusterJudge struct {
	config *Config
	before Node
	nodes  [3]Node
	cells  [3]Cell
}

func (j *clusterJudge) judge(before, after cluster) (violated, undefined []string) {
	c, s := j.config, &State{Answers: after.Answers, Crashes: after.Crashes}
	for i, n := range c.Nodes {
		at := &j.cells[i]
		j.nodes[i] = after.node(n)
		*at = Cell{Node: &j.nodes[i], Inbox: at.Inbox[:0], decided: at.decided[:0], proposed: at.proposed[:0],
			memberships: at.memberships[:0]}
		s.Cells = append(s.Cells, at)
	}
	for i := range after.Msgs { // A corrupt message may have no receiver, and any cell will do.
		s.Cells[0].Inbox = append(s.Cells[0].Inbox, &after.Msgs[i])
	}
	for _, at := range s.Cells {
		at.DeriveFields()
	}

	for _, i := range Invariants {
		if i.State != nil && !i.State(c, s) ||
			i.Cell != nil && slices.ContainsFunc(s.Cells, func(at *Cell) bool { return !i.Cell(c, at) }) {
			if violated = append(violated, i.Name); i.Name == "TypeOK" {
				return violated, needTypes
			}
		}
	}
	for _, at := range s.Cells {
		j.before = before.node(at.Node.Self)
		for _, i := range StepInvariants {
			if !i.Node(c, &j.before, at.Node, after.Crashes != before.Crashes) {
				violated = append(violated, i.Name)
			}
		}
	}
	for slot, voters := range votersTold(s) {
		for other, others := range votersTold(s) {
			if slot == other && !sameVoters(voters, others) {
				undefined = []string{"DecidedChosen"} // its CHOOSE may take either
			}
		}
	}
	return without(violated, undefined), undefined
}
