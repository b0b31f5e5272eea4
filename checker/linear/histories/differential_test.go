package histories

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// TestGeneratedAgainstBruteForce writes small random histories in each format, reads them back, and
// compares the verdict with an exhaustive search that shares no code with the checker. Responses
// are drawn from present and past states, so about a third of the histories are violations.
func TestGeneratedAgainstBruteForce(t *testing.T) {
	for _, o := range objects {
		t.Run(o.name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(*seed, 3))
			verdicts := map[linear.Verdict]int{}
			for i := range shortened(*generated / 2) {
				g := o.generate(random)
				want := linear.Violation
				if o.linearizable(g.lines) {
					want = linear.Linearizable
				}
				w := o.writers()[i%len(o.writers())]
				file, err := w(g, o)
				if err != nil {
					require.Regexp(t, "every operation of the history failed|empty", err.Error(), g.edn())
					continue
				}
				report, err := file.Judge(linear.Options{})
				require.NoError(t, err, g.edn())
				if report.Answered == 0 {
					continue
				}
				if want == linear.Linearizable && o.lacksEvidence(g.lines) {
					want = linear.Unknown
				}
				require.Empty(t, report.Disagreement, "%v\n%s", report, g.edn())
				require.Equal(t, want, report.Verdict, "history %d of -seed %d: %v\n%s", i, *seed, report, g.edn())
				verdicts[want]++
			}
			require.Positive(t, verdicts[linear.Linearizable])
			require.Positive(t, verdicts[linear.Violation])
		})
	}
}

// An object is the reference semantics of a model.
type object struct {
	name    string
	options Options
	verbs   []string
	keys    []string
	zero    any // of a key that was not written
	strings bool
	signed  bool                              // additions may be negative
	returns string                            // what writes return
	dump    func(c *call) (input, output any) // set if the object is one of Porcupine's models
}

var objects = []object{
	{name: "register", verbs: []string{"read", "write"}, options: Options{Model: "register"}},
	{name: "register from 0", verbs: []string{"read", "write", "cas"}, zero: 0, options: Options{Initial: "0"}},
	{name: "keyed registers", verbs: []string{"read", "write", "cas"}, keys: keys[:2], options: Options{Model: "kv"}},
	{name: "strings", verbs: []string{"get", "get", "put", "append", "delete"}, keys: keys[:2], strings: true,
		options: Options{Model: "kv"}},
	{name: "counter", verbs: []string{"read", "add"}, zero: 0, options: Options{Model: "counter"}},
	{name: "keyed counters", verbs: []string{"read", "add"}, zero: 0, keys: keys[:2], options: Options{Model: "counter"}},
	{name: "set", verbs: []string{"read", "add", "remove"}, zero: []any{}, options: Options{Model: "set"}},
	{name: "queue", verbs: []string{"enqueue", "enqueue", "dequeue", "drain"}, zero: []any{}},
	{name: "unordered queue", verbs: []string{"enqueue", "enqueue", "dequeue", "drain"}, zero: []any{},
		options: Options{Model: "unordered-queue"}},
	{name: "mutex", verbs: []string{"acquire", "release"}, zero: false},
	{name: "register transactions", verbs: []string{"txn"}},
	{name: "list transactions", verbs: []string{"txn"}, zero: []any{}},
	{name: "bank", verbs: []string{"read", "transfer"}, zero: 2,
		options: Options{Model: "bank", Initial: "{0 2 1 2}"}},
	{name: "bank with debts", verbs: []string{"read", "transfer"}, zero: 2,
		options: Options{Model: "bank-with-debts", Initial: "{0 2 1 2}"}},

	{name: "counter returning new", verbs: []string{"read", "add", "add"}, zero: 0, returns: "new",
		options: Options{Model: "counter", Returns: "new"}},
	{name: "keyed counters returning old", verbs: []string{"read", "add", "add"}, zero: 0, keys: keys[:2], returns: "old",
		options: Options{Model: "counter", Returns: "old"}},
	{name: "signed counter", verbs: []string{"read", "add"}, zero: 0, signed: true, options: Options{Model: "counter"}},
	{name: "signed counter returning new", verbs: []string{"read", "add", "add"}, zero: 0, signed: true, returns: "new",
		options: Options{Model: "counter", Returns: "new"}},
	{name: "register returning old", verbs: []string{"read", "write", "cas"}, returns: "old",
		options: Options{Returns: "old"}},
	{name: "register returning new", verbs: []string{"read", "write", "cas"}, returns: "new",
		options: Options{Returns: "new"}},
	{name: "strings returning old", verbs: []string{"get", "put", "append", "delete"}, keys: keys[:2], strings: true,
		returns: "old", options: Options{Model: "kv", Returns: "old"}},
	{name: "strings returning new", verbs: []string{"get", "put", "append"}, keys: keys[:1], strings: true,
		returns: "new", options: Options{Model: "kv", Returns: "new"}},
	{name: "versions", verbs: []string{"get", "put", "append", "delete"}, keys: keys[:2], strings: true,
		returns: "version", options: Options{Model: "kv", Returns: "version"}},
	{name: "register returning versions", verbs: []string{"read", "write"}, returns: "version",
		options: Options{Returns: "version"}},
	{name: "refused cas", verbs: []string{"read", "write", "cas", "cas"}, keys: keys[:2], returns: "success",
		options: Options{Model: "kv"}},
	{name: "refused lock", verbs: []string{"acquire", "release"}, zero: false, returns: "success"},
	{name: "refused transfer", verbs: []string{"read", "transfer"}, zero: 2, returns: "success",
		options: Options{Model: "bank", Initial: "{0 2 1 2}"}},

	{name: "Porcupine's register", verbs: []string{"read", "write"}, zero: 0, dump: dumpRegister},
	{name: "Porcupine's cas register", verbs: []string{"read", "write", "cas"}, returns: "success",
		dump: dumpCASRegister},
	{name: "Porcupine's store", verbs: []string{"get", "put", "append"}, keys: keys[:2], strings: true, zero: "",
		returns: "append", dump: dumpStore},
	{name: "versioned store", verbs: []string{"get", "put-if"}, keys: keys[:2], zero: []any{0, ""},
		dump: dumpVersionedStore},
}

// lacksEvidence reports whether failures have left a history without a response that shows the state
// after a write.
func (o object) lacksEvidence(lines []historyLine) bool {
	written, follows := map[string]bool{}, map[*call]bool{}
	var writes, observes, writeFailed, failuresMatter bool
	for _, l := range lines {
		read, changed := l.accessedKeys()
		if l.outcome == "ok" && l.result == false {
			changed = nil
		}
		overwrites := l.f == "write" || l.f == "put"
		returnsSum := o.returns == "new" && (l.f == "add" || l.f == "append")
		shown := read
		if slices.Contains([]string{"cas", "acquire", "release"}, l.f) || l.f == "put-if" && l.result != "maybe" ||
			o.returns == "old" || o.returns == "new" && !overwrites || o.returns == "append" && l.f == "append" {
			shown = []string{l.key}
		}

		switch writes = writes || changed != nil; {
		case l.outcome != "ok":
			failuresMatter, writeFailed = failuresMatter || read != nil, writeFailed || changed != nil
			continue
		case l.begins:
			follows[l.call] = slices.ContainsFunc(shown, func(key string) bool { return written[key] })
			continue
		case shown != nil:
			needsWrite := !o.linearizable([]historyLine{{l.call, true}, l})
			if follows[l.call] || needsWrite || returnsSum || l.f == "acquire" {
				return false
			}
			observes, failuresMatter = true, failuresMatter || writeFailed
		}
		for _, key := range changed {
			written[key] = true
		}
	}
	return failuresMatter && (writes || !observes)
}

func (c *call) accessedKeys() (read, changed []string) {
	switch c.f {
	case "read", "get", "dequeue", "drain":
		return []string{c.key}, nil
	case "txn":
		for _, s := range c.value.([]any) {
			if step := s.([]any); step[0] == "r" {
				read = append(read, step[1].(string))
			} else {
				changed = append(changed, step[1].(string))
			}
		}
		return read, changed
	}
	return nil, []string{c.key}
}

type world map[string]any

// A transition is one way in which an operation can take effect.
type transition struct {
	next   world
	result any
}

func (o object) get(w world, key string) any {
	if v, ok := w[key]; ok {
		return v
	}
	return o.zero
}

func (w world) with(key string, v any) world {
	w = maps.Clone(w)
	w[key] = v
	return w
}

// step returns the possible effects of one atomic operation, with the results that the object gives.
func (o object) step(w world, c *call) []transition {
	plain := o.plainStep(w, c)
	if o.returns == "" || c.f == "read" || c.f == "get" {
		return plain
	}
	next := w
	if plain != nil {
		next = plain[0].next
	}
	switch {
	case o.returns == "old" || o.returns == "append" && c.f == "append":
		return []transition{{next, o.get(w, c.key)}}
	case o.returns == "new":
		return []transition{{next, o.get(next, c.key)}}
	case o.returns == "success" && c.f != "write":
		return []transition{{next, plain != nil}}
	case o.returns == "version" && c.outcome != "info":
		latest, _ := w["version of "+c.key].(int)
		version, isRecorded := c.result.(int)
		if !isRecorded {
			version = latest + 1 + c.process%2
		} else if version <= latest {
			return nil
		}
		return []transition{{next.with("version of "+c.key, version), version}}
	}
	return plain
}

// plainStep is step for writes that repeat their argument. A drain takes one step per element.
func (o object) plainStep(w world, c *call) []transition {
	current := o.get(w, c.key)
	items, isList := current.([]any)
	set := func(v any) []transition { return []transition{{w.with(c.key, v), c.value}} }
	switch c.f {
	case "read", "get":
		if o.zero == 2 {
			current = pairs{0, o.get(w, "0"), 1, o.get(w, "1")}
		}
		return []transition{{w, current}}
	case "write", "put":
		return set(c.value)
	case "delete":
		return set(nil)
	case "append":
		text, _ := current.(string)
		return set(text + c.value.(string))
	case "cas":
		if current == c.value.([]any)[0] {
			return set(c.value.([]any)[1])
		}
	case "put-if":
		next, matches := w, items[0] == c.value.([]any)[0]
		if matches {
			next = w.with(c.key, []any{items[0].(int) + 1, c.value.([]any)[1]})
		}
		return []transition{{next, matches}, {next, matches}, {next, "maybe"}}
	case "acquire", "release":
		if current != (c.f == "acquire") {
			return set(c.f == "acquire")
		}
	case "add", "remove":
		if !isList {
			return set(current.(int) + c.value.(int))
		}
		items = slices.DeleteFunc(slices.Clone(items), func(v any) bool { return v == c.value })
		if c.f == "add" {
			items = append(items, c.value)
		}
		slices.SortFunc(items, func(a, b any) int { return a.(int) - b.(int) })
		return set(items)
	case "enqueue":
		return set(append(slices.Clone(items), c.value))
	case "dequeue", "drain":
		if len(items) == 0 {
			return []transition{{w, nil}}
		}
		var all []transition
		for i, item := range items {
			if i == 0 || o.options.Model == "unordered-queue" {
				all = append(all, transition{w.with(c.key, slices.Delete(slices.Clone(items), i, i+1)), item})
			}
		}
		return all
	case "transfer":
		p := c.value.(pairs)
		from, to, amount := fmt.Sprint(p[1]), fmt.Sprint(p[3]), p[5].(int)
		if o.get(w, from).(int) >= amount || o.options.Model == "bank-with-debts" {
			w = w.with(from, o.get(w, from).(int)-amount)
			return []transition{{w.with(to, o.get(w, to).(int)+amount), c.value}}
		}
	case "txn":
		var results []any
		for _, s := range c.value.([]any) {
			verb, key, v := s.([]any)[0], s.([]any)[1].(string), s.([]any)[2]
			switch verb {
			case "r":
				v = o.get(w, key)
			case "w":
				w = w.with(key, v)
			default:
				w = w.with(key, append(slices.Clone(o.get(w, key).([]any)), v))
			}
			results = append(results, []any{verb, key, v})
		}
		return []transition{{w, results}}
	}
	return nil
}

func (o object) invoke(random *rand.Rand, process int, draw func() any) *call {
	c := &call{process: process, f: o.verbs[random.IntN(len(o.verbs))]}
	if o.keys != nil {
		c.key = o.keys[random.IntN(len(o.keys))]
	}
	switch c.f {
	case "write", "put", "append", "add", "remove", "enqueue":
		if c.value = draw(); o.strings {
			c.value = fmt.Sprint("s", c.value)
		} else if o.signed {
			c.value = c.value.(int) - 2
		}
	case "put-if":
		c.value = []any{random.IntN(3), fmt.Sprint("s", draw())}
	case "cas":
		c.value = []any{1 + random.IntN(2), draw()}
	case "transfer":
		c.value = pairs{"from", random.IntN(2), "to", random.IntN(2), "amount", 1 + random.IntN(3)}
	case "txn":
		var steps []any
		for range 1 + random.IntN(3) {
			key, verb := keys[random.IntN(len(keys))], "w"
			if o.zero != nil {
				verb = "append"
			}
			steps = append(steps, [][]any{{"r", key, nil}, {verb, key, draw()}}[random.IntN(2)])
		}
		c.value = steps
	}
	return c
}

// generate runs a few clients against an object that sometimes acts on a past state.
func (o object) generate(random *rand.Rand) *generator {
	g := &generator{Rand: random}
	unique, counter := random.IntN(2) == 0, 0
	draw := func() any {
		if counter++; unique {
			return counter
		}
		return 1 + random.IntN(3)
	}
	stale, lost := []float64{0, .3, .5}[random.IntN(3)], []float64{0, .15, .4}[random.IntN(3)]
	worlds, clients := []world{{}}, make([]*call, 1+random.IntN(4))
	if o.name == "list transactions" { // Tells the reader that [] is the value of a missing key.
		steps := []any{[]any{"append", "other", 1}}
		g.then("txn", "", steps, steps)
	}
	busy := func(c *call) bool { return c != nil }
	for left := 3 + random.IntN(7); left > 0 || slices.ContainsFunc(clients, busy); {
		i := random.IntN(len(clients))
		switch c := clients[i]; {
		case c == nil && left > 0:
			left--
			clients[i] = o.invoke(random, len(g.lines), draw)
			g.lines = append(g.lines, historyLine{clients[i], true})
		case c == nil:
		case c.outcome != "":
			g.lines, clients[i] = append(g.lines, historyLine{c, false}), nil
		case random.Float64() < lost/2:
			c.outcome = "info"
		default:
			w := worlds[len(worlds)-1]
			if random.Float64() < stale {
				w = worlds[random.IntN(len(worlds))]
			}
			options := o.step(w, c)
			if options == nil {
				c.outcome = "fail"
				continue
			}
			chosen := options[random.IntN(len(options))]
			worlds = append(worlds, chosen.next)
			if c.f == "drain" {
				drained, _ := c.result.([]any)
				if c.result = append([]any{}, drained...); chosen.result != nil {
					c.result = append(c.result.([]any), chosen.result)
					continue
				}
			} else {
				c.result = chosen.result
			}
			if c.outcome = "ok"; random.Float64() < lost/2 {
				c.outcome = "info"
			}
		}
	}
	return g
}

// linearizable tries every order of atomic steps that respects real time.
func (o object) linearizable(lines []historyLine) bool {
	const done = -1
	var calls []*call
	begin, end := map[*call]int{}, map[*call]int{}
	for i, l := range lines {
		if l.begins && l.outcome != "fail" {
			calls, begin[l.call] = append(calls, l.call), i
		} else if l.outcome == "ok" {
			end[l.call] = i
		}
	}
	seen := map[string]bool{}
	var search func(w world, progress []int) bool
	search = func(w world, progress []int) bool {
		deadline := len(lines)
		for i, c := range calls {
			if c.outcome == "ok" && progress[i] != done {
				deadline = min(deadline, end[c])
			}
		}
		key := fmt.Sprint(w, progress)
		if deadline == len(lines) || seen[key] {
			return deadline == len(lines)
		}
		seen[key] = true
		for i, c := range calls {
			if progress[i] == done || begin[c] > deadline {
				continue
			}
			want, after := c.result, slices.Clone(progress)
			after[i] = done
			if c.f == "drain" && c.outcome == "info" {
				after[i] = 0
			} else if c.f == "drain" {
				if want = nil; progress[i] < len(c.result.([]any)) {
					want, after[i] = c.result.([]any)[progress[i]], progress[i]+1
				}
			}
			for _, t := range o.step(w, c) {
				if (c.outcome == "info" || fmt.Sprint(t.result) == fmt.Sprint(want)) && search(t.next, after) {
					return true
				}
			}
		}
		return false
	}
	return search(world{}, make([]int, len(calls)))
}
