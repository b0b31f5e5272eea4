package histories

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A generator simulates clients of a correct object: each operation takes effect at one point
// between its call and its response, so the history is linearizable. It can then inject a response
// that no correct object gives.

// A call is an operation as its client sees it.
type call struct {
	process int
	f       string
	key     string // empty if the model has no keys
	value   any    // the invocation's value, without the key
	result  any    // the response's value, if the outcome is ok
	outcome string // ok, fail or info; empty if the call never completes
	effect  int    // its position in the linearization, or 0 if it has no effect
	flat    bool   // a cas with a key is written [key old new]
}

// A historyLine is an invocation or a completion.
type historyLine struct {
	*call
	begins bool
}

// pairs is a map that is written in the given order.
type pairs []any

type generator struct {
	*rand.Rand
	model   string
	first   any
	values  map[string]any // keys of registers, accounts of a bank
	held    bool
	lines   []historyLine
	effects int
	late    []*call // abandoned calls that may still take effect
	unique  int
	keyed   bool
	noF     bool // transactions have no f
}

var keys = []string{"x", "y", "z"}

func generate(random *rand.Rand, model string, calls int) *generator {
	g := &generator{Rand: random, model: model, values: map[string]any{}, noF: random.IntN(2) == 0}
	g.keyed = model == "kv" || random.IntN(3) == 0 &&
		slices.Contains([]string{"register", "cas-register", "counter", "set", "queue"}, model)
	switch {
	case model == "counter":
		g.first = 0
	case model == "set" || strings.HasSuffix(model, "queue"):
		g.first = []any{}
	case strings.HasPrefix(model, "bank"):
		for i := range 4 {
			g.values[strconv.Itoa(i)] = 10
		}
	default:
		g.first = []any{nil, nil, 0}[g.IntN(3)]
	}
	clients := make([]*call, 1+g.IntN(4))
	for process := range clients {
		clients[process] = &call{process: process, outcome: "idle"}
	}
	for made := 0; made < calls; {
		i := g.IntN(len(clients))
		c := clients[i]
		switch {
		case len(g.late) > 0 && g.IntN(6) == 0:
			g.apply(g.late[0])
			g.late = g.late[1:]
		case c.outcome != "":
			made++
			process := c.process
			if c.outcome == "info" {
				process += len(clients) // Jepsen retires a process after an unknown outcome.
			}
			clients[i] = g.call(process)
			g.lines = append(g.lines, historyLine{clients[i], true})
		case g.IntN(20) == 0:
			c.outcome = "info"
			if c.effect == 0 {
				g.late = append(g.late, c)
			}
			if g.IntN(2) == 0 {
				g.lines = append(g.lines, historyLine{c, false})
			}
		case c.effect == 0 && g.IntN(30) == 0:
			c.outcome = "fail"
			g.lines = append(g.lines, historyLine{c, false})
		case c.effect == 0:
			if !g.apply(c) && g.IntN(2) == 0 {
				c.outcome = "fail"
				g.lines = append(g.lines, historyLine{c, false})
			}
		default:
			c.outcome = "ok"
			g.lines = append(g.lines, historyLine{c, false})
		}
	}
	return g
}

func (g *generator) small() any { return g.IntN(4) }

func (g *generator) call(process int) *call {
	c := &call{process: process}
	if g.keyed {
		c.key = keys[g.IntN(len(keys))]
	}
	switch g.model {
	case "register", "cas-register", "kv":
		c.f = []string{"read", "write", "read", "cas"}[g.IntN(4)]
		if g.model == "register" {
			c.f = []string{"read", "write"}[g.IntN(2)]
		}
		switch c.f {
		case "write":
			c.value = g.small()
		case "cas":
			c.value, c.flat = []any{g.small(), g.small()}, g.IntN(2) == 0
		}
	case "counter":
		if c.f = "read"; g.IntN(2) == 0 {
			c.f, c.value = "add", g.IntN(5)-1
		}
	case "set":
		if c.f = "read"; g.IntN(2) == 0 {
			g.unique++
			c.f, c.value = "add", g.unique
		}
	case "queue", "unordered-queue":
		if c.f = "dequeue"; g.IntN(2) == 0 {
			g.unique++
			c.f, c.value = "enqueue", g.unique
		}
	case "mutex":
		c.f = []string{"acquire", "release"}[g.IntN(2)]
	case "transactions":
		c.f = "txn"
		var steps []any
		for range 1 + g.IntN(3) {
			key := keys[g.IntN(len(keys))]
			steps = append(steps, [][]any{{"r", key, nil}, {"w", key, g.small()}}[g.IntN(2)])
		}
		c.value = steps
	case "bank", "bank-with-debts":
		c.f = "read"
		if g.IntN(2) == 0 {
			c.f, c.value = "transfer", pairs{"from", g.IntN(4), "to", g.IntN(4), "amount", g.IntN(9)}
		}
	}
	return c
}

func (g *generator) get(key string) any {
	if v, known := g.values[key]; known {
		return v
	}
	return g.first
}

// apply makes an operation take effect. It reports false if its precondition does not hold.
func (g *generator) apply(c *call) bool {
	c.result = c.value
	switch c.f {
	case "read":
		if c.result = g.get(c.key); strings.HasPrefix(g.model, "bank") {
			c.result = g.balances()
		}
	case "add":
		if sum, isCounter := g.get(c.key).(int); isCounter {
			g.values[c.key] = sum + c.value.(int)
			break
		}
		g.values[c.key] = append(slices.Clone(g.get(c.key).([]any)), c.value)
	case "enqueue":
		g.values[c.key] = append(slices.Clone(g.get(c.key).([]any)), c.value)
	case "dequeue":
		items := slices.Clone(g.get(c.key).([]any))
		if len(items) == 0 {
			return false
		}
		at := 0
		if g.model == "unordered-queue" {
			at = g.IntN(len(items))
		}
		c.result = items[at]
		g.values[c.key] = slices.Delete(items, at, at+1)
	case "write":
		g.values[c.key] = c.value
	case "cas":
		if g.get(c.key) != c.value.([]any)[0] {
			return false
		}
		g.values[c.key] = c.value.([]any)[1]
	case "acquire", "release":
		if g.held == (c.f == "acquire") {
			return false
		}
		g.held = !g.held
	case "txn":
		var steps []any
		for _, s := range c.value.([]any) {
			step := slices.Clone(s.([]any))
			if key := step[1].(string); step[0] == "r" {
				step[2] = g.get(key)
			} else {
				g.values[key] = step[2]
			}
			steps = append(steps, step)
		}
		c.result = steps
	case "transfer":
		from, to, amount := fmt.Sprint(c.value.(pairs)[1]), fmt.Sprint(c.value.(pairs)[3]), c.value.(pairs)[5].(int)
		if g.values[from].(int) < amount && g.model == "bank" {
			return false
		}
		g.values[from] = g.values[from].(int) - amount
		g.values[to] = g.values[to].(int) + amount
	}
	g.effects++
	c.effect = g.effects
	return true
}

func (g *generator) balances() pairs {
	var all pairs
	for i := range 4 {
		all = append(all, i, g.values[strconv.Itoa(i)])
	}
	return all
}

// then appends an operation that is invoked after all others have returned.
func (g *generator) then(f, key string, value, result any) {
	g.unique++
	c := &call{process: 1000 + g.unique, f: f, key: key, value: value, result: result, outcome: "ok"}
	g.lines = append(g.lines, historyLine{c, true}, historyLine{c, false})
}

// injectViolation makes the history non-linearizable. It describes how, or returns "" if it cannot.
func (g *generator) injectViolation() string {
	const never = 777
	switch g.model {
	case "mutex":
		free := 1 // the number of times that the lock may become free
		for _, l := range g.lines {
			if l.begins && l.f == "release" && l.outcome != "ok" && l.outcome != "fail" {
				free++
			}
		}
		for range free + 1 {
			g.then("acquire", "", nil, nil)
		}
		return "acquired twice"
	case "bank", "bank-with-debts":
		var reads []*call
		for _, l := range g.lines {
			if !l.begins && l.f == "read" && l.outcome == "ok" {
				reads = append(reads, l.call)
			}
		}
		if len(reads) < 2 {
			return ""
		}
		read := reads[1+g.IntN(len(reads)-1)] // The first read may define the initial balances.
		balances := slices.Clone(read.result.(pairs))
		balances[1] = balances[1].(int) + 1
		read.result = balances
		return "money created"
	case "transactions":
		g.then("txn", "", []any{[]any{"w", "x", never}, []any{"w", "y", never}},
			[]any{[]any{"w", "x", never}, []any{"w", "y", never}})
		g.then("txn", "", []any{[]any{"w", "x", never + 1}}, []any{[]any{"w", "x", never + 1}})
		g.then("txn", "", []any{[]any{"r", "y", nil}, []any{"r", "x", nil}},
			[]any{[]any{"r", "y", never}, []any{"r", "x", never}})
		return "stale read"
	}
	key := ""
	if g.keyed {
		key = "x"
	}
	switch g.model {
	case "counter":
		g.then("read", key, nil, never)
		return "value that nobody wrote"
	case "set":
		g.then("add", key, never, never)
		g.then("read", key, nil, g.get(key))
		return "lost element"
	case "queue", "unordered-queue":
		lost := 1
		for _, l := range g.lines {
			if l.begins && l.f == "dequeue" && l.outcome != "ok" && l.outcome != "fail" {
				lost++
			}
		}
		for i := range lost + 1 {
			g.then("enqueue", key, never+i, never+i)
		}
		g.then("dequeue", key, nil, never+lost)
		if g.model == "unordered-queue" {
			g.then("dequeue", key, nil, never+lost)
		}
		return "wrong element"
	}
	if g.IntN(2) == 0 {
		g.then("read", key, nil, never)
		return "value that nobody wrote"
	}
	g.then("write", key, never, never)
	g.then("write", key, never+1, never+1)
	g.then("read", key, nil, never)
	return "stale read"
}

// The output formats.

// record returns the fields of a line, as Jepsen has them.
func (l historyLine) record() (kind string, value any) {
	kind, value = "invoke", l.value
	if !l.begins {
		kind = l.outcome
		if kind == "ok" {
			value = l.result
		}
	}
	if l.key != "" {
		if value = []any{l.key, value}; l.flat {
			value = append([]any{l.key}, l.value.([]any)...)
		}
	}
	return kind, value
}

func edn(v any) string {
	switch v := v.(type) {
	case nil:
		return "nil"
	case string:
		return ":" + v
	case []any:
		return "[" + ednItems(v) + "]"
	case pairs:
		return "{" + ednItems(v) + "}"
	}
	return fmt.Sprint(v)
}

func ednItems(items []any) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = edn(item)
	}
	return strings.Join(texts, " ")
}

func jsonText(v any) string {
	if v, ok := v.(pairs); ok {
		var members []string
		for i := 0; i < len(v); i += 2 {
			members = append(members, strconv.Quote(fmt.Sprint(v[i]))+":"+jsonText(v[i+1]))
		}
		return "{" + strings.Join(members, ",") + "}"
	}
	text, _ := json.Marshal(v)
	return string(text)
}

func (g *generator) edn() string {
	var lines []string
	for i, l := range g.lines {
		kind, value := l.record()
		f := ":f :" + l.f + ", "
		if l.f == "txn" && g.noF {
			f = ""
		}
		lines = append(lines, fmt.Sprintf("{:process %d, :type :%s, %s:value %s, :index %d}", l.process,
			kind, f, edn(value), i))
		if g.IntN(30) == 0 {
			lines = append(lines, `{:process :nemesis, :type :info, :f :start, :value "cut {"} ; a fault`,
				`{:process :nemesis, :type :info, :value #object[Node 0x3c39af25 "n@3c"], :error [1/3 010 ##Inf \} #<Up <n1>>]}`)
		}
	}
	text := strings.Join(lines, "\n")
	if g.IntN(2) == 0 {
		return "[" + text + "\n]\n"
	}
	return text + "\n"
}

func (g *generator) json() string {
	var lines []string
	for i, l := range g.lines {
		kind, value := l.record()
		lines = append(lines, fmt.Sprintf(`{"index":%d,"type":"%s","f":"%s","process":%d,"value":%s}`, i, kind, l.f,
			l.process, jsonText(value)))
	}
	if g.IntN(2) == 0 {
		return "[" + strings.Join(lines, ",\n") + "]"
	}
	return strings.Join(lines, "\n") + "\n"
}

func (g *generator) tabs() string {
	var b strings.Builder
	loggers := []string{"", "INFO  jepsen.util - ", "INFO [2023-01-30 20:00:09,733] jepsen worker 3 - jepsen.util ",
		"2021-02-26 23:39:01,300{GMT}\tINFO\t[jepsen worker 1] jepsen.util: "}
	before := loggers[g.IntN(len(loggers))]
	if before == loggers[3] {
		b.WriteString(
			"2021-02-26 23:39:01,290{GMT}\tINFO\t[jepsen test runner] jepsen.core: Relative time begins now\n")
	}
	for _, l := range g.lines {
		kind, value := l.record()
		text := edn(value)
		if kind == "info" {
			text = ":timed-out"
		}
		if kind == "fail" && g.IntN(2) == 0 {
			text += "\t[:unavailable node n2 says {\n  leader: \"n3\"\n}\n]"
		}
		fmt.Fprintf(&b, "%s%d\t:%s\t:%s\t%s\n", before, l.process, kind, l.f, text)
		if g.IntN(50) == 0 {
			fmt.Fprintf(&b, "%s:nemesis\t:info\t:start\t{\"n1\"\n \"down (\"}\n", before)
		}
	}
	return b.String()
}
