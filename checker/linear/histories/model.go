package histories

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/rescue"
)

// This file selects the sequential model for another system's history, and translates the
// operations to the inputs and outputs of package linear.

// A model is a machine of package linear under the name that users know.
type model struct {
	name    string
	machine string
	verbs   []string
}

var models = []model{
	{"register", "register", []string{"read", "write", "get", "put"}},
	{"cas-register", "cas-register", []string{"read", "write", "get", "put", "cas"}},
	{"kv", "store", []string{"read", "write", "get", "put", "cas", "append", "delete"}},
	{"mutex", "mutex", []string{"acquire", "release"}},
	{"transactions", "transactions", []string{"txn"}},
	{"bank", "accounts", []string{"read", "transfer"}},
	{"bank-with-debts", "accounts-debts", []string{"read", "transfer"}},
	{"counter", "counter", []string{"read", "add", "inc", "increment", "dec", "decrement", "incr", "decr"}},
	{"set", "set", []string{"read", "add", "remove"}},
	{"queue", "queue", []string{"enqueue", "dequeue", "drain"}},
	{"unordered-queue", "unordered-queue", []string{"enqueue", "dequeue", "drain"}},
}

// modelNamed returns the zero model for an unknown name.
func modelNamed(name string) model {
	if i := slices.IndexFunc(models, func(m model) bool { return m.name == name }); i >= 0 {
		return models[i]
	}
	return model{}
}

func (m model) isQueue() bool { return m.name == "queue" || m.name == "unordered-queue" }

// isBank recognizes both banks.
func (m model) isBank() bool { return m.machine == "accounts" || m.machine == "accounts-debts" }

// ModelNames lists the models for --model.
func ModelNames() string {
	names := make([]string, len(models))
	for i, m := range models {
		names[i] = m.name
	}
	return strings.Join(names, ", ")
}

// A conversion turns operations into the inputs and outputs of a machine of package linear.
type conversion struct {
	*reader
	model
	keyed bool

	concatenates bool   // append joins strings, not list items
	presumesNew  bool   // the responses of a counter are taken for new values, though no option says so
	absent       string // a value that the history uses in place of nil, or ""
	zeroIsNil    bool   // a write of absent counts as a write of nil
}

// convert selects the model: the given one, or the strictest that has all operations. Responses
// tell a counter from a set, but never select a model that permits more.
func (r *reader) convert(operations []operation, asked string) conversion {
	if asked != "" && modelNamed(asked).name == "" {
		rescue.Fail(fmt.Errorf("unknown model %q: must be one of %s", asked, ModelNames()))
	}
	c := conversion{reader: r, keyed: r.areKeyed(operations, asked)}
	c.model = modelNamed(cmp.Or(asked, inferModel(operations, c.keyed)))
	if c.name == "" {
		r.fail(unknownOperation(operations).line, "no model supports the operations %s; the models are %s",
			strings.Join(verbsOf(operations), ", "), describeModels())
	}
	for _, o := range operations {
		if !slices.Contains(c.verbs, o.verb) {
			r.fail(o.line, "model %s does not support %s, only %s", c.name, o.verb, strings.Join(c.verbs, ", "))
		}
		if c.keyed && (o.verb == "drain" || c.name == "unordered-queue" || c.name == "mutex" || c.isBank() ||
			c.name == "transactions") {
			r.fail(o.line, "model %s does not support %s with a key: split the history by key", c.name, o.verb)
		}
		if asked == "" && c.name == "set" && o.reads() && o.outcome == "ok" && c.result(&o).text != "" {
			r.fail(o.endLine, "the read returns %v, which is no set, but other operations do not fit a counter: "+
				"pass --model counter or --model set", c.result(&o))
		}
		if c.name == "unordered-queue" && o.verb != "enqueue" && o.outcome != "fail" &&
			(o.verb == "drain" || o.outcome == "ok" && o.answer.kind == nothing) {
			c.machine = "bag" // Checking elements one by one cannot tell whether the queue was empty.
		}
	}
	if c.name == "kv" && !c.keyed {
		r.fail(operations[0].line, "model kv requires operations with keys: use --model cas-register")
	}
	if c.keyed {
		c.machine = "store"
	}
	return c
}

// unknownOperation returns the first operation that no model supports, or else the first one.
func unknownOperation(operations []operation) operation {
	return operations[max(0, slices.IndexFunc(operations, func(o operation) bool {
		return !isKnownVerb(o.verb)
	}))]
}

// verbNamed returns the verb for a name in any case. It leaves an unknown name as it is.
func verbNamed(f string) string {
	if lower := strings.ToLower(f); lower != f && isKnownVerb(f) {
		return lower
	}
	return f
}

func isKnownVerb(verb string) bool {
	verb = strings.ToLower(verb)
	return slices.ContainsFunc(models, func(m model) bool { return slices.Contains(m.verbs, verb) })
}

func describeModels() string {
	all := make([]string, len(models))
	for i, m := range models {
		all[i] = fmt.Sprintf("%s (%s)", m.name, strings.Join(m.verbs, " "))
	}
	return strings.Join(all, ", ")
}

// inferModel returns the smallest model that has all operations, or an empty name.
func inferModel(operations []operation, keyed bool) string {
	used := map[string]bool{}
	balances, elements := slices.ContainsFunc(operations, func(o operation) bool { return o.outcome == "ok" }), false
	for _, o := range operations {
		used[o.verb] = true
		balances = balances && o.verb == "read" && (o.outcome != "ok" || o.answer.kind == table)
		if o.verb == "add" {
			v := o.value
			if keyed && !o.hasKey && isPair(v) {
				v = v.items[1]
			}
			elements = elements || v.kind != number && !o.omitsValue
		}
		if o.verb != "read" || o.outcome != "ok" {
			continue
		}
		if keyed && isPair(o.answer) && !o.hasKey {
			o.answer = o.answer.items[1]
		}
		elements = elements || o.answer.kind == list || o.answer.kind == set
	}
	switch {
	case balances && !keyed:
		return "bank"
	case elements && used["add"]:
		return "set"
	}
	for _, m := range models {
		fits := true
		for verb := range used {
			fits = fits && slices.Contains(m.verbs, verb)
		}
		if fits && (m.name != "kv" || keyed) {
			return m.name
		}
	}
	return ""
}

// maxVerbs is more than any model has.
const maxVerbs = 20

// verbsOf lists up to maxVerbs verbs, in the order in which they first occur.
func verbsOf(operations []operation) []string {
	var verbs []string
	for _, o := range operations {
		if len(verbs) < maxVerbs && !slices.Contains(verbs, o.verb) {
			verbs = append(verbs, o.verb)
		}
	}
	return verbs
}

// areKeyed reports whether each operation names a key: in a field of its own, or as [key value].
func (r *reader) areKeyed(operations []operation, asked string) bool {
	keyed, plain := -1, -1 // the first operation of each kind
	cas := false           // cas of [key [old new]] or add of [key value]: this decides if there are no reads
	writesPairs := slices.ContainsFunc(operations, func(o operation) bool {
		return (o.verb == "write" || o.verb == "put") && isPair(o.value)
	})
	for i, o := range operations {
		reads := o.reads() || o.verb == "dequeue"
		switch {
		case o.verb == "cas" && !o.hasKey:
			cas = cas || isPair(o.value) && isPair(o.value.items[1]) &&
				o.value.items[0].kind != list || isTriple(o.value)
		case (o.counts() || o.verb == "append") && !o.hasKey:
			cas = cas || isPair(o.value)
		case o.hasKey || reads && isPair(o.value) && o.value.items[1].kind == nothing:
			if keyed < 0 {
				keyed = i
			}
		case reads && isPair(o.value) && asked == "kv":
			if keyed < 0 {
				keyed = i
			}
		case reads && isPair(o.value) && writesPairs:
			r.fail(o.line, "%s of %v may name a key or a list: use --model kv if it is a key, or else invoke reads with nil",
				o.verb, o.value)
		case plain < 0 && reads:
			plain = i
		}
	}
	if keyed >= 0 && plain >= 0 {
		r.fail(operations[max(keyed, plain)].line, "operations with and without keys are mixed: see %s",
			r.lineName(operations[min(keyed, plain)].line))
	}
	return keyed >= 0 || plain < 0 && (cas || asked == "kv" && isPair(operations[0].value))
}

// keysMayBeInResponses recognizes a history that has two readings: its reads are invoked with nil,
// and return either [key value] or the whole state, which is a pair.
func keysMayBeInResponses(operations []operation) bool {
	answered := false
	for _, o := range operations {
		switch {
		case o.hasKey:
			return false
		case !o.reads():
			if !isPair(o.value) && (o.verb != "cas" || !isTriple(o.value)) {
				return false
			}
		case o.value.kind != nothing || o.outcome == "ok" && !isPair(o.answer):
			return false
		case o.outcome == "ok":
			answered = true
		}
	}
	return answered
}

// takeKeysFromResponses rewrites reads as if they had been invoked with [key nil].
func takeKeysFromResponses(operations []operation) {
	for i := range operations {
		if o := &operations[i]; o.reads() {
			o.value = value{kind: list, items: make([]value, 2), line: o.line}
			if o.outcome == "ok" {
				o.value.items[0] = o.answer.items[0]
			}
		}
	}
}

func (o *operation) reads() bool { return o.verb == "read" || o.verb == "get" }

func (o *operation) overwrites() bool {
	return o.verb == "write" || o.verb == "put" || o.verb == "delete"
}

// observes reports whether the purpose of an operation is its response.
func (o *operation) observes() bool { return o.reads() || o.verb == "dequeue" || o.verb == "drain" }

// counts reports whether an operation adds to a counter, if the model is one.
func (o *operation) counts() bool {
	return slices.Contains([]string{"add", "inc", "incr", "increment", "dec", "decr", "decrement"}, o.verb)
}

// checkArguments notes the parts of an invocation that the model has no use for. They may be a key,
// a condition or an option. A read may name its result in advance, as Knossos writes it.
func (c conversion) checkArguments(o *operation) {
	argument, result := o.value, o.answer
	if c.keyed && !o.hasKey && isPair(argument) {
		if argument = argument.items[1]; isPair(result) {
			result = result.items[1]
		}
	}
	checkRead := func(argument, result value) {
		if argument.kind != nothing && o.outcome == "ok" && argument.word() != result.word() {
			c.ignore(o.line, "the argument of %s", o.verb)
		}
	}
	switch {
	case o.outcome == "fail":
	case o.observes():
		checkRead(argument, result)
	case (c.name == "mutex" || o.verb == "delete") && argument.kind != nothing:
		c.ignore(o.line, "the argument of %s", o.verb)
	case o.verb == "transfer" && argument.kind == table:
		c.checkFields(argument, []string{"from", "to", "amount"}, func(field, _ value) {
			c.ignoreField(field.line, field.text, field.String()+" of a transfer")
		})
	case o.verb == "txn" && isTransaction(argument) && isTransaction(result):
		for i, step := range argument.items[:min(len(argument.items), len(result.items))] {
			if verb := step.items[0].text; verb == "r" || verb == "read" {
				checkRead(step.items[2], result.items[i].items[2])
			}
		}
	}
}

func isPair(v value) bool { return v.kind == list && len(v.items) == 2 }

// isTriple recognizes [key old new], a variant of [key [old new]].
func isTriple(v value) bool { return v.kind == list && len(v.items) == 3 }

// lowerSteps lets the steps of transactions have any case, as other operations do.
func lowerSteps(operations []operation) {
	for i := range operations {
		if o := &operations[i]; o.verb == "txn" {
			for _, step := range slices.Concat(o.value.items, o.answer.items) {
				if isTriple(step) {
					step.items[0].text = strings.ToLower(step.items[0].text)
				}
			}
		}
	}
}

// isTransaction recognizes a list of steps, such as [[:r x nil] [:w y 1]].
func isTransaction(v value) bool {
	return v.kind == list && len(v.items) > 0 && !slices.ContainsFunc(v.items, func(s value) bool {
		return !isTriple(s) || s.items[0].kind != name && s.items[0].kind != text
	})
}

// input returns an operation as input of the machine.
func (c conversion) input(o *operation) string {
	v, words := o.value, []string{o.verb}
	switch {
	case c.name == "mutex":
		return o.verb
	case c.name == "transactions":
		return c.transaction(v)
	case c.isBank():
		return c.bank(o)
	case c.name == "unordered-queue" && o.verb == "dequeue" && o.outcome == "ok" && o.answer.kind != nothing:
		return "dequeue " + o.answer.word() // Any element may leave, so the input names it.
	case c.keyed && o.hasKey:
		words = append(words, o.key.key())
	case c.keyed && o.verb == "cas" && isTriple(v):
		words, v = append(words, v.items[0].key()), value{kind: list, items: v.items[1:], line: v.line}
	case c.keyed:
		if !isPair(v) {
			c.fail(o.line, "%s has no field key, so it requires [key value], not %v", o.verb, v)
		}
		words, v = append(words, v.items[0].key()), v.items[1]
	}
	if o.ifVersion != "" {
		words[0] = "put-if"
		words = append(words, o.ifVersion)
	}
	switch o.verb {
	case "read", "get", "delete", "dequeue":
		return strings.Join(words, " ")
	case "append":
		if c.concatenates {
			words[0] = "concat"
		}
	case "enqueue":
		if v.kind == nothing {
			c.fail(o.line, "cannot enqueue nil: a dequeue that returns nil means that the queue is empty")
		}
	case "cas":
		if !isPair(v) {
			c.fail(o.line, "cas requires [old new], not %v", v)
		}
		return strings.Join(append(words, c.observed(v.items[0]), c.written(v.items[1])), " ")
	case "write", "put":
		return strings.Join(append(words, c.written(v)), " ")
	}
	switch c.name {
	case "counter":
		return c.count(o, words, v)
	case "set":
		words[0] = map[string]string{"add": "insert", "remove": "remove"}[o.verb]
	}
	return strings.Join(append(words, v.word()), " ")
}

// count returns the operation that adds to a counter.
func (c conversion) count(o *operation, words []string, v value) string {
	if v.kind == nothing && o.verb == "add" && o.omitsValue {
		c.fail(o.line, "add requires an integer: pass --omitted zero if the harness omits 0")
	}
	if v.kind == nothing && o.verb != "add" {
		v = value{kind: number, text: "1"}
	}
	if _, err := strconv.ParseInt(v.text, 10, 64); err != nil || v.kind != number {
		c.fail(o.line, "%s requires an integer, not %v", o.verb, v)
	}
	if words[0] = "add"; strings.HasPrefix(o.verb, "dec") {
		if v.text = "-" + v.text; strings.HasPrefix(v.text, "--") {
			v.text = v.text[2:]
		}
	}
	return strings.Join(append(words, v.text), " ")
}

// output converts an operation's response to an output of the machine.
func (c conversion) output(o *operation) string {
	v := o.answer
	switch {
	case o.returns == returnsSuccess || o.returns == returnsVersion:
		return v.word()
	case o.returns != "":
		return c.observed(v)
	case c.name == "transactions":
		return c.transactionAnswer(o)
	case c.isBank() && o.verb == "read":
		return c.balances(v)
	case c.name == "unordered-queue" && o.verb == "dequeue" && v.kind != nothing:
		return "ok"
	case o.reads() || o.verb == "dequeue":
		if c.keyed && !o.hasKey {
			if !isPair(v) || v.items[0].key() != o.value.items[0].key() {
				c.fail(o.endLine, "response %v is not of the form [%v value]", v, o.value.items[0])
			}
			v = v.items[1]
		}
		if c.name == "set" && (v.kind == list || v.kind == set) { // in any order
			v.kind = set
		}
		return c.observed(v)
	}
	return "ok"
}

// observed returns the word for a value that an operation saw.
func (c conversion) observed(v value) string {
	if w := v.word(); w != c.absent {
		return w
	}
	return optext.Nil
}

// written returns the word for a value that a key holds.
func (c conversion) written(v value) string {
	if c.zeroIsNil {
		return c.observed(v)
	}
	return v.word()
}

// transaction returns the steps of a transaction, without the values of reads.
func (c conversion) transaction(v value) string {
	if v.kind != list {
		c.fail(v.line, "transaction %v is not a list of steps such as [:r x nil] and [:w x 1]", v)
	}
	steps := make([]string, len(v.items))
	for i, s := range v.items {
		verb := ""
		if isTriple(s) {
			verb = s.items[0].text
		}
		switch verb {
		case "r", "read":
			steps[i] = optext.List(verb, s.items[1].key())
		case "w", "write", "append":
			steps[i] = optext.List(verb, s.items[1].key(), s.items[2].word())
		default:
			c.fail(s.line, "invalid step %v: expected [:r x nil], [:w x 1] or [:append x 1]", s)
		}
	}
	return strings.Join(steps, " ")
}

func (c conversion) transactionAnswer(o *operation) string {
	if called, answered := c.transaction(o.value), c.transaction(o.answer); called != answered {
		c.fail(o.endLine, "steps differ from the invocation at %s: got %s, want %s", c.lineName(o.line), answered,
			called)
	}
	var read []string
	for _, s := range o.answer.items {
		if verb := s.items[0].text; verb == "r" || verb == "read" {
			read = append(read, c.observed(s.items[2]))
		}
	}
	return cmp.Or(strings.Join(read, " "), "ok")
}

func (c conversion) bank(o *operation) string {
	if o.verb == "read" {
		return o.verb
	}
	from, ok1 := o.value.get("from")
	to, ok2 := o.value.get("to")
	amount, ok3 := o.value.get("amount")
	if !ok1 || !ok2 || !ok3 || amount.kind != number || !isDigits(amount.text) {
		c.fail(o.line, "invalid transfer %v: expected {:from a :to b :amount 1}", o.value)
	}
	return strings.Join([]string{"transfer", from.key(), to.key(), amount.text}, " ")
}

// balances returns the non-zero balances in the order of the accounts, as the machine does.
func (c conversion) balances(v value) string {
	if v.kind != table {
		c.fail(v.line, "invalid balances %v: expected a map such as {a 10 b 5}", v)
	}
	var all []string
	for i := 0; i < len(v.items); i += 2 {
		account, balance := v.items[i].key(), v.items[i+1]
		if balance.kind != number || !isDigits(strings.TrimPrefix(balance.text, "-")) {
			c.fail(balance.line, "balance of %s is not an integer: %v", account, balance)
		}
		if balance.text != "0" {
			all = append(all, account+"="+balance.text)
		}
	}
	slices.SortFunc(all, func(a, b string) int {
		return strings.Compare(a[:strings.LastIndexByte(a, '=')], b[:strings.LastIndexByte(b, '=')])
	})
	return strings.Join(all, " ")
}
