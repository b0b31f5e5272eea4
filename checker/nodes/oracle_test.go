package nodes

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/space"
)

// This file compares the checker with an oracle that knows only what clients know: their calls, and
// the responses. It tries every order of the calls against a sequential specification, and shares
// nothing with the checker's rules.

// A clientCall is an order of a client, and what it got back. Times count steps.
type clientCall struct {
	order            string
	called, returned int      // returned is 0 if there is no response.
	response         []string // This is a result, the index of a write to a log, or the entries of a read.
}

// An object is the state of a sequential specification.
type object struct {
	values map[string]string // values maps keys, or the indexes of a log, to their values.
	order  []int             // order lists the indexes of a log in the order in which writes took them.
	read   int               // read is the length of the longest log that a read has returned.
}

func (o object) with(key, value string) object {
	o.values = maps.Clone(o.values)
	o.values[key] = value
	return o
}

const longestLog = 6

// applyToLog returns the states in which a call can leave a log. A write takes a free index that no
// read has passed. A read returns all writes so far, in the order in which they took effect, and
// may show entries of the protocol between them. Those never have the name of a write.
func applyToLog(o object, c clientCall, writes []string) (next []object) {
	if verb, name, _ := strings.Cut(c.order, " "); verb == "write" {
		for index := o.read + 1; index <= longestLog; index++ {
			key := strconv.Itoa(index)
			if _, taken := o.values[key]; !taken && (c.returned == 0 || c.response[0] == key) {
				after := o.with(key, name)
				after.order = append(slices.Clip(o.order), index)
				next = append(next, after)
			}
		}
		return next
	}
	if len(c.response) < o.read || !slices.IsSorted(o.order) || len(o.order) > 0 && slices.Max(o.order) > len(c.response) {
		return nil
	}
	for i, value := range c.response {
		old, taken := o.values[strconv.Itoa(i+1)]
		if taken && old != value || !taken && slices.Contains(writes, value) {
			return nil
		}
		o = o.with(strconv.Itoa(i+1), value)
	}
	o.read = len(c.response)
	return []object{o}
}

// splitOrder returns the words of a call of a Workload.
func splitOrder(w Workload, order string) (verb, name, key, old string) {
	if w == Register {
		_, _ = fmt.Sscan(order, &verb, &name, &old)
	} else {
		_, _ = fmt.Sscan(order, &verb, &name, &key, &old)
	}
	return verb, name, key, old
}

// applyToStore returns the states in which a call can leave a register or a key-value store.
func applyToStore(w Workload, o object, c clientCall) []object {
	verb, name, key, old := splitOrder(w, c.order)
	want, after := "ok", o.with(key, name)
	switch {
	case verb == "read":
		want, after = o.values[key], o
	case c.returned != 0 && c.response[0] == "failed":
		want, after = "failed", o
	case verb == "delete":
		after = o.with(key, "")
	case verb == "cas" && o.values[key] != old:
		want, after = "mismatch", o
	}
	if c.returned != 0 && c.response[0] != want {
		return nil
	}
	return []object{after}
}

// explains reports whether some order of the calls explains their responses. Calls without a
// response can be left out.
func (s *service) explains(calls []clientCall, o object) bool {
	if !slices.ContainsFunc(calls, func(c clientCall) bool { return c.returned != 0 }) {
		return true
	}
	for i, c := range calls {
		if c.returned == 0 && strings.HasPrefix(c.order, "read") ||
			slices.ContainsFunc(calls, func(d clientCall) bool { return d.returned != 0 && d.returned < c.called }) {
			continue
		}
		var next []object
		if s.workload == "" {
			next = applyToLog(o, c, s.writes)
		} else {
			next = applyToStore(s.workload, o, c)
		}
		for _, after := range next {
			if s.explains(slices.Concat(calls[:i], calls[i+1:]), after) {
				return true
			}
		}
	}
	return false
}

// A service is a generated protocol for two nodes. N1 executes the calls, and N2 forwards them,
// except where the seed adds a mistake.
type service struct {
	generated
	workload Workload
	writes   []string // writes holds the names of the updates.

	// One in so many calls has this mistake; 0 means none.
	local, early, wrongValue, wrongIndex, forgets, silent int
}

// A serviceNode is a value, so that the oracle can copy it.
type serviceNode struct {
	*service
	id  int
	log string // log holds the orders that the node has applied, each followed by a comma.
}

// A served is what a step sends and responds.
type served struct {
	to       int
	message  string
	name     string
	response []string // response is nil if there is none.
	index    int
}

// values returns the node's log as reads see it.
func (n serviceNode) values() []string {
	values := []string{}
	for order := range strings.FieldsFuncSeq(n.log, func(r rune) bool { return r == ',' }) {
		_, name, _ := strings.Cut(order, " ")
		values = append(values, name)
	}
	return values
}

// value returns the value of a key after the node's log.
func (n serviceNode) value(key string) (value string) {
	for order := range strings.SplitSeq(n.log, ",") {
		if verb, name, k, _ := splitOrder(n.workload, order); verb == "delete" && k == key {
			value = ""
		} else if verb != "" && k == key {
			value = name
		}
	}
	return value
}

// step handles an order, or a message: a forwarded order, or "copy" with a log.
func (n serviceNode) step(text string) (serviceNode, served) {
	if log, ok := strings.CutPrefix(text, "copy "); ok {
		n.log = log
		return n, served{}
	}
	verb, name, key, old := splitOrder(n.workload, text)
	has := func(rarity int, mistake string) bool { return n.oneIn(rarity, mistake+text, n.id) }
	pick := func(list ...string) string { return list[n.draw(len(list), "pick"+text, len(n.log))] }
	if n.id == 2 && !has(n.local, "local") {
		if verb == "write" && n.workload != "" && has(n.early, "early") {
			return n, served{to: 1, message: text, name: name, response: []string{"ok"}}
		}
		return n, served{to: 1, message: text}
	}
	out, before := served{name: name, response: []string{"ok"}}, n.log
	switch {
	case verb == "read":
		out.response[0] = n.value(key)
	case verb == "cas" && n.value(key) != old:
		out.response[0] = "mismatch"
	case has(n.forgets, "forgets"):
	default:
		n.log += text + ","
	}
	if has(n.wrongValue, "value") {
		switch value := pick(append([]string{"", "other"}, n.writes...)...); {
		case n.workload == "": // The log changes, and a read returns that.
			_, rest, _ := strings.Cut(n.log, ",")
			n.log = "write " + value + "," + rest
		case verb == "read":
			out.response[0] = value
		case verb == "cas":
			out.response[0] = pick("ok", "mismatch", "failed")
		default:
			out.response[0] = "failed"
		}
	}
	if n.workload == "" {
		values := n.values()
		if out.index = len(values); has(n.wrongIndex, "index") {
			out.index = n.draw(len(values)+2, "wrong"+text)
		}
		if out.response[0] = strconv.Itoa(out.index); verb == "read" {
			out.index = min(out.index, len(values))
			out.response = values[:out.index]
		}
	}
	if has(n.silent, "silent") || verb == "write" && n.workload != "" && n.id == 1 && n.answeredEarly(text) {
		out.response = nil
	}
	if n.local != 0 && n.log != before {
		out.to, out.message = 3-n.id, "copy "+n.log
	}
	return n, out
}

// answeredEarly reports whether N2 would have responded to a write before it forwarded it.
func (s *service) answeredEarly(order string) bool { return s.oneIn(s.early, "early"+order, 2) }

func (n *serviceNode) Receive(_ int, message string, out *Out) bool { return n.Do(message, out) }

func (n *serviceNode) Do(order string, out *Out) bool {
	var did served
	if *n, did = n.step(order); did.to != 0 {
		out.Send(did.to, did.message)
	}
	if did.response != nil && n.workload == "" {
		out.Answer(did.name, uint64(did.index))
	} else if did.response != nil {
		out.Return(did.name, did.response[0])
	}
	return true
}

// Status commits nothing, so that the checker too has only the responses to go by.
func (n *serviceNode) Status() (s Status) {
	for _, value := range n.values() {
		s.Log = append(s.Log, Entry{Data: value})
	}
	return s
}

func generateService(seed uint64) (*service, Model) {
	r := rand.New(rand.NewPCG(seed, 2))
	rarity := func() int { return []int{0, 0, 0, 2, 4}[r.IntN(5)] }
	s := &service{seed: intern.Mix(seed),
		workload: []Workload{"", "", Register, KeyValue}[seed%4],
		local:    rarity(), early: rarity(), wrongValue: rarity(), wrongIndex: rarity(), forgets: rarity(),
		silent: rarity()}
	m := Model{Name: fmt.Sprint("seed ", seed), Size: 2, Once: true, Workload: s.workload, Ignore: []string{"service"},
		New: func(id int) Node { return &serviceNode{service: s, id: id} }}
	verbs := []string{"read", "write", "write", "read", "cas", "cas", "delete"}
	if s.workload == "" {
		verbs = verbs[:3]
	}
	for i := range 3 + r.IntN(5)/4 {
		verb, name := verbs[r.IntN(len(verbs))], string(rune('a'+i))
		if i == 0 {
			verb = "read"
		}
		order := verb + " " + name
		if s.workload == KeyValue {
			order += []string{" k", " k", " l"}[r.IntN(3)]
		}
		if verb == "cas" {
			order += []string{"", " b", " c"}[r.IntN(3)]
		}
		if verb != "read" {
			s.writes = append(s.writes, name)
		}
		m.May = append(m.May, fmt.Sprintf("N%d %s", 1+r.IntN(2), order))
	}
	return s, m
}

// A serviceRun is a run as the oracle extends it.
type serviceRun struct {
	nodes  [2]serviceNode
	inputs []turn // inputs holds the orders that are left, and the messages in flight.
	calls  []clientCall
	steps  int
}

// after returns the run with one more step, and whether a client has got a response in it.
func (r serviceRun) after(i int) (serviceRun, bool) {
	in := r.inputs[i]
	r.inputs, r.calls, r.steps = slices.Concat(r.inputs[:i], r.inputs[i+1:]), slices.Clone(r.calls), r.steps+1
	if in.order != "" {
		r.calls = append(r.calls, clientCall{order: in.order, called: r.steps})
	}
	var did served
	if r.nodes[in.node-1], did = r.nodes[in.node-1].step(in.order + in.message); did.to != 0 {
		r.inputs = append(r.inputs, turn{node: did.to, from: in.node, message: did.message})
	}
	if did.response != nil {
		at := slices.IndexFunc(r.calls, func(c clientCall) bool { return strings.Fields(c.order)[1] == did.name })
		r.calls[at].returned, r.calls[at].response = r.steps, did.response
	}
	return r, did.response != nil
}

func (s *service) firstRun(m *Model) serviceRun {
	r := serviceRun{nodes: [2]serviceNode{{service: s, id: 1}, {service: s, id: 2}}}
	for _, text := range m.May {
		r.inputs = append(r.inputs, turn{node: int(text[1] - '0'), order: text[3:]})
	}
	return r
}

func (s *service) correct(r serviceRun) bool {
	return s.explains(r.calls, object{values: map[string]string{}})
}

// shortestFailure returns the length of the shortest run with a wrong response, if it is below the
// limit, and otherwise the limit.
func (s *service) shortestFailure(r serviceRun, limit int) int {
	for i := 0; i < len(r.inputs) && r.steps+1 < limit; i++ {
		next, responded := r.after(i)
		if responded && !s.correct(next) {
			return next.steps
		}
		limit = s.shortestFailure(next, limit)
	}
	return limit
}

// requireVerdict checks that the turns fail in their last step if failed is set, and otherwise not.
func (s *service) requireVerdict(t *testing.T, r serviceRun, turns []turn, failed bool) {
	for i, step := range turns {
		at := slices.IndexFunc(r.inputs, func(in turn) bool { return in.node == step.node && in.input == step.input })
		require.GreaterOrEqual(t, at, 0, "step %d is impossible", i+1)
		r, _ = r.after(at)
		require.Equal(t, !failed || i < len(turns)-1, s.correct(r), "after step %d: %+v", i+1, r.calls)
	}
}

// TestDifferentialAgainstClientOracle compares the verdict of the exhaustive search, the length of
// its counterexample, and each step of that and of a random run.
func TestDifferentialAgainstClientOracle(t *testing.T) {
	const unlimited = 100
	kinds, seed := map[string]int{}, *firstSeed
	defer func() {
		if t.Failed() {
			t.Logf("reproduce with: go test ./checker/nodes -run ClientOracle -args -seed %d -protocols 1", seed)
		}
	}()
	for ; seed < *firstSeed+uint64(protocolCount()); seed++ {
		s, m := generateService(seed)
		p, err := m.plan()
		require.NoError(t, err)
		out, err := p.explore(t.Context(), io.Discard, space.Options{}, func(int) int { return 0 })
		require.NoError(t, err)
		first, steps := s.firstRun(&m), unlimited
		if out.Run != nil {
			var turns []turn
			for _, step := range out.Run.Steps {
				turns = append(turns, turn{node: step.Node, input: input{step.Order, step.From, step.Message}})
			}
			s.requireVerdict(t, first, turns, true)
			steps = len(turns)
		}
		require.Equal(t, s.shortestFailure(first, steps), steps, "the search misses a failure")
		require.Equal(t, out.Run == nil, out.Complete)

		x, err := p.start()
		require.NoError(t, err)
		x = x.runRandomly(t.Context(), seed, 20)
		s.requireVerdict(t, first, x.turns, x.err != nil)

		rule, _, _ := strings.Cut(out.Violation, ":")
		kinds[string(s.workload)+"/"+rule]++
	}
	t.Log(kinds)
	if protocolCount() >= 1000 { // The generator must keep reaching every kind of verdict.
		for _, kind := range []string{"/", "/dirty read", "/stale read", "/lost write", "/linearizability",
			"register/", "register/linearizability", "kv/", "kv/linearizability"} {
			require.Positive(t, kinds[kind], kind)
		}
	}
}

// A convention is a way to number and show a node's state that the interface allows.
type convention struct {
	first, stride uint64 // The index i becomes first+i*stride.
	showsLog      bool
	emptyFirst    uint64 // emptyFirst is the Status.First of a node without a log.
}

// A renumbered is a node that follows another convention.
type renumbered struct {
	Node
	convention
}

func (n renumbered) Receive(_ int, message string, out *Out) bool { return n.Do(message, out) }

func (n renumbered) Do(order string, out *Out) bool {
	n.Node.Do(order, out)
	for i := range out.answers {
		out.answers[i].index = n.first + out.answers[i].index*n.stride
	}
	return true
}

func (n renumbered) Status() Status {
	if n.showsLog { // The log begins after a snapshot.
		return Status{First: n.first + 1, Commit: n.first, Log: n.Node.Status().Log}
	}
	return Status{First: n.emptyFirst}
}

// No convention may cause a violation, or hide a stale read.
func TestDifferentialAcrossConventions(t *testing.T) {
	for i := range uint64(protocolCount() / 4) {
		seed := 4 * (*firstSeed + i) // These services replicate a log.
		s, m := generateService(seed)
		c := convention{first: i % 3, stride: 1 + i%5/2, showsLog: i%5 == 0, emptyFirst: i % 2}
		violation := func() string {
			p, err := m.plan()
			require.NoError(t, err)
			out, err := p.explore(t.Context(), io.Discard, space.Options{}, func(int) int { return 0 })
			require.NoError(t, err)
			return out.Violation
		}

		plain := violation()
		m.New = func(id int) Node { return renumbered{&serviceNode{service: s, id: id}, c} }
		if plain == "" || strings.HasPrefix(plain, "stale read") {
			got := violation()
			require.Equal(t, plain == "", got == "", "seed %d with %+v: %s%s", seed, c, plain, got)
		}
	}
}
