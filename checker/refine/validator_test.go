package refine

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// models returns the model's nodes. Tables are immutable, so shallow copies suffice.
func models(v *Validator) (list []model.Node) {
	for _, a := range v.header.Nodes {
		list = append(list, v.nodes[a].model)
	}
	return list
}

// observe validates a simulated run, and calls see after each event.
func observe(t testing.TB, seed uint64, v *Validator, o sim.Options, h trace.Header,
	see func(e *trace.Event, before []model.Node)) {
	o.Trace = trace.NewRecorder(nil, h)
	o.Trace.Observe(func(e *trace.Event) {
		before := models(v)
		v.Step(e)
		see(e, before)
	})
	_, err := sim.Run(o, sim.Seeded(seed))
	require.NoError(t, err)
	require.NoError(t, o.Trace.Close())
}

// Every event of a simulated run is a step, or a stutter that leaves the model unchanged. The runs
// include every action and every stutter.
func TestRunsAreAccepted(t *testing.T) {
	events, stutters := map[string]int{}, map[string]int{}
	for seed := range uint64(60) {
		o, h := simOptions(t, seed, 40)
		o.Faults.Loopback = seed%5 == 2
		v, err := New(h)
		require.NoError(t, err)
		observe(t, seed, v, o, h, func(e *trace.Event, before []model.Node) {
			events[methodsKey(e)]++
			if _, may := Stutters[e.Action]; !may {
				return
			}
			same := reflect.DeepEqual(before, models(v))
			if same {
				stutters[e.Action]++
			} else {
				require.NotNil(t, e.Timer, "seed %d, event %d: %s changes the model", seed, e.Seq, e.Action)
			}
		})
		require.Nil(t, v.End(), "seed %d", seed)
	}
	for action := range methods {
		if action != trace.AskAhead { // only members take this step; see the tests of package journalmerge
			assert.Positive(t, events[action], action)
		}
	}
	for action := range Stutters {
		assert.Positive(t, stutters[action], action)
	}
}

// The tables of decisions, sessions and votes are corrupted in an old entry, which no step touches.
// The first step with the corruption must be rejected.
func TestRejectsCorruptionOfOldTableEntries(t *testing.T) {
	h, events := recordTrace(t, 7, 40)
	for _, told := range []struct {
		conjunct string
		lie      func(s *trace.State) bool
	}{{Replica, otherDecision}, {Replica, otherSession}, {Acceptor, otherVote}} {
		for _, from := range []uint64{200, 250, 300, 1 << 40} {
			v, err := New(h)
			require.NoError(t, err)
			for i := range events {
				e := events[i]
				lies := e.Node == 2 && e.Seq >= from && told.lie(&e.State)
				verdict := v.Step(&e)
				require.Equal(t, lies, verdict != nil, "event %d", e.Seq)
				if lies {
					assert.Equal(t, told.conjunct, verdict.Conjunct)
					assert.Equal(t, e.Seq, verdict.Seq)
					break
				}
			}
		}
	}
}

// otherDecision changes the command in the first slot, if there are more.
func otherDecision(s *trace.State) bool {
	if s.Replica == nil || s.Replica.Decisions.Len() < 2 {
		return false
	}
	r := *s.Replica
	r.Decisions = r.Decisions.Clone()
	slot, p := r.Decisions.At(0)
	other := *p
	other.Seq++
	r.Decisions.Put(slot, other)
	s.Replica = &r
	return true
}

// otherSession changes the output in the first session, but not its length.
func otherSession(s *trace.State) bool {
	if s.Replica == nil || len(s.Replica.Sessions) == 0 || s.Replica.Sessions[0].Output == "" {
		return false
	}
	r := *s.Replica
	r.Sessions = slices.Clone(r.Sessions)
	output := &r.Sessions[0].Output
	*output = string((*output)[0]^1) + (*output)[1:]
	s.Replica = &r
	return true
}

// otherVote changes the ballot in the first slot, if there are more.
func otherVote(s *trace.State) bool {
	if s.Acceptor == nil || s.Acceptor.Accepted.Len() < 2 {
		return false
	}
	a := *s.Acceptor
	a.Accepted = a.Accepted.Clone()
	slot, v := a.Accepted.At(0)
	other := *v
	other.BallotNum.N++
	a.Accepted.Put(slot, other)
	s.Acceptor = &a
	return true
}

// The validator skips the invariants for a step without effects, but must still detect any effect
// that the code adds to it.
func TestRejectsEffectsInIdleStep(t *testing.T) {
	lies := map[string]func(e *trace.Event){
		Replica: func(e *trace.Event) { require.True(t, otherSession(&e.State)) },
		Disk: func(e *trace.Event) {
			e.Writes = append(e.Writes, paxos.Promised{BallotNum: paxos.Ballot{N: 1 << 20, Leader: 1}})
		},
		Messages: func(e *trace.Event) { e.Sent, e.Left = []trace.Message{sentBy(e)}, 1 },
		Answers:  func(e *trace.Event) { e.Answers = []paxos.Answer{{ClientID: 1, Seq: 1, Slot: 1}} },
	}
	h, events := recordTrace(t, 7, 60)
	idle := idleSteps(t, h, events)
	require.Greater(t, len(idle), 50)
	for conjunct, lie := range lies {
		for _, at := range []int{idle[len(idle)/2], idle[len(idle)-1]} {
			told := slices.Clone(events)
			lie(&told[at])
			verdict := validate(t, h, told)
			require.NotNil(t, verdict, "%s of event %d", conjunct, at+1)
			assert.Equal(t, conjunct, verdict.Conjunct)
			assert.EqualValues(t, at+1, verdict.Seq)
		}
	}
}

// A node must not count a vote from a disk that it knows to be replaced. Only one run in hundreds
// has that situation, so the test tells the node of a replacement just before the vote arrives.
func TestRejectsCountingVoteOfReplacedDisk(t *testing.T) {
	counts := map[string]func(s *trace.State, m *trace.Message) bool{
		Scout: func(s *trace.State, m *trace.Message) bool {
			_, ok := m.Message.(paxos.Promise)
			return ok && s.Scout != nil && s.Scout.Promised.Has(m.From)
		},
		Commanders: func(s *trace.State, m *trace.Message) bool {
			accepted, _ := m.Message.(paxos.Accepted)
			c, ok := s.Commanders.Get(accepted.Slot)
			return ok && c.Accepted.Has(m.From)
		},
	}
	h, events := recordTrace(t, 4, 40)
	for conjunct, counted := range counts {
		at := slices.IndexFunc(events, func(e trace.Event) bool {
			return e.Message != nil && counted(&e.State, e.Message)
		})
		require.Positive(t, at, conjunct)
		for _, learns := range []bool{false, true} {
			v, err := New(h)
			require.NoError(t, err)
			for i := range events[:at] {
				require.Nil(t, v.Step(&events[i]))
			}
			e := events[at]
			if learns {
				known := &v.nodes[e.Node].model.Replica
				known.Voters = known.Voters.Put(int(e.Message.From), []model.Voter{{Disk: 99}})
				r := *e.State.Replica
				r.Voters = projection.VotersOf(known.Voters)
				e.State.Replica = &r
			}
			verdict := v.Step(&e)
			require.Equal(t, learns, verdict != nil)
			if learns {
				assert.Equal(t, conjunct, verdict.Conjunct)
			}
		}
	}
}

func TestRejectsStalledSentByMessageHandler(t *testing.T) {
	h, events := recordTrace(t, 7, 40)
	e := &events[idleSteps(t, h, events)[0]]
	for i, to := range h.Nodes {
		stalled := paxos.Envelope{Config: h.Config, From: e.Node, To: to, Message: paxos.Stalled{}}
		e.Sent = append(e.Sent, trace.Message{ID: 1<<40 + uint64(i), Envelope: stalled})
	}
	e.Left = len(e.Sent)
	verdict := validate(t, h, events)
	require.NotNil(t, verdict)
	assert.Equal(t, Messages, verdict.Conjunct)
	assert.Equal(t, e.Seq, verdict.Seq)
}

// With two nodes, the next leader to follow is the current one.
func TestAcceptsTwoNodeClusters(t *testing.T) {
	for seed := range uint64(4) {
		h, events := recordTraceWith(t, seed, 20, func(o *sim.Options) { o.Nodes, o.Clients = 2, 1 })
		require.Nil(t, validate(t, h, events), "seed %d", seed)
	}
}

// sentBy is a message that the event's node might have sent.
func sentBy(e *trace.Event) trace.Message {
	return trace.Message{ID: 1 << 40, From: e.Node, To: e.Node,
		Message: paxos.Active{Slot: 1}}
}

// idleSteps returns the indexes of the deliveries without any effect, at nodes that have executed
// commands.
func idleSteps(t *testing.T, h trace.Header, events []trace.Event) (idle []int) {
	v, err := New(h)
	require.NoError(t, err)
	for i := range events {
		e := &events[i]
		n := v.nodes[e.Node]
		if n == nil {
			require.Nil(t, v.Step(e))
			continue
		}
		before := n.model
		require.Nil(t, v.Step(e))
		if e.Message != nil && len(e.Sent)+len(e.Writes) == 0 && e.State.Replica != nil &&
			len(e.State.Replica.Sessions) > 0 && identical(&before, &n.model) {
			idle = append(idle, i)
		}
	}
	return idle
}

func TestReportNamesActionMethodAndField(t *testing.T) {
	h, events := recordTrace(t, 3, 20)
	for i := range events {
		if e := &events[i]; e.Action == "ReceiveAccept" && len(e.Writes) > 0 {
			e.Writes = nil
			break
		}
	}
	verdict := validate(t, h, events)
	require.NotNil(t, verdict)
	report := verdict.Report("run.ndjson")
	for _, want := range []string{"run.ndjson:", "is no step of the specification", "ReceiveAccept", "conjunct  disk",
		"(*Acceptor).HandleAccept (impl/paxos/acceptor.go:", "field     acceptor.", "want      ", "found     "} {
		assert.Contains(t, report, want)
	}
	assert.Equal(t, verdict.Seq+1, verdict.Line())
}

func TestEveryConjunctHasSourceLocation(t *testing.T) {
	for action, list := range methods {
		for _, m := range list {
			found := codeOf(action, m.conjunct)
			require.Len(t, found, len(list))
			assert.Regexp(t, `^(\(\*\w+\)\.)?\w+ \(impl/paxos/\w+\.go:\d+\)$`, found[0], action)
			assert.Contains(t, found[0], describe(m.code))
		}
	}
}

// The verdict says how the step began, because its action alone does not say which code has run.
func TestVerdictNamesTheEntryPointAndTheAbsentRoles(t *testing.T) {
	h, events := recordTraceWith(t, 1, 60, func(o *sim.Options) { o.Learners = true })
	i := slices.IndexFunc(events, func(e trace.Event) bool { return methodsKey(&e) == compactKey && len(e.Writes) > 0 })
	require.Positive(t, i)
	events[i].Writes = nil
	verdict := validate(t, h, events)
	require.NotNil(t, verdict)
	assert.True(t, verdict.IsBackground)
	assert.Contains(t, verdict.Methods[0], "(*Node).Compact")
	assert.Subset(t, verdict.Absent, []string{"Bootstrap", "Seed"})
	assert.NotContains(t, verdict.Absent, "Replica")
}

func TestBadHeadersAreRefused(t *testing.T) {
	_, h := simOptions(t, 1, 1)
	h.Machine = "stack"
	_, err := New(h)
	assert.EqualError(t, err,
		`refine: unknown state machine "stack": the known ones are bank, batch bank, batch kv, kv`)
	h.Machine, h.Quorum = "kv", 1
	v, err := New(h)
	require.NoError(t, err)
	verdict := v.Step(&trace.Event{Seq: 1, Action: trace.Fault})
	require.NotNil(t, verdict)
	assert.EqualError(t, verdict, "event 0, Init: header: quorum: want 2, found 1")
}

func TestRejectsDisabledActions(t *testing.T) {
	h, events := recordTrace(t, 1, 5)
	start, torn := events[0], events[1]
	torn.Seq, torn.Left = 1, 0
	for want, list := range map[string][]trace.Event{
		"N1 to be up":               {{Action: trace.Crash, Node: 1}},
		"N1 to have a disk":         {{Action: trace.Wipe, Node: 1}},
		"want one of [N1 N2 N3]":    {{Action: trace.Crash, Node: 9}},
		"an action and its cause":   {start, {Action: "Sleep", Node: 1}},
		"want 1, found 2":           {{Seq: 2, Action: trace.Fault}},
		"or later":                  {{Action: trace.Fault, Time: 5}, {Action: trace.Fault, Time: 4}},
		"want End, found none":      {start},
		"nothing after End":         {{Action: trace.End}, {Action: trace.End}},
		"N1 to be down, found up":   {start, start},
		"a Crash of N2, whose last": {torn, {Action: trace.End}},
		"one in flight, found":      {{Action: trace.Lose, ID: 1}},
		"a client and a seq": {start, {Action: "RequesterSendInvoke", Node: 1,
			Command: &trace.Command{Client: 1}}},
		"one that asks for c1#1": {start, {Action: "RequesterSendInvoke", Node: 1,
			Timer: &trace.Timer{Request: trace.Request{Client: 1, Seq: 1}}}},
		"whose timer fires": {start, {Action: "ReplicaAskMissing", Node: 1, Timer: &trace.Timer{}}},
		"a new, empty disk": {start, {Action: trace.Start, Node: 2, Durable: start.Durable}},
	} {
		for i := range list {
			if list[i].Seq == 0 || i > 0 {
				list[i].Seq = uint64(i + 1)
			}
		}
		verdict := validate(t, h, list)
		if assert.NotNil(t, verdict, want) {
			assert.Contains(t, verdict.Error(), want)
		}
	}
}

// The files are a valid trace, the trace of a mutant, and invalid input.
func TestValidateTraceFiles(t *testing.T) {
	var b bytes.Buffer
	o, h := simOptions(t, 3, 20)
	o.Roles = paxos.DefaultRoles()
	o.Roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		return volatileAcceptor{paxos.NewAcceptor(n, d)}
	}
	for _, planted := range []bool{false, true} {
		b.Reset()
		run := o
		if !planted {
			run.Roles = paxos.Constructors{}
		}
		run.Trace = trace.NewRecorder(&b, h)
		_, err := sim.Run(run, sim.Seeded(3))
		require.NoError(t, err)
		require.NoError(t, run.Trace.Close())
		path := writeFile(t, b.Bytes())
		result, err := File(path)
		require.NoError(t, err)
		assert.Equal(t, planted, result.Verdict != nil)
		assert.Equal(t, planted, result.Violation != nil)
		if planted {
			var text strings.Builder
			require.NoError(t, result.Verdict.Write(&text, path))
			assert.Contains(t, text.String(), "conjunct  disk")
			assert.Contains(t, text.String(), "●", "the sequence diagram is missing")
		}
	}
	_, err := File(writeFile(t, []byte("no trace\n")))
	assert.ErrorContains(t, err, ":1: not a trace header")
	h.Machine = "stack"
	b.Reset()
	require.NoError(t, trace.NewRecorder(&b, h).Close())
	_, err = File(writeFile(t, b.Bytes()))
	assert.ErrorContains(t, err, `:1: refine: unknown state machine "stack"`)
	_, err = File("no-such-file")
	assert.ErrorContains(t, err, "no-such-file")
}

// volatileAcceptor is an Acceptor that writes nothing.
type volatileAcceptor struct{ *paxos.Acceptor }

func (a volatileAcceptor) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	writes := len(out.Writes)
	a.Acceptor.Deliver(out, from, m)
	out.Writes = out.Writes[:writes]
}

// journal is the state machine of testdata/tiny.ndjson: it remembers its inputs.
type journal struct{ text string }

func (j *journal) Apply(input string) string {
	j.text += input + ";"
	return "done " + input
}
func (j *journal) Snapshot() string       { return j.text }
func (j *journal) Restore(s string) error { j.text = s; return nil }

// The trace comes from another simulator, and has a custom state machine.
func TestAcceptsTraceOfCustomStateMachine(t *testing.T) {
	h, events := readTrace(t, testenv.Path("impl/trace/testdata/tiny.ndjson"))
	v, err := NewWith(h, func() paxos.Machine { return new(journal) })
	require.NoError(t, err)
	for _, e := range events {
		require.Nil(t, v.Step(&e))
	}
	require.Nil(t, v.End())
}
