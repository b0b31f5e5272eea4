package datatypes

import (
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
)

// The models of a [Store] differ in how their operations name keys: a register has none, a
// key-value store has one in each operation, and a transaction has many. That is the model's
// layout. This file parses an operation, by its layout, into accesses, each of which is one verb on
// one key. From those it tells the searches which keys and values the operation uses.

// A Layout describes how operations name their keys.
type Layout uint8

// The layouts.
const (
	OneValue       Layout = iota // the state is one value, and operations name no key
	ByKey                        // each operation names one key
	InTransactions               // an operation is a list of accesses, each with its key
	ByElement                    // an unordered queue whose elements are keys, with their counts as values
	Lock                         // a value that is free or held
	InBag                        // an unordered queue as one sorted list, which can tell whether it is empty
)

// keyed reports whether operations name keys.
func (l Layout) keyed() bool { return l != OneValue && l != InBag }

// An Access is an operation on one key.
type Access struct {
	Verb      string // the canonical name, or empty if the access is invalid
	Key       string // empty if the layout has no keys
	Arguments []string
	Drain     string     // if this dequeue is a step of a call that empties a queue: the call's name
	step      int        // its position in that call, from 0
	Returns   ResultKind // what a write responds with
	Version   int64      // the version that it returned, if Returns is WriteVersion
}

// Accesses parses an operation. An invalid one has an access without a verb.
func (l Layout) Accesses(input string) []Access {
	words := optext.Split(input)
	all := make([]Access, 1, max(len(words), 1))
	if l != InTransactions {
		all[0] = l.parseAccess(words)
		return all
	}
	all = all[:len(words)]
	for i, w := range words {
		items, _ := optext.Items(w)
		all[i] = ByKey.plainAccess(items)
	}
	return all
}

// verbs maps each verb to its canonical name and number of arguments.
var verbs = map[string]struct {
	verb      string
	arguments int
}{
	"read": {"read", 0}, "get": {"read", 0}, "r": {"read", 0}, "write": {"write", 1},
	"put": {"write", 1}, "w": {"write", 1},
	"cas": {"cas", 2}, "append": {"append", 1}, "delete": {"delete", 0}, "add": {"add", 1},
	"concat": {"concat", 1}, "unset": {"unset", 0}, "differs": {"differs", 1}, "put-if": {"put-if", 2},
	"insert": {"insert", 1}, "remove": {"remove", 1}, "enqueue": {"enqueue", 1}, "dequeue": {"dequeue", 0},
}

// locking defines the operations of a mutex as those of a register.
var locking = map[string]Access{
	"acquire": {Verb: "cas", Arguments: []string{"free", "held"}},
	"release": {Verb: "cas", Arguments: []string{"held", "free"}},
}

// plainAccess parses an operation without a suffix such as "returning old".
func (l Layout) plainAccess(words []string) Access {
	var a Access
	if l == Lock {
		return locking[strings.Join(words, " ")]
	}
	// A step of a drain ends as in "dequeue step 0 of drain-7".
	if n := len(words); !l.keyed() && n > 4 && words[0] == "dequeue" && words[n-4] == "step" && words[n-2] == "of" {
		step, err := strconv.Atoi(words[n-3])
		if err != nil {
			return a
		}
		a = l.plainAccess(words[:n-4])
		a.Drain, a.step = words[n-1], step
		return a
	}
	if l == InBag {
		isEnqueue := len(words) == 2 && words[0] == "enqueue"
		isDequeue := len(words) > 0 && len(words) <= 2 && words[0] == "dequeue"
		if isEnqueue || isDequeue {
			a.Verb, a.Arguments = words[0], words[1:]
		}
		return a
	}
	firstArgument := 1
	if l != OneValue {
		firstArgument = 2
	}
	if len(words) < firstArgument {
		return a
	}
	if l != OneValue {
		a.Key = words[1]
	}
	if l == ByElement {
		if (words[0] == "enqueue" || words[0] == "dequeue") && len(words) == firstArgument {
			a.Verb = words[0] + " element"
		}
		return a
	}
	if v, known := verbs[words[0]]; known && v.arguments == len(words)-firstArgument {
		a.Verb, a.Arguments = v.verb, words[firstArgument:]
		if _, isNumber := sumIntegers(a.Arguments); v.verb == "add" && !isNumber {
			a.Verb = ""
		}
	}
	return a
}

// ReadOnly reports whether an operation never changes the state.
func (l Layout) ReadOnly(input string) bool {
	if l != InTransactions {
		verb, _, _ := strings.Cut(input, " ")
		v := verbs[verb]
		return v.verb == "read" || v.verb == ""
	}
	return !slices.ContainsFunc(l.Accesses(input), func(a Access) bool { return a.Verb != "read" && a.Verb != "" })
}

func (l Layout) knows(input string) bool {
	return !slices.ContainsFunc(l.Accesses(input), func(a Access) bool { return a.Verb == "" })
}

func (l Layout) keys(input string) []string {
	accesses := l.Accesses(input)
	keys := make([]string, len(accesses))
	for i := range accesses {
		keys[i] = accesses[i].Key
	}
	return keys
}

// ValueAccesses returns the values that an operation wrote and, if it has a response, those that
// it read.
func (l Layout) ValueAccesses(input, output string, answered bool) []semantics.ValueAccess {
	var all []semantics.ValueAccess
	valuesRead := []string{output}
	if l == InTransactions {
		valuesRead = optext.Split(output)
	}
	failed := answered && output == "fail" && !l.ReadOnly(input)
	for _, a := range l.Accesses(input) {
		if failed {
			all = append(all, semantics.Update(a.Key))
			continue
		}
		if accesses, resultSaysMore := resultValueAccesses(a, output, answered); resultSaysMore {
			return accesses
		}
		switch a.Verb {
		case "read":
			if answered && len(valuesRead) > 0 {
				all = append(all, semantics.Read(a.Key, valuesRead[0]))
				valuesRead = valuesRead[1:]
			}
		case "write":
			all = append(all, semantics.Write(a.Key, a.Arguments[0]))
		case "delete":
			all = append(all, semantics.Write(a.Key, optext.Nil))
		case "cas":
			all = append(all, semantics.Read(a.Key, a.Arguments[0]),
				semantics.Write(a.Key, a.Arguments[1]))
		case "append", "concat", "insert", "enqueue":
			all = append(all, semantics.Append(a.Key, a.Arguments[0]))
		case "dequeue":
			if len(a.Arguments) > 0 {
				all = append(all, semantics.Read(a.Key, a.Arguments[0]))
			} else if answered {
				all = append(all, semantics.Read(a.Key, output))
			}
		case "add", "remove", "unset", "differs", "put-if", "enqueue element", "dequeue element":
			all = append(all, semantics.Update(a.Key))
		}
	}
	return all
}
